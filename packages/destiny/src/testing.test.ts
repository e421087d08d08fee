import { randomUUID } from "node:crypto";
import {
  installDeterminismGuard,
  removeDeterminismGuard,
} from "@destiny/runtime/determinism/guard/determinism-guard";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { type Context, command, defineService, event } from "./index.ts";
import { testId, testService } from "./testing.ts";

const timer = defineService({
  name: "timer",
  founding: z.object({ owner: z.string() }),
  initial: ({ owner }: { owner: string }) => ({ owner, rings: 0 }),
  events: { rang: event<{ label: string; at: number; by: string }>() },
  commands: {
    set: command(z.object({ label: z.string(), after: z.int() }), (state, { label, after }, context) => {
      context.schedule(context.now + after, "ring", label);
      if (context.caller !== state.owner) throw new Error("only the owner sets the timer");
      return context.id;
    }),
    ring: command(z.string(), (state, label, { scheduled, emit, caller, schedule }) => {
      if (!scheduled) throw new Error("only the timer rings");
      state.rings += 1;
      emit("rang", { label, at: Date.now(), by: caller });
      if (label === "broken") throw new Error("the bell is broken");
      if (label === "twice") schedule(Date.now() + 5, "ring", "again");
    }),
  },
  queries: { rings: (state, _, { caller, now }) => [state.rings, caller, now] },
});
const FOUNDED = { with: { owner: testId("alice") }, now: 1000 };

function running(run: (context: Context) => unknown): Promise<unknown> {
  const any = defineService({
    name: "any",
    initial: () => ({}),
    commands: { run: (_state, _, context) => run(context) },
  });
  return testService(any, { now: new Date(1000) })
    .client("alice")
    .run();
}

test("scheduled commands run once, in order, at their time and for their caller", async () => {
  const tested = testService(timer, FOUNDED);
  const alice = tested.client("alice");
  const ids = await Promise.all([
    alice.set({ label: "late", after: 50 }),
    alice.set({ label: "twice", after: 10 }),
  ]);
  expect(new Set(ids).size).toBe(2);
  expect(tested.advance(9)).toEqual([]);
  expect(tested.advance(91).map(({ at }) => at)).toEqual([1010, 1015, 1050]);
  expect(tested.advance(1000)).toEqual([]);
  expect(tested.events.map(({ data }) => data)).toEqual([
    { label: "twice", at: 1010, by: testId("alice") },
    { label: "again", at: 1015, by: testId("alice") },
    { label: "late", at: 1050, by: testId("alice") },
  ]);
  expect(await tested.client("bob").rings()).toEqual([3, testId("bob"), 2100]);
});

test("a command that is scheduled for a time that has passed runs in the next millisecond", async () => {
  const tested = testService(timer, FOUNDED);
  await tested.client("alice").set({ label: "past", after: -500 });
  expect([tested.advance(0), tested.advance(1)]).toEqual([[], [{ command: "ring", at: 1001 }]]);
});

test("a failed command leaves no state, event or scheduled command, and gives a client's error", async () => {
  const tested = testService(timer, FOUNDED);
  await expect(tested.client("bob").set({ label: "a", after: 1 })).rejects.toMatchObject({
    name: "DestinyError",
    code: "SERVICE_FAILED",
    message: "only the owner sets the timer",
  });
  await expect(tested.client("alice").set({ label: "a", after: 0.5 })).rejects.toMatchObject({
    code: "BAD_ARGUMENT",
    mayHaveExecuted: false,
    message: expect.stringMatching(/^set: after: /),
  });
  await expect(tested.client("alice").ring("a")).rejects.toThrow("only the timer rings");
  await tested.client("alice").set({ label: "broken", after: 1 });
  expect(tested.advance(1)).toMatchObject([
    { command: "ring", at: 1001, error: { message: "the bell is broken" } },
  ]);
  expect(tested.events).toEqual([]);
  expect(await tested.client("alice").rings()).toEqual([0, testId("alice"), 1001]);
});

test.each<[string, (context: Context) => unknown]>([
  ["crypto.randomUUID() cannot be used in a service", () => randomUUID()],
  ["Intl cannot be used in a service", () => new Intl.NumberFormat().format(1)],
  ["Intl cannot be used in a service", () => void new Intl.DateTimeFormat().format()],
  ["the service threw a TypeError", () => (undefined as unknown as string).length],
  ["a command can emit at most", ({ emit }) => Array.from({ length: 5000 }, () => emit("a", 1))],
])("the rules of a replica hold: %s", (text, run) => expect(running(run)).rejects.toThrow(text));

