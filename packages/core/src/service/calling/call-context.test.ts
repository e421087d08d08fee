import { expect, test } from "vitest";
import { ConfigurationError } from "../../kernel/configuration-error.ts";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { collection } from "../collections/collection.ts";
import { defineService } from "../defining/define-service.ts";
import { type Invocation, TimeNeeded } from "../interface/invocation.ts";
import { InvalidArguments } from "../interface/service.ts";
import { decodeJson, encodeJson, type Json } from "../values/canonical-json.ts";
import type { StandardSchema } from "../values/standard-schema.ts";
import { command } from "./checked-function.ts";
import type { NamedCommandContext } from "./context.ts";
import { event } from "./event-kinds.ts";

// biome-ignore lint/suspicious/noExplicitAny: these tests run arbitrary functions as commands.
type Free = any;

/** Takes a number, and gives twice that number. */
const doubling: StandardSchema<number> = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value) =>
      typeof value === "number" ? { value: 2 * value } : { issues: [{ message: "no number" }] },
  },
};

/** An invocation without a time, which records events and scheduled commands. */
function invocationOf(asked: unknown[] = []): Invocation {
  let needsTime = false;
  const check = (): void => {
    if (needsTime) throw new TimeNeeded();
  };
  return {
    caller: "\x0a\xff".repeat(16),
    isScheduled: false,
    check,
    id: () => "\x01".repeat(32),
    seed: () => "0123456789abcdefghijklmnopqrstuv",
    now() {
      needsTime = true;
      throw new TimeNeeded();
    },
    emit: ({ type, data }) => asked.push([type, decodeJson(data)]),
    schedule: (at, call) => asked.push([at, decodeJson(call)]),
  };
}

function start(definition: object = { initial: () => ({}) }, founding?: Json) {
  let next: (state: Free, context: NamedCommandContext) => unknown;
  const run = (state: unknown, _: unknown, context: NamedCommandContext): unknown => next(state, context);
  const whoAsks = command(doubling, (_, _args, { caller }) => caller);
  const commands = { run, whoAsks, double: command(doubling, (_, twice) => twice) };
  const service = defineService({
    name: "any",
    ...definition,
    commands,
    queries: { ask: run },
  } as Free).create();
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, founding);
  const call = (method: "apply" | "query", name: string) => (body: typeof next, asked?: unknown[]) => {
    next = body;
    return decodeJson(service[method](encodeJson([name]), invocationOf(asked)));
  };
  return { service, run: call("apply", "run"), ask: call("query", "ask") };
}

test("callerName of a key without a name is its id", () => {
  expect(start().ask((_, { callerName }) => callerName)).toBe("0aff".repeat(16));
});

/** Each form of state, with functions that write and read one number. */
const FORMS: [
  string,
  (initial: Free) => object,
  (state: Free, n: unknown) => unknown,
  (state: Free) => unknown,
][] = [
  [
    "plain data",
    (fill) => ({ initial: (data: Free) => ({ n: fill(data) }) }),
    (state, n) => Object.assign(state, { n }),
    ({ n }) => n,
  ],
  [
    "snapshots",
    (fill) => ({ initial: (data: Free) => ({ n: fill(data) }), snapshot: encodeJson, restore: decodeJson }),
    (state, n) => Object.assign(state, { n }),
    ({ n }) => n,
  ],
  [
    "collections",
    (fill) => ({
      collections: { all: collection() },
      initial: ({ all }: Free, data: Free) => all.set("n", fill(data)),
    }),
    ({ all }, n) => all.set("n", n),
    ({ all }) => all.get("n"),
  ],
];

test.each(FORMS)("a command over %s that catches TimeNeeded changes nothing", (_, form, write, read) => {
  const { run, ask } = start(form(() => 1));
  const catching = (end: () => unknown) => (state: Free, context: NamedCommandContext) => {
    write(state, 2);
    try {
      return context.now;
    } catch {
      return end();
    }
  };
  expect(() => run(catching(() => "caught"))).toThrow(TimeNeeded);
  expect(() => run(catching(() => encodeJson(Number.NaN)))).toThrow(TimeNeeded);
  expect(ask(read)).toBe(1);
});

test.each(FORMS)(
  "initial over %s gets the founding data, with or without a schema",
  (_, form, _write, read) => {
    expect(
      start(
        form((data: Free) => Object.keys(data).join()),
        { b: 1, a: 1 },
      ).ask(read),
    ).toBe("a,b");
    const checked = { ...form((data: Free) => data), founding: doubling };
    expect(start(checked, 4).ask(read)).toBe(8);
    expect(() => start(checked, "4")).toThrow(
      new ConfigurationError('the founding data of the service "any": no number'),
    );
    expect(() => start(form((data: Free) => data.owner))).toThrow(
      /initial .* failed: .* No founding data was given/,
    );
  },
);

