import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { packagedProgram } from "@destiny/testkit/packaged-program";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { pow } from "../../determinism/portable/math/powers.ts";
import { PORTABLE_MATH } from "../../determinism/portable/portable-math.ts";
import { DeletedEntries } from "../inside/prices/deleted-entries.ts";
import { refusingLateErrors } from "../late-rejections.ts";
import { RealmProgram } from "../realm-program.ts";
import { RealmService } from "../realm-service.ts";

function serviceOf(body: string, level: number): RealmService {
  const content = `const list = (n) => Array.from({ length: n }, (_, i) => i);
    module.exports = require("destiny").defineService({ name: "s",
      initial: () => ({}), commands: { run() { ${body} } } });`;
  const program = new RealmProgram(packagedProgram(content), undefined, level > 9);
  const service = new RealmService({
    program,
    place: 0,
    rules: { allowsEnvironment: false, isCounted: true },
  });
  service.state.setFeatureLevel?.(level);
  return service;
}

function run(service: RealmService, work = { units: 0 }): unknown {
  return decodeJson(service.apply(encodeJson(["run"]), { work, check() {} } as Invocation));
}

function unitsOf(body: string, level: number): number {
  const work = { units: 0 };
  run(serviceOf(body, level), work);
  return Math.round(work.units);
}

const reordering = (payer: string): string => `const all = new Set(list(3000)), payer = ${payer};
  for (let i = 0; i < 3000; i++) { all.delete(payer); all.delete(i); all.add(payer); all.add(i) }`;

/** The last release has given the counts of level 9. */
const PRICED: readonly (readonly [string, string])[] = [
  ["a text that is deleted and added again", reordering('"bank"')],
  ["such a number", reordering("-1")],
  ["such an object", reordering("{}")],
  [
    "a search for a key that was often deleted",
    `${reordering('"bank"')} all.delete(payer); for (const _ of list(3000)) all.has(payer)`,
  ],
  [
    "a search for such a key that is present",
    `${reordering('"bank"')} for (const _ of list(3000)) all.has(payer)`,
  ],
  [
    "a cache of recent keys",
    "const all = new Map(); for (const i of list(3e4)) all.delete(i % 999), all.set(i % 999, i)",
  ],
  ["a generated formula", 'new Function("a", "a+".repeat(500) + 1)'],
  [
    "other generated code",
    `new Function("a", 'if (a.name === undefined) throw new Error("a name is needed");'.repeat(20))`,
  ],
  ["generated code that level 9 refuses", 'try { new Function("a;".repeat(500) + "/(?i:a)/") } catch {}'],
  ["a power", "for (const i of list(3000)) i ** 1.5"],
  ["a square and a power of 2", "for (const i of list(3000)) i ** 2 + 2 ** 32"],
  ["a function of Math", "for (const i of list(3000)) Math.exp(i), Math.hypot(i, '1')"],
];

test("the work of the engine has these prices at the levels 9 and 10", () => {
  const lines = PRICED.map(([name, body]) => `${name}: ${unitsOf(body, 9)} ${unitsOf(body, 10)}`);
  expect(lines.join("\n")).toMatchInlineSnapshot(`
    "a text that is deleted and added again: 12366 26749
    such a number: 12066 26424
    such an object: 11826 26209
    a search for a key that was often deleted: 14137 55521
    a search for such a key that is present: 14137 28520
    a cache of recent keys: 62670 61399
    a generated formula: 1656 7277
    other generated code: 1992 1992
    generated code that level 9 refuses: 89 7270
    a power: 648 1128
    a square and a power of 2: 648 648
    a function of Math: 3318 3318"
  `);
});

test("at level 9, the operator's record has the work that level 10 will count", () => {
  const [before, after] = [9, 10].map((level) => {
    const work = { units: 0, usage: { withSizes: 0 } };
    run(
      serviceOf('new Function("a", "a+".repeat(500) + 1); for (const i of list(99)) i ** 1.5', level),
      work,
    );
    return Math.round(work.usage.withSizes);
  });
  expect(before).toBe(after);
  expect(after).toBeGreaterThan(7_000);
});

test("the bound for deleted entries holds for a table that is rebuilt as in V8", async () => {
  const steps = fc.array(fc.tuple(fc.nat(5), fc.boolean()), { minLength: 400, maxLength: 800 });
  await fc.assert(
    fc.property(steps, fc.integer({ min: 1, max: 40 }), (changes, others) => {
      const model = new DeletedEntries();
      const keys = new Set<number>();
      let capacity = 1 << (32 - Math.clz32(others));
      let deleted: number[] = [];
      for (const [key, isAdded] of changes) {
        const size = others + keys.size;
        const passed = deleted.filter((each) => each === key).length;
        if (!keys.has(key)) expect(model.passedBy(key, key, size, false)).toBeGreaterThanOrEqual(passed);
        if (isAdded && !keys.has(key)) {
          if (size + deleted.length >= capacity) {
            if (deleted.length < capacity / 2) capacity *= 2;
            deleted = [];
          }
          keys.add(key);
        } else if (!isAdded && keys.delete(key)) {
          model.add(key, key, size - 1);
          deleted.push(key);
          if (size - 1 < capacity / 4) [capacity, deleted] = [capacity / 2, []];
        }
      }
    }),
  );
});

test("a realm computes with Destiny's functions, which look like the built-ins", () => {
  const body = `const x = 1 + 0.05 / 12, o = { x }; let y = x; y **= 77; o.x **= 77;
    return [list(360).map((n) => x ** n), y, o.x, String(Math.exp)]`;
  const service = serviceOf(body, 9);
  const powers = Array.from({ length: 360 }, (_, months) => pow(1 + 0.05 / 12, months));
  expect(run(service)).toEqual([powers, powers[77], powers[77], "function exp() { [native code] }"]);
  const { Math: own } = service.version.program.realm.global;
  for (const name of Object.keys(PORTABLE_MATH))
    expect(Function.prototype.toString.call(Reflect.get(own, name))).not.toContain("native");
});

const CHAINS = [
  "const f = () => Promise.resolve().then(f); f()",
  "const f = () => process.nextTick(f); f()",
  "(async () => { for (;;) await 0 })()",
  "(async () => { for (;;) await { then: (resolve) => resolve() } })()",
  "const value = { then: (resolve) => resolve(value) }; Promise.resolve(value)",
];

test.each(CHAINS)("a command's chain ends, and a test gets the cause: %s", (chain) => {
  const service = serviceOf(chain, 10);
  expect(() => refusingLateErrors(service.version.program.realm, () => run(service))).toThrow(
    /must not use promises or callbacks: .*limit of 200000 units/,
  );
});

test.each(CHAINS)("the chain of a function without limits ends too: %s", (chain) => {
  const { realm } = serviceOf("", 10).version.program;
  const start = new realm.global.Function(chain) as () => void;
  expect(() => refusingLateErrors(realm, () => realm.runWithCallbacks(start))).toThrow(
    "limit of 200000 units",
  );
});

test("a rejection that the service handles is no error", () => {
  const service = serviceOf(
    "Promise.reject(1).catch(() => {}); (async () => { try { await Promise.reject() } catch {} })(); return 1",
    10,
  );
  expect(refusingLateErrors(service.version.program.realm, () => run(service))).toBe(1);
});

test("a global that a call defines for good ends at the checkpoint", () => {
  const service = serviceOf(
    'return globalThis.kept ?? !Object.defineProperty(globalThis, "kept", { value: 1 })',
    10,
  );
  expect([run(service), run(service)]).toEqual([false, 1]);
  service.state.onCheckpoint?.();
  expect(run(service)).toBe(false);
});
