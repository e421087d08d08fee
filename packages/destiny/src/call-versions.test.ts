// `npm run types` checks the types in this file.

import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import type { ServiceEvent } from "@destiny/core/service/interface/invocation";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { Connection } from "./connection.ts";
import { command, defineService, event, revertTo } from "./index.ts";
import { testService } from "./testing.ts";

const v1 = defineService({
  name: "shop",
  initial: () => ({ euros: 0 }),
  events: { sold: event<{ euros: number }>(), closed: event<null>() },
  commands: {
    sell: command(z.number(), (state, euros, { emit }) => {
      emit("sold", { euros });
      state.euros += euros;
      return state.euros;
    }),
    sellLater: (_state, euros: number, { now, schedule }) => void schedule(now + 10, "sell", euros),
    close: (_state, _, { emit }) => emit("closed", null),
  },
  queries: { total: (state) => state.euros },
});

const v2 = defineService({
  name: "shop",
  version: 2,
  previous: v1,
  convertsFrom: 1,
  initial: () => ({ cents: 0 }),
  convert: ({ euros }) => ({ cents: euros * 100 }),
  events: { paid: event<{ cents: number }>(), closed: event<null>() },
  commands: {
    sell: command(z.object({ cents: z.int() }), (state, { cents }, { emit }) => {
      emit("paid", { cents });
      state.cents += cents;
      return state.cents;
    }),
    close: (_state, _, { emit }) => emit("closed", null),
  },
  queries: { cents: (state) => state.cents },
  fromPrevious: {
    calls: {
      sell: {
        argument(euros) {
          expectTypeOf(euros).toEqualTypeOf<number>();
          return { cents: euros * 100 };
        },
        result(cents: number) {
          if (cents < 0) throw new Error("version 1 has no debts");
          return cents / 100;
        },
      },
      total: { name: "cents", result: (cents) => cents / 100 },
    },
    events: { sold: { type: "paid", data: ({ euros }) => ({ cents: euros * 100 }) } },
    others: "unchanged",
  },
});

/** A version after `previous` whose functions return their arguments. */
const echoing = (previous: ServiceVersion, more: object = {}) =>
  defineService({
    name: "shop",
    version: Number(previous.version) + 1,
    previous,
    initial: () => ({}),
    ...more,
    commands: { sell: (_state, given: unknown) => given, close: () => null },
  });

/** One replica's runner, and a connection to it that also reads the events. */
function open(version: ServiceVersion, events: ServiceEvent[] = []) {
  const service = version.create();
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const runner = new OperationRunner({
    service,
    hash: digestOf,
    explainsFailures: true,
    parameters: { featureLevel: NEWEST_FEATURE_LEVEL },
    events: { append: (each) => void events.push(each) },
  });
  const occasion = { caller: "", origin: "", isScheduled: false, seq: 1, entry: 0, time: 0 };
  const run = (operation: Uint8Array) => runner.runOne(operation, occasion, 0) ?? expect.unreachable();
  const db = new Connection({
    id: "",
    execute: async ({ bytes }) => {
      return {
        reply: { ...occasion, client: "", timestamp: 0, outcomes: [run(bytes)], proof: null },
        position: 0,
      };
    },
    events: {
      cluster: "c".repeat(32),
      async *stream({ after = 0, present }) {
        for (const [at, each] of events.entries())
          if (at >= Number(after)) yield present({ ...each, number: at + 1 });
      },
    },
    close: async () => undefined,
  });
  /** Sends a command without a version, and returns the text of its result or failure. */
  const withoutVersion = (...call: unknown[]) => {
    const outcome = run(encodeOperation(OperationKind.Command, encodeJson(call)));
    return outcome.ok ? decodeUtf8(outcome.result) : outcome.text;
  };
  return { db, events, withoutVersion };
}

async function all<T>(events: AsyncIterable<T>): Promise<T[]> {
  const read: T[] = [];
  for await (const each of events) read.push(each);
  return read;
}

const otherVersion = (client: string | null, service: string | null) => ({
  code: "OTHER_VERSION",
  mayHaveExecuted: false,
  versions: { client, service },
});

