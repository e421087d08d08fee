import { expect, test } from "vitest";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { collection } from "../collections/collection.ts";
import { defineService } from "../defining/define-service.ts";
import type { Invocation } from "../interface/invocation.ts";
import { Convertible, pagesOf } from "../versions/convertible.ts";
import { decodeJson, encodeJson, type Json } from "./canonical-json.ts";
import { encodeData } from "./plain-data.ts";

// biome-ignore lint/suspicious/noExplicitAny: these tests run arbitrary functions as commands.
type Free = any;
type Body = (state: Free, context: Free) => unknown;

const PLAIN = { initial: () => ({ list: [{ n: 1 }, { n: 2 }], item: { note: "x" } }) };
const COLLECTIONS = { collections: { items: collection() } };
const NAN = Number.NaN;

function start(definition: object, founding?: unknown) {
  let body: Body;
  const commands = { run: (state: unknown, _: unknown, context: unknown) => body(state, context) };
  const defined = defineService({ name: "any", ...definition, commands } as Free);
  const service = defined.create();
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, founding as Json);
  const asked: Json[] = [];
  const invocation: Partial<Invocation> = {
    emit: ({ data }) => asked.push(decodeJson(data)),
    schedule: (_, call) => asked.push((decodeJson(call) as Json[])[1] as Json),
    check: () => undefined,
  };
  const run = (next: Body): Json => {
    body = next;
    return decodeJson(service.apply(encodeJson(["run"]), invocation as Invocation));
  };
  return { defined, service, run, asked };
}

test("an undefined member of the state is gone for the next command, as after a restart", () => {
  const { service, run } = start(PLAIN);
  run((state) => {
    state.item.note = undefined;
    state.item.never = undefined;
    state.list.push({ n: undefined });
    const moved = state.list.shift();
    moved.n = undefined;
    state.moved = moved;
  });
  const restarted = start(PLAIN);
  restarted.service.state.load(pagesOf(service.state));
  const keys: Body = ({ item, list, moved }) => [item, list[1], moved].map((each) => Object.keys(each));
  expect(run(keys)).toEqual([[], [], []]);
  expect(restarted.run(keys)).toEqual([[], [], []]);
});

test("a command that fails keeps the member that it has set to undefined", () => {
  const { run } = start(PLAIN);
  expect(() => run((state) => void Object.assign(state.item, { note: undefined, n: NAN }))).toThrow("NaN");
  expect(run((state) => state.item)).toEqual({ note: "x" });
});

test("undefined members are dropped from arguments, results, events, scheduled commands and collections", () => {
  const { defined, run, asked } = start(COLLECTIONS);
  const value = { a: undefined, b: [{ c: undefined }] };
  const dropped = { b: [{}] };
  expect((decodeJson((defined as Free).command("run", value)) as Json[])[1]).toStrictEqual(dropped);
  const result = run(({ items }, { emit, schedule }) => {
    emit("any", value);
    schedule(1, "run", value);
    items.set("set", value);
    items.set("changed", { ...dropped, a: 1 });
    return value;
  });
  run(({ items }) => void Object.assign(items.get("changed"), { a: undefined }));
  const stored = run(({ items }) => [items.get("set"), items.get("changed")]) as Json[];
  expect([result, ...asked, ...stored]).toStrictEqual(Array(5).fill(dropped));
});

test("undefined members are dropped from founding data and from the first state", () => {
  const founded = start(
    { initial: (data: object) => ({ keys: Object.keys(data) }) },
    {
      a: undefined,
      b: 1,
    },
  );
  expect(founded.run((state) => state)).toEqual({ keys: ["b"] });
  expect(start({ initial: () => ({ a: undefined }) }).run((state) => Object.keys(state))).toEqual([]);
  const filled = start({ ...COLLECTIONS, initial: ({ items }: Free) => items.set("a", { b: undefined }) });
  expect(filled.run(({ items }) => items.get("a"))).toStrictEqual({});
});

test("a conversion drops undefined members", () => {
  const { defined, service } = start(PLAIN);
  const next = start({ ...PLAIN, version: 2, previous: defined, convert: () => ({ a: undefined }) });
  const running = new Convertible(service, [defined, next.defined]);
  running.prepare("2")();
  next.service.state.load(pagesOf(running.service.state));
  expect(next.run((state) => state)).toStrictEqual({});
});

const UNDEFINED = "undefined is not plain data";
const ADVICE = " (only a member of an object may be undefined)";

test.each<[path: string, reason: string, definition: object, mistake: Body]>([
  ["result.a[1]", "NaN is not plain data", PLAIN, () => ({ a: [1, NAN] })],
  ["result[0]", UNDEFINED, PLAIN, () => [undefined]],
  ["state.list[2]", UNDEFINED, PLAIN, (state) => state.list.push(undefined)],
  ["state.list[0]", UNDEFINED, PLAIN, (state) => delete state.list[0]],
  [
    'state.list[0]["a b"].at',
    "an instance of a class is not plain data",
    PLAIN,
    ({ list }) => {
      list[1]["a b"] = { at: new Date(0) };
      list.shift();
    },
  ],
  [
    "state.item",
    "the key __proto__ is not plain data",
    PLAIN,
    ({ item }) => Reflect.set(item, "__proto__", 1),
  ],
  ["state.item", "the state cannot be frozen or sealed", PLAIN, ({ item }) => Object.freeze(item)],
  ['items["7"].n', "bigint is not plain data", COLLECTIONS, ({ items }) => items.set("7", { n: 1n })],
  ["items.a", UNDEFINED, COLLECTIONS, ({ items }) => items.set("a", undefined)],
  [
    "items.a[0]",
    "NaN is not plain data",
    COLLECTIONS,
    ({ items }) => {
      items.set("a", []);
      items.get("a").push(NAN);
    },
  ],
])("an error names the path %s: %s", (path, reason, definition, mistake) => {
  expect(messageOf(() => start(definition).run(mistake))).toBe(
    `${path}: ${reason}${reason === UNDEFINED ? ADVICE : ""}`,
  );
});

test("arguments, events, scheduled commands, founding data and the first state are named by their paths", () => {
  const { defined, run } = start(PLAIN);
  expect(() => (defined as Free).command("run", { a: [NAN] })).toThrow(/^argument\.a\[0\]: NaN/);
  expect(() => run((_, { emit }) => emit("any", { a: NAN }))).toThrow("emit any: data.a: NaN");
  expect(() => run((_, { schedule }) => schedule(1, "run", [NAN]))).toThrow("schedule run: argument[0]: NaN");
  expect(() => start({ initial: (data: object) => data }, { a: NAN })).toThrow("data.a: NaN");
  expect(() => start({ initial: () => ({ a: new Set() }) })).toThrow("state.a: an instance of a class");
});

test("a long key and a long path are shortened", () => {
  const cycle: Free = {};
  cycle.a = cycle;
  expect(messageOf(() => encodeData(cycle, ["x"]))).toBe(
    "x.a.a.a.a.a.a….a.a.a.a.a.a: more than 64 levels are not plain data",
  );
  expect(messageOf(() => encodeData({ ["k".repeat(999)]: NAN }, ["x"]))).toBe(
    `x["${"k".repeat(60)}…"]: NaN is not plain data`,
  );
});

function messageOf(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    return (error as Error).message;
  }
  return "nothing was thrown";
}