test("Date.now and Math.random that a module has stored give the agreed values", async () => {
  const now = Date.now;
  const random = Math.random;
  expect(await running(() => [now(), random()])).toEqual(await running(() => [1000, Math.random()]));
});

test("Date and Math.random give the agreed values in UTC, and the runner keeps its own", async () => {
  vi.stubEnv("TZ", "Asia/Tokyo");
  const builtIn = () => [
    ...[Date, Date.now, Date.prototype.constructor, Math.random, setTimeout, randomUUID, performance.now],
    ...[Object.getOwnPropertyDescriptor(Intl.Collator.prototype, "compare"), new Date(0).getHours()],
  ];
  const before = builtIn();
  const draw = () => running(() => [Date.now(), new Date().getHours(), Math.random()]);
  const drawn = await draw();
  expect(drawn).toEqual([1000, 0, expect.any(Number)]);
  expect(await draw()).toEqual(drawn);
  expect(builtIn()).toEqual(before);
  expect(before.at(-1)).toBe(9);
  vi.unstubAllEnvs();
});

test.each([
  ["without a guard of the process", removeDeterminismGuard],
  ["after other code has guarded the process", installDeterminismGuard],
])("the runner's fake timers neither reach the service nor get lost, %s", async (_, prepare) => {
  prepare();
  vi.useFakeTimers({ now: 7 });
  try {
    expect(await running(() => [Date.now() + Date.UTC(1970), new Date().toISOString()])).toEqual([
      1000,
      "1970-01-01T00:00:01.000Z",
    ]);
    expect(Date.now()).toBe(7);
  } finally {
    vi.useRealTimers();
    removeDeterminismGuard();
  }
});

test.each<[string, () => unknown]>([
  ['the founding data of the service "timer": owner: ', () => testService(timer, { with: { owner: 1 } })],
  ["No founding data was given", () => testService(timer)],
  ["the option with cannot be founding data", () => testService(timer, { with: new Map() })],
  ["start", () => testService(timer, { start: 1 } as never)],
  ["the option now must be", () => testService(timer, { ...FOUNDED, now: Number.NaN })],
  ["the argument of advance must be", () => testService(timer, FOUNDED).advance(-1)],
  ["a client of a test has a name", () => testService(timer, FOUNDED).client(undefined as never)],
])("a mistake in the test is named: %s", (text, mistake) => expect(mistake).toThrow(text));

test.each([
  [["__proto__", "isAdmin"]],
  [["constructor", "prototype", "toString"]],
  [["toString", "isAdmin"]],
  [["list", "map", "isAdmin"]],
])(
  "a command that changes a built-in through %j fails as at a replica, and changes nothing",
  async (path) => {
    const service = defineService({
      name: "paths",
      initial: () => ({ calls: 0 }),
      commands: {
        set(state, keys: string[]) {
          state.calls += 1;
          const owner = keys.slice(0, -1).reduce((at: object, key) => Reflect.get(at, key), { list: [] });
          Object.assign(owner, { [keys.at(-1) as string]: true });
        },
      },
      queries: { calls: (state) => state.calls },
    });
    const calls = testService(service).client("alice");
    await expect(calls.set(path)).rejects.toThrow("the service threw a TypeError");
    expect(await calls.calls()).toBe(0);
    expect([{}, {}.toString, [].map].some((each) => "isAdmin" in each)).toBe(false);
    expect(String({})).toBe("[object Object]");
  },
);

test("a command cancels a scheduled command by the id that the state has kept", async () => {
  const alarm = defineService({
    name: "alarm",
    initial: () => ({ id: undefined as string | undefined }),
    commands: {
      set(state, at: number, { schedule, cancel }) {
        const wasSet = state.id !== undefined && cancel(state.id);
        state.id = schedule(at, "ring");
        return wasSet;
      },
      ring: () => undefined,
    },
  });
  const tested = testService(alarm, { now: 0 });
  expect([await tested.client("alice").set(10), await tested.client("bob").set(20)]).toEqual([false, true]);
  expect(tested.advance(100)).toEqual([{ command: "ring", at: 20 }]);
  expect(await tested.client("alice").set(200)).toBe(false);
});