test("a call of an older or a newer version is refused with both versions, and changes nothing", async () => {
  await expect(v1(open(echoing(v1)).db).sell(3)).rejects.toMatchObject({
    ...otherVersion("1", "2"),
    message: "the cluster runs version 2 of shop, which does not take the call sell of version 1",
  });
  const { db, events } = open(v1);
  await expect(v2(db).close()).rejects.toMatchObject(otherVersion("2", "1"));
  await expect(v2(db).cents()).rejects.toMatchObject(otherVersion("2", "1"));
  expect(events).toEqual([]);
});

test("declared calls are converted, renamed or taken unchanged, and the others are refused", async () => {
  const { db } = open(v2);
  expect([await v1(db).sell(3), await v2(db).sell({ cents: 50 }), await v1(db).total()]).toEqual([
    3, 350, 3.5,
  ]);
  expect(await v1(db).close()).toBeNull();
  await expect(v1(db).sellLater(1)).rejects.toMatchObject(otherVersion("1", "2"));
});

test("the schemas of both versions check a converted call, and a conversion that throws undoes the call", async () => {
  const { db, events } = open(v2);
  await expect(v1(db).sell("3" as never)).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
  await expect(v1(db).sell(0.001)).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
  await expect(v1(db).sell(-1)).rejects.toThrow("version 1 has no debts");
  expect([await v2(db).cents(), events]).toEqual([0, []]);
});

test("conversions of several versions run in order, and one missing declaration refuses the call", async () => {
  const sell = {
    argument: ({ cents }: { cents: number }) => cents * 10,
    result: (mills: number) => mills + 1,
  };
  expect(await v1(open(echoing(v2, { fromPrevious: { calls: { sell } } })).db).sell(3)).toBe(30.01);
  const { db } = open(echoing(echoing(v1), { fromPrevious: "unchanged" }));
  await expect(v1(db).sell(3)).rejects.toMatchObject(otherVersion("1", "3"));
});

test("revertTo takes the calls of the version whose functions it has, and not those of the bad version", async () => {
  const { db } = open(revertTo(v1, { version: 3, previous: v2 }));
  expect(await v1(db).sell(3)).toBe(3);
  await expect(v2(db).close()).rejects.toMatchObject(otherVersion("2", "3"));
  const lenient = revertTo(v1, { version: 3, previous: v2, fromPrevious: { calls: { close: "unchanged" } } });
  expect(await v2(open(lenient).db).close()).toBeNull();
});

test("a call without a version runs as before, unless its name has changed its meaning", () => {
  expect(open(echoing(v1)).withoutVersion("sell", 3)).toBe("3");
  expect(open(v2).withoutVersion("close")).toBe("null");
  for (const version of [v2, echoing(v2, { fromPrevious: "unchanged" })])
    expect(open(version).withoutVersion("sell", { cents: 3 })).toMatch(
      /not take the call sell without a version/,
    );
});

test("unversioned names the version of such calls or refuses them, also in later versions", () => {
  const calls = { sell: { argument: (euros: number) => euros * 100 } };
  const second = echoing(v1, { fromPrevious: { calls }, unversioned: 1 });
  expect(open(second).withoutVersion("sell", 3)).toBe("300");
  expect(open(echoing(second, { fromPrevious: "unchanged" })).withoutVersion("sell", 3)).toBe("300");
  expect(open(echoing(second, { unversioned: 3 })).withoutVersion("sell", 3)).toBe("3");
  expect(open(echoing(v1, { unversioned: false })).withoutVersion("close")).toMatch(/without a version/);
});

test("a scheduled command is converted, and without a declaration the upgrade is refused", async () => {
  const tested = testService(v1);
  await tested.client("a").sellLater(3);
  expect(() => tested.upgrade(echoing(v1))).toThrow(
    /scheduled commands that have not run \(sell of version 1\)/,
  );
  const upgraded = tested.upgrade(v2);
  expect(() => tested.upgrade(echoing(v2))).toThrow(/version 3 does not take .*sell of version 1/);
  expect(upgraded.advance(10)).toMatchObject([{ command: "sell" }]);
  expect(await upgraded.client("a").cents()).toBe(300);
});

