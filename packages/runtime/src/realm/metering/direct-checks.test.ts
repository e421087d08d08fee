import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { callLimitsOf } from "@destiny/core/service/interface/call-limits";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { checkData, copyOf } from "@destiny/core/service/values/checked-data";
import { compiledCheckOf } from "@destiny/core/service/values/constraints/compiled-check";
import { compileConstraint } from "@destiny/core/service/values/constraints/constraint-compiler";
import { applyToCopy } from "@destiny/core/service/values/constraints/direct-checks";
import { satisfies } from "@destiny/core/service/values/constraints/level-9/satisfies";
import { zodConstraintOf } from "@destiny/core/service/values/constraints/zod-constraint";
import { FUNCTION_GUARD, functionGuard } from "@destiny/core/service/values/function-guard";
import type { StandardSchema } from "@destiny/core/service/values/standard-schema";
import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import * as mini from "zod/mini";
import { RealmProgram } from "../realm-program.ts";
import { RealmService } from "../realm-service.ts";
import { runCall } from "./budgets.ts";
import { countingGuard } from "./counting-guard.ts";
import { resetMeter } from "./meter.ts";

/** The verdict of a check, and the size steps that it has counted. */
function counted(check: () => boolean): { isAccepted: boolean; steps: number } {
  const installed: unknown = Reflect.get(Reflect, FUNCTION_GUARD);
  let steps = 0;
  const countSize = (more: number): void => {
    steps += Math.ceil(more);
  };
  Reflect.set(Reflect, FUNCTION_GUARD, { ...functionGuard(), countSize });
  try {
    return { isAccepted: check(), steps };
  } finally {
    Reflect.set(Reflect, FUNCTION_GUARD, installed);
  }
}

/**
 * Whether the value is accepted directly. Fails if Zod would then give anything else, or if level 9's check of entries
 * has another verdict or count.
 */
function accepts(schema: StandardSchema, value: unknown): boolean {
  const data = checkData(value, { dropsUndefined: true, isCounted: false });
  const constraint = zodConstraintOf(schema);
  if (constraint === null) return false;
  const { check, output } = compileConstraint(constraint);
  const compiled = counted(() => check(copyOf(data)));
  expect(compiled).toEqual(counted(() => satisfies(constraint, data)));
  if (!compiled.isAccepted) return false;
  const verdict = schema["~standard"].validate(copyOf(data));
  expect(verdict).toStrictEqual({ value: copyOf(data) });
  expect(JSON.stringify({ value: output(copyOf(data)) })).toBe(JSON.stringify(verdict));
  return true;
}

const VALUES: unknown[] = [
  ...[null, true, 0, -0, 1, 1.5, 2, 3, -1, 2 ** 53, "", "a", "1", "ab", "abc", "😀", "a😀", "a@b.de"],
  ...["https://a.de", " https://a.de", [], [1], {}, { a: 1 }, { a: 1, b: 2 }, { constructor: 1 }],
];
const LISTED: z.ZodType[] = [
  ...[
    z.number(),
    z.int(),
    z.number().int().min(1, "few").max(2),
    z.number().positive().lt(2),
    z.int().min(2).min(0),
  ],
  ...[z.string(), z.string().min(2), z.string().max(1), z.string().length(2), z.string().regex(/a/).max(2)],
  ...[z.email(), z.url(), z.boolean(), z.null(), z.literal([0, "a"]), z.enum({ a: 1, 1: "a" }), z.unknown()],
  ...[z.object({ a: z.int() }), z.strictObject({ b: z.int() }).partial(), z.union([z.int(), z.string()])],
];
const recursive: z.ZodType = z.object({
  get a() {
    return recursive.optional();
  },
});
const UNLISTED: z.ZodType[] = [
  ...[z.coerce.number(), z.int().multipleOf(2), z.uint32(), z.string().trim(), z.int().catch(1), recursive],
  ...[z.int().refine(() => false), z.object({}).refine(() => false), z.int().transform(String)],
  ...[z.xor([z.int(), z.number()]), z.object({}).readonly(), z.stringFormat("own", () => false)],
  ...[z.record(z.enum(["a", "b"]), z.int()), z.object({ toString: z.int().optional() })],
  ...[z.union([z.url(), z.string()]), z.union([z.object({}), z.unknown()])],
];

const ODD_KEY = '"]; throw `\\\n\u2028';
const LONG_KEY = "k".repeat(100);