test("founding data that initial cannot receive is refused, and a default value counts as a parameter", () => {
  expect(() => start({ initial: () => ({ n: 1 }) }, 1)).toThrow("takes no founding data");
  expect(() => start({ collections: {} }, 1)).toThrow("takes no founding data");
  const optional = { initial: (n = 1) => ({ n }) };
  expect([start(optional).ask(({ n }) => n), start(optional, 2).ask(({ n }) => n)]).toEqual([1, 2]);
});

test("a context gives the caller, the id and a fixed sequence of random numbers", () => {
  const { run, ask } = start();
  expect(run((_, { caller, id, scheduled }) => [caller, id, scheduled])).toEqual([
    "0aff".repeat(16),
    "01".repeat(32),
    false,
  ]);
  expect(ask((_, { caller }) => caller)).toBe("0aff".repeat(16));
  // Replicas of different versions must draw the same numbers.
  expect(run((_, { random }) => [random(), random()])).toMatchInlineSnapshot(`
    [
      0.6768163174103242,
      0.5294477100311029,
    ]
  `);
});

test("only a call that reads risingId needs the time for it", () => {
  const { run } = start();
  expect(run((_, context) => [context.id, ...Object.keys(context)])).toContain("risingId");
  expect(() => run((_, { risingId }: Free) => risingId)).toThrow(TimeNeeded);
});

test("emit and schedule pass plain data on", () => {
  const asked: unknown[] = [];
  start({ initial: () => ({ list: [1] }), events: { list: event(), twice: doubling } }).run(
    (state, context) => {
      context.emit("list", state.list);
      context.emit("twice", 2);
      context.schedule(1.5, "double", 3);
      context.schedule(0, "run");
    },
    asked,
  );
  expect(asked).toEqual([
    ["list", [1]],
    ["twice", 4],
    [2, ["double", 3]],
    [0, ["run"]],
  ]);
});

test.each<[string, (context: Free) => unknown]>([
  ['emit: the service declares no event "bit", only bid, twice', ({ emit }) => emit("bit", 1)],
  ["emit: the first argument must be the type", ({ emit }) => emit({ type: "bid" })],
  [
    "emit bid: data.at: an instance of a class is not plain data",
    ({ emit }) => emit("bid", { at: new Map() }),
  ],
  ["emit twice: no number", ({ emit }) => emit("twice", "1")],
  ['schedule: the service has no command "ask"', ({ schedule }) => schedule(1, "ask")],
  ["schedule: the second argument must be the name", ({ schedule }) => schedule(1, () => 1)],
  ["schedule double: no number", ({ schedule }) => schedule(1, "double", "1")],
  ["schedule run: argument[0]: undefined", ({ schedule }) => schedule(1, "run", [undefined] as never)],
  [
    "the time must be milliseconds since 1970, such as context.now + 1000, not NaN",
    ({ schedule }) => schedule(Number.NaN, "run"),
  ],
  ["not -1", ({ schedule }) => schedule(-1, "run")],
  ["not a value of the type string", ({ schedule }) => schedule("1", "run")],
])("a mistake is named: %s", (text, mistake) => {
  const asked: unknown[] = [];
  const { run } = start({ initial: () => ({}), events: { bid: event(), twice: doubling } });
  expect(() => run((_, context) => mistake(context), asked)).toThrow(text);
  expect(asked).toEqual([]);
});

test("a query cannot emit or schedule, and a context cannot be used after its command", () => {
  const { run, ask } = start();
  expect(() => ask((_, { emit }) => emit("a", 1))).toThrow("a query cannot call context.emit");
  expect(() => ask((_, { cancel }) => cancel("scheduled-1"))).toThrow("a query cannot call context.cancel");
  expect(() => ask((_, { schedule }) => schedule(1, "run"))).toThrow("a query cannot call context.schedule");
  const uses: (() => unknown)[] = [];
  run((_, context) => uses.push(() => context.caller, context.random, context.emit.bind(null, "a", 1)));
  for (const use of uses)
    expect(() => run(use)).toThrow("the context was used after its command or query had ended");
});

test("without an invocation the context names testService, and a schema still checks the argument", () => {
  const { service } = start();
  expect(() => service.apply(encodeJson(["whoAsks", 1]))).toThrow("in a unit test, use testService");
  expect(() => service.apply(encodeJson(["double", "1"]))).toThrow(new InvalidArguments("double: no number"));
});