/** A log with one event of version 1, and then two of version 2. */
async function mixedLog(isTagged = true) {
  const { db: first, events } = open(v1);
  await v1(first).sell(3);
  const stored = isTagged ? events : events.map((each) => ({ ...each, data: encodeJson({ euros: 3 }) }));
  const { db } = open(v2, stored);
  await Promise.all([v2(db).sell({ cents: 50 }), v2(db).close()]);
  return db;
}

test("a new reader converts older events, whose version is no enumerable member", async () => {
  const read = await all((await mixedLog()).events(v2));
  expect(read.map(({ version }) => version)).toEqual(["1", "2", "2"]);
  expect({ ...read[0] }).toStrictEqual({ type: "paid", data: { cents: 300 }, cursor: expect.any(String) });
});

test("a reader gets an error for an event that it cannot read, and can resume after that event", async () => {
  const db = await mixedLog();
  const [first, second] = await all(db.events(null));
  await expect(all(db.events(v1))).rejects.toMatchObject({
    ...otherVersion("1", "2"),
    cursor: second?.cursor,
  });
  const undeclared = echoing(v1);
  await expect(all(db.events(undeclared))).rejects.toMatchObject({
    ...otherVersion("2", "1"),
    cursor: first?.cursor,
  });
  expect(await all(db.events(undeclared, { after: first?.cursor }))).toHaveLength(2);
});

test("an event without a version is read as it is, unless its type has changed its meaning", async () => {
  const db = await mixedLog(false);
  expect((await all(db.events(echoing(v1))))[0]).toMatchObject({ data: { euros: 3 } });
  await expect(all(db.events(v2))).rejects.toMatchObject(otherVersion("2", null));
  expect((await all(db.events(v2, { unversioned: 1 })))[0]).toMatchObject({ data: { cents: 300 } });
  expect(() => db.events(v2, { unversioned: 7 })).toThrow("one of the versions 1, 2");
});

test.each([
  [{ fromPrevious: true }, 'must be "unchanged", or an object'],
  [{ fromPrevious: { sell: "unchanged" } }, 'no option "sell"'],
  [{ fromPrevious: { others: true } }, 'others must be "unchanged"'],
  [{ fromPrevious: { calls: "unchanged" } }, "calls and events must be objects"],
  [{ fromPrevious: { calls: { buy: "unchanged" } } }, "buy is no command or query of version 1"],
  [{ fromPrevious: { calls: { total: { name: "sell" } } } }, "version 2 has no query sell"],
  [{ fromPrevious: { calls: { sell: { arguments: String } } } }, 'did you mean "argument"'],
  [{ fromPrevious: { calls: { sell: { result: async () => 1 } } } }, "not async"],
  [{ fromPrevious: { events: { bought: "unchanged" } } }, "bought is no event of version 1"],
  [{ fromPrevious: "unchanged", previous: undefined, version: 1 }, "needs previous"],
  [{ unversioned: 3 }, "false or one of the versions 1, 2"],
])("the declaration %j is refused where it is defined", (more, message) => {
  expect(() => echoing(v1, more)).toThrow(message);
});

test("the types refuse a declaration that does not fit both versions", () => {
  const common = { name: "shop", version: 2, previous: v1, initial: () => ({}) };
  const commands = { sell: (_state: object, euros: string) => Number(euros) };
  defineService({
    ...common,
    commands,
    fromPrevious: { calls: { sell: { argument: (euros) => euros.toFixed(2) } } },
  });
  // @ts-expect-error the argument has another type
  defineService({ ...common, commands, fromPrevious: { calls: { sell: "unchanged" } } });
  defineService({
    ...common,
    commands: { sell: (state, euros: string) => Object.keys(state).length + Number(euros) },
    // @ts-expect-error the conversion gives no text
    fromPrevious: { calls: { sell: { argument: (euros) => euros } } },
  });
});