type Case = readonly [schema: z.ZodType, value: unknown];
const WRAPPERS: ((inner: Case) => Case)[] = [
  ([schema, value]) => [schema.optional(), value],
  ([schema, value]) => [schema.nullable(), value],
  ([schema, value]) => [schema.default(1), value],
  ([schema, value]) => [z.union([schema, z.string()]), value],
  ([schema, value]) => [z.array(schema).min(1), [value, value]],
  ([schema, value]) => [z.array(schema).max(1), [value, value]],
  ([schema, value]) => [z.tuple([z.int(), schema]), [1, value]],
  ([schema]) => [z.tuple([z.int(), schema]), [1]],
  ([schema, value]) => [z.record(z.string(), schema), { b: value, 10: value, 9: value }],
  ([schema, value]) => [z.record(z.string().max(1), schema), { long: value }],
  ([schema, value]) => [z.object({ b: schema, a: z.int(), c: z.int().nullish() }), { a: 1, b: value }],
  ([schema]) => [z.looseObject({ b: schema, c: z.int() }), { c: 1 }],
  ([schema, value]) => [z.object({ b: schema, d: schema }), { a: 1, b: value, d: value }],
  ([schema, value]) => [
    z.object({ a: z.int().optional(), b: schema, d: schema }),
    { b: value, c: 1, d: value },
  ],
  ([schema, value]) => [z.object({ b: schema, 9: schema }), { b: value, 9: value, e: 1 }],
  ([schema, value]) => [
    z.object({ [ODD_KEY]: schema, [LONG_KEY]: schema }),
    { [ODD_KEY]: value, [LONG_KEY]: value },
  ],
];

test("each listed schema accepts some values directly, and only as Zod does", () => {
  for (const schema of [...LISTED, mini.object({ a: mini.int().check(mini.gte(1)) })])
    expect(VALUES.filter((value) => accepts(schema, value))).not.toEqual([]);
});

test("all other schemas are left to their library", () => {
  const replaced = Object.assign(z.int(), { "~standard": z.never()["~standard"] });
  const older = z.int();
  const newer = z.int();
  Object.assign(newer._zod, { version: { major: 4, minor: 8 } });
  const parsed = z.array(z.withParser(z.int(), () => 0));
  Object.assign(older._zod, { version: { major: 4, minor: 5 } });
  const others = [...UNLISTED, replaced, older, newer, parsed, { "~standard": z.int()["~standard"] }];
  expect(others.map(zodConstraintOf)).toEqual(others.map(() => null));
});

const refuse = () => ({ issues: [{ message: "no" }] });
const CHANGES: Record<string, (schema: z.ZodNumber) => unknown> = {
  validate: (schema) => Object.assign(schema["~standard"], { validate: refuse }),
  "~standard": (schema) =>
    Object.assign(schema, { "~standard": { ...schema["~standard"], validate: refuse } }),
  "validate, by another schema's": (schema) => Object.assign(schema["~standard"], schema.max(0)["~standard"]),
  "validate, by an outer schema's": (schema) =>
    Object.assign(schema["~standard"], schema.optional().refine((n) => n !== 1)["~standard"]),
  run: (schema) => Object.assign(schema._zod, { run: refuse }),
  parse: (schema) => Object.assign(schema._zod, { parse: refuse }),
  check: (schema) => Object.assign(schema.def.checks?.[0]?._zod ?? {}, { check: refuse }),
  when: (schema) => Object.assign(schema.def.checks?.[0]?._zod.def ?? {}, { when: refuse }),
};

test.each(Object.entries(CHANGES))(
  "a schema is left to Zod once a program has replaced its %s",
  (_, change) => {
    const schema = z.number().min(0);
    expect(accepts(schema, 1)).toBe(true);
    change(schema);
    expect(zodConstraintOf(schema)).toBeNull();
  },
);

test("replaced functions are noticed in a schema's parts and in its prototype", () => {
  const number = z.number();
  const email = z.email();
  const uuid = z.uuid();
  Object.assign(number._zod, { run: refuse });
  Object.assign(email["~standard"], { validate: (value: unknown) => ({ value }) });
  const getter = vi
    .spyOn(Object.getPrototypeOf(uuid), "~standard", "get")
    .mockReturnValue({ validate: refuse });
  onTestFinished(() => getter.mockRestore());
  expect([z.object({ number }), z.array(email), uuid].map(zodConstraintOf)).toEqual([null, null, null]);
});

test("schemas are left to Zod while a program's hook can change them", () => {
  z.config({ postProcessor: () => undefined });
  onTestFinished(() => void Reflect.deleteProperty(z.config(), "postProcessor"));
  expect(zodConstraintOf(z.int())).toBeNull();
});

test("a container is still read after Zod has run it", () => {
  const schema = z.object({ a: z.array(z.tuple([z.record(z.string(), z.int())])).min(1) });
  expect([1, 2, 3].map((b) => accepts(schema, { a: [[{ b }]] }))).toEqual([true, true, true]);
});

test("nested schemas accept directly only what Zod gives unchanged, with Zod's order of keys", async () => {
  const cases = fc.tuple(
    fc.constantFrom(...LISTED),
    fc.constantFrom(...VALUES),
    fc.array(fc.constantFrom(...WRAPPERS), { maxLength: 4 }),
  );
  const accepted = (await fc.sample(cases, { numRuns: 2_000, seed: 1 })).filter(([schema, value, wrappers]) =>
    accepts(...wrappers.reduce<Case>((inner, wrap) => wrap(inner), [schema, value])),
  );
  expect(accepted.length).toBeGreaterThan(100);
});

test("schemas of one form share their code, and keep their own bounds", () => {
  const [small, large] = [1, 5].map((max) => compiledCheckOf(z.object({ a: z.int().max(max) })));
  expect([small?.({ a: 3 }), large?.({ a: 3 })]).toEqual([false, true]);
  expect(compiledCheckOf(z.int().refine(() => true))).toBeNull();
});

test("only a counted call leaves Zod out, and its check has a limit", () => {
  const installed: unknown = Reflect.get(Reflect, FUNCTION_GUARD);
  Reflect.set(Reflect, FUNCTION_GUARD, countingGuard(functionGuard()));
  onTestFinished(() => {
    if (installed === undefined) Reflect.deleteProperty(Reflect, FUNCTION_GUARD);
    else Reflect.set(Reflect, FUNCTION_GUARD, installed);
    resetMeter(false);
  });
  const schema = z.array(z.int("no count"));
  const check = (value: unknown) =>
    runCall(callLimitsOf({ work: 1_000 }), undefined, () => applyToCopy(schema, value, "add"));

  resetMeter(true);
  expect(check([1])).toEqual([1]);
  const run = vi.spyOn(schema._zod, "run");
  expect(() => check(Array(50_000).fill(1))).toThrow("units of work");
  expect(run).not.toHaveBeenCalled();
  expect(() => check(["1"])).toThrow("add: [0]: no count");
  applyToCopy(schema, [1], "add");
  expect(run).toHaveBeenCalledTimes(2);
  Object.assign(schema["~standard"], { validate: refuse });
  expect(() => check([1])).toThrow("add: no");
});

test.each([
  [5, 5],
  [6, 0],
  [7, 0],
  [8, 5],
])(
  "with Zod 4.%i, an argument, entry, event, scheduled call and result run their schema %i times",
  (minor, runs) => {
    const content = `import { collection, command, defineService } from "destiny";
    let runs = 0;
    function ZodNumber(def) {
      this._zod = { constr: ZodNumber, version: { major: 4, minor: ${minor} }, def, run: (given) => (runs++, given) };
      this["~standard"] = { validate: (value) => ({ value: this._zod.run({ value }).value }) };
    }
    const number = new ZodNumber({ type: "number" });
    const add = command({ argument: number, result: number }, ({ rows }, n, { emit, schedule }) =>
      (rows.set("a", n), emit("added", n), schedule(1, "add", n), n));
    export default defineService({ name: "s", rules: "0.7", collections: { rows: collection(number) },
      events: { added: number }, commands: { add, runs: () => runs } });`;
    const program = new RealmProgram([{ path: "/app/service.mjs", content, exports: null, imports: {} }]);
    const rules = { allowsEnvironment: false, isCounted: true };
    const service = new RealmService({ program, place: 0, rules });
    service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
    const invocation = { check() {}, emit() {}, schedule() {} } as unknown as Invocation;
    expect(decodeJson(service.apply(encodeJson(["add", 2]), invocation))).toBe(2);
    expect(decodeJson(service.apply(encodeJson(["runs"]), invocation))).toBe(runs);
  },
);
