import { FaultModel } from "@destiny/core/kernel/fault-model";
import { TICKS_PER_MILLI } from "@destiny/core/kernel/ids";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeRequest } from "@destiny/core/key-value/requests";
import { PartEntries } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { Schedule } from "@destiny/core/replica/execution/time/schedule";
import { AttachmentTable } from "@destiny/core/replica/state/attachments/attachment-table";
import { EventLog } from "@destiny/core/replica/state/events/event-log";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { pagesOf } from "@destiny/core/service/versions/convertible";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { CALL_LIMITS, RecentCalls } from "@destiny/runtime/determinism/output/recent-calls";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test } from "vitest";
import { DATA_LIMITS, type DataQuestion } from "./data-report.ts";
import { type DataSource, readData } from "./read-data.ts";
import { allOfStore } from "./store-rows.ts";
import { lateText } from "./usage-text.ts";

const CALLER = "a".repeat(32);
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const entries = (): PartEntries => new PartEntries(new StoreInMemory().tree, Part.Events);

function sourceOf(service: Service, more: Partial<DataSource> = {}): DataSource {
  return {
    replica: 0,
    slot: 0,
    service,
    state: service.state,
    events: new EventLog({}),
    schedule: new Schedule(entries()),
    attachments: new AttachmentTable({
      self: 0,
      faults: FaultModel.hybrid(3),
      hostKeys: [],
      hash: digestOf,
      ownerOf: (caller) => caller,
    }),
    ...more,
  };
}

function plain(state: object, more?: Partial<DataSource>): DataSource {
  return sourceOf(defineService({ name: "plain", initial: () => state, commands: {} }).create(), more);
}

/** One member of the rows of all pages. */
function column(source: DataSource, question: Partial<DataQuestion>, member = "key"): unknown[] {
  const report = readData(source, { view: "state", limit: 2, ...question });
  if (report.view === "error") throw new Error(report.error);
  const rest = report.next === undefined ? [] : column(source, { ...question, after: report.next }, member);
  return [...report.rows.map((row) => Reflect.get(row, member)), ...rest];
}

const numbers = defineService({
  name: "numbers",
  collections: {
    all: collection<number>().withIndexes({
      byRest: (value) => [value % 2, -value],
      byBoth: { keys: (value) => [value, 10 - value] },
    }),
  },
  initial({ all }) {
    for (const value of range(5)) all.set(`k${value}`, value);
  },
  commands: { touch: ({ all }) => all.set("k0", 0) },
});

test("a plain state is listed by path, prefix and direction, and inherited members are not found", () => {
  const source = plain({ b: range(3), ab: { c: "text" }, a: 1, "": 0 });
  expect(column(source, { limit: 1 })).toEqual(["", "a", "ab", "b"]);
  expect(column(source, { prefix: "a", reverse: true, limit: 1 })).toEqual(["ab", "a"]);
  expect(column(source, { path: ["b"], reverse: true }, "value")).toEqual([2, 1, 0]);
  expect(column(source, { path: ["ab", "c"] }, "value")).toEqual(["text"]);
  expect(() => column(source, { path: ["b", "constructor"] })).toThrow("has nothing at");
});

test("a plain state of megabytes gives a bounded page whose members are marked as shortened", () => {
  const source = plain({ list: range(200).map(() => "x".repeat(10_000)) });
  expect(readData(source, { view: "state" })).toMatchObject({ rows: [{ size: 200, shortened: true }] });
  const page = readData(source, { view: "state", path: ["list"], limit: 1_000 });
  expect(JSON.stringify(page).length).toBeLessThan(DATA_LIMITS.pageLength + 2 * DATA_LIMITS.memberLength);
  expect(column(source, { path: ["list", "7"] }, "value")).toEqual(["x".repeat(10_000)]);
});

test("a state with its own snapshots shows its maps, sets and big integers, and ends in a cycle", () => {
  const make = (): Map<string, unknown> => {
    const map = new Map<string, unknown>([["set", new Set([1n])]]);
    return map.set("self", map);
  };
  const definition = { name: "own", initial: make, restore: make, snapshot: () => Uint8Array.of(1) };
  const source = sourceOf(defineService({ ...definition, commands: {} }).create());
  expect(readData(source, { view: "state" })).toMatchObject({
    rows: [{ shortened: true }, { value: ["1"] }],
  });
});

test("a collection is paged by key and by index, without a change of the state or of a call's work", () => {
  const service = numbers.create();
  service.state.setFeatureLevel?.(5);
  const work = { units: 0 };
  service.apply(numbers.command("touch"), {
    work,
    caller: CALLER,
    check: () => undefined,
  } as unknown as Invocation);
  const fingerprint = (): unknown => [work.units, pagesOf(service.state).join()];
  const source = sourceOf(service);
  const path = ["all"];
  const before = fingerprint();
  expect(column(source, { path }, "value")).toEqual([0, 1, 2, 3, 4]);
  expect(column(source, { path, reverse: true }, "value")).toEqual([4, 3, 2, 1, 0]);
  expect(column(source, { path, index: "byRest" }, "value")).toEqual([4, 2, 0, 3, 1]);
  expect(column(source, { path, index: "byRest", prefix: "[1]" }, "indexKey").join(" ")).toBe("1,-3 1,-1");
  expect(column(source, { path, index: "byBoth" }, "indexKey").join(" ")).toBe("0,10 1,9 2,8 3,7 4,6");
  expect(fingerprint()).toEqual(before);
});

test.for<[Partial<DataQuestion>, string]>([
  [{ path: ["none"] }, "the service has all"],
  [{ path: ["all", "k9"] }, 'has no key "k9"'],
  [{ path: ["all"], index: "none" }, "it has byBoth, byRest"],
  [{ index: "byRest" }, "needs the name of a collection"],
  [{ path: ["all"], after: "k1" }, "after must be the next of a page"],
])("the question %j is answered with the error: %s", ([question, error]) => {
  expect(() => column(sourceOf(numbers.create()), question)).toThrow(error);
});

test.for(["level 9", "level 10"] as const)(
  "a small store of %s lists its keys in order, and a look changes nothing",
  (stage) => {
    const store = new StoreInMemory(stage);
    for (const key of ["b", "ac", "aa", "ab"]) store.apply(encodePut(key, Uint8Array.of(0xff)));
    const source = sourceOf(store.service);
    const before = store.dump();
    expect(column(source, {})).toEqual(["aa", "ab", "ac", "b"]);
    expect(column(source, { path: ["b"] }, "value")).toEqual([{ hex: "ff" }]);
    expect(store.dump()).toEqual(before);
    const success = [{ type: "deleteRange", prefix: "b", from: "", to: null, limit: 0 }] as const;
    for (const _ of range(2))
      store.apply(
        encodeRequest({ type: "transaction", withRevisions: true, compare: [], success, failure: [] }),
      );
    expect(column(source, { reverse: true })).toEqual(["ac", "ab", "aa"]);
  },
);

test("a store of level 9 without an index and with more keys than one scan lists each key once", () => {
  const store = new StoreInMemory("level 9");
  const keys = range(DATA_LIMITS.scannedKeys + 2_000).map(String);
  for (const key of keys) store.apply(encodePut(key, Uint8Array.of(1)));
  const source = sourceOf(store.service);
  expect(readData(source, { view: "state" })).toHaveProperty("note", expect.stringContaining("not sorted"));
  for (const prefix of ["1", "11", "77"])
    expect(column(source, { prefix, limit: 1_000 }).sort()).toEqual(
      keys.filter((key) => key.startsWith(prefix)).sort(),
    );
});

test.for([false, true])(
  "a store shows each key once after each step of the move (with an index: %s)",
  (isIndexed) => {
    const store = new StoreInMemory("across the raise");
    const keys = range(400).map(String).sort();
    for (const key of keys) store.apply(encodePut(key, Buffer.from(key.padEnd(1_000))));
    const success = [{ type: "deleteRange", prefix: "none", from: "", to: null, limit: 0 }] as const;
    if (isIndexed)
      store.apply(
        encodeRequest({ type: "transaction", withRevisions: true, compare: [], success, failure: [] }),
      );
    let steps = 0;
    for (; store.upgrade(); steps += 1) {
      expect(column(sourceOf(store.service), { limit: 1_000 })).toEqual(keys);
      const all = [...allOfStore(new PartEntries(store.tree, Part.Map))];
      expect(all).toEqual(keys.map((key) => ({ key, value: key.padEnd(1_000) })));
    }
    expect(steps).toBeGreaterThan(2);
  },
);

test("scheduled commands are paged in the order in which they will run", () => {
  const schedule = new Schedule(entries());
  const timeOf = (number: number): number => (number * 7) % 11;
  for (const number of range(40))
    schedule.add({ at: timeOf(number), caller: CALLER, command: encodeJson(["ring", number]) }, number);
  expect(column(plain({}, { schedule }), { view: "scheduled" }, "argument")).toEqual(
    range(40).sort((a, b) => timeOf(a) - timeOf(b)),
  );
});

test("events are paged from the newest to the oldest kept one, with their readers", () => {
  const events = new EventLog({ eventsKept: 3 });
  events.open(entries());
  for (const data of range(9))
    events.append({ type: "paid", key: new Uint8Array(0), data: encodeJson(data), readers: ["bank"] });
  const source = plain({}, { events });
  expect(column(source, { view: "events" }, "data")).toEqual([8, 7, 6]);
  expect(column(source, { view: "events", reverse: true }, "readers").join()).toBe("bank,bank,bank");
});

test("the list of calls is bounded, cuts long arguments, and keeps a failure through later calls", () => {
  const calls = new RecentCalls();
  const occasion = { caller: CALLER, origin: null, isScheduled: false, seq: 0, entry: 0, time: null };
  const add = (argument: unknown, outcome: Outcome | null, error?: Error): void => {
    const operation = encodeOperation(OperationKind.Command, encodeJson(["pay", argument]));
    calls.add({ operation, occasion, outcome, error }, "", 1);
    operation.fill(0);
  };
  add(
    "x".repeat(100_000),
    { ok: false, code: OutcomeCode.ServiceFailed, text: "told" },
    new TypeError("own"),
  );
  for (const number of range(500)) add(number, { ok: true, result: encodeJson(number) });
  add("discarded", null);
  const source = plain({}, { calls, names: { ["61".repeat(32)]: "acme" } });
  expect(column(source, { view: "calls", limit: 90 }, "result")).toEqual([
    ...range(CALL_LIMITS.kept).map((age) => 499 - age),
    undefined,
  ]);
  const texts = {
    argument: expect.stringMatching(/^"x{4000,4096}…$/),
    stack: expect.stringMatching(/own\n.*read-data/),
  };
  expect(readData(source, { view: "calls", failed: true })).toMatchObject({
    rows: [{ name: "pay", callerName: "acme", error: "told", shortened: true, ...texts }],
  });
});

test("keys that are numbers and lists are shown and taken as JSON", () => {
  const service = defineService({
    name: "typed",
    collections: {
      days: collection<number>().withKey("number"),
      lines: collection<number>()
        .withKey(["string", "number"])
        .withIndexes({ down: (_, [, line]) => -line }),
    },
    initial({ days, lines }) {
      for (const number of [10, 0, -1, 9]) days.set(number, number);
      for (const number of [10, 0, -1, 9]) lines.set([number < 0 ? "b" : "a", number], number);
    },
    commands: {},
  });
  const source = sourceOf(service.create());
  expect(column(source, { path: ["days"] })).toEqual(["-1", "0", "9", "10"]);
  expect(["9", "1"].map((prefix) => column(source, { path: ["days"], prefix }))).toEqual([["9"], []]);
  for (const prefix of ["a", '["a"]'])
    expect(column(source, { path: ["lines"], prefix, reverse: true })).toEqual([
      '["a",10]',
      '["a",9]',
      '["a",0]',
    ]);
  expect(column(source, { path: ["lines", '["b", -1]'] }, "value")).toEqual([-1]);
  expect(column(source, { path: ["lines"], index: "down", prefix: "-9" }, "indexKey")).toEqual([-9]);
  expect(() => column(source, { path: ["lines", "[b,-1]"] })).toThrow("as JSON, such as");
  expect(() => column(source, { path: ["lines", "[1]"] })).toThrow("is [string, number], not [number]");
});

test.for([9, 10])("keys that are lists are found by the beginning of a text (level %i)", (level) => {
  const keys: [string, number][] = [
    ["7 seas", 1],
    ["ab", 1],
    ["acme", 1],
    ["acme", 2],
    ["acorn", 1],
    ["ad", 1],
  ];
  const service = defineService({
    name: "lists",
    collections: {
      lines: collection<number>()
        .withKey(["string", "number"])
        .withIndexes({ same: (_, key) => key }),
    },
    commands: {
      fill({ lines }) {
        for (const [at, key] of keys.entries()) lines.set(key, at);
      },
    },
  });
  const created = service.create();
  created.state.setFeatureLevel?.(level);
  created.apply(service.command("fill"));
  const found = (prefix: string, more?: Partial<DataQuestion>): string =>
    column(sourceOf(created), { path: ["lines"], prefix, ...more }, "value").join("");
  for (const prefix of ["ac", '"ac"', '["ac']) expect(found(prefix)).toBe("234");
  for (const prefix of ["acme", '["acme"', '["acme", ', '["acme"]']) expect(found(prefix)).toBe("23");
  expect(["7", "[", '["acme", 2', '["ac"]', "b"].map((prefix) => found(prefix))).toEqual([
    "0",
    "012345",
    "3",
    "",
    "",
  ]);
  expect(found("ac", { reverse: true })).toBe("432");
  expect(found("ac", { index: "same" })).toBe("234");
});

test("a call that runs late has its own time, and says whose clock that is", () => {
  const calls = new RecentCalls();
  const operation = encodeOperation(OperationKind.Command, encodeJson(["pay"]));
  const add = (own: { time: number | null; timestamp?: number }, at: number | null): void => {
    const occasion = { caller: CALLER, origin: CALLER, isScheduled: false, seq: 1, entry: 0, ...own };
    calls.add(
      { operation, occasion, outcome: { ok: true, result: encodeJson(1) }, error: undefined },
      "",
      at,
    );
  };
  const timestamp = 10_000 * TICKS_PER_MILLI;
  for (const at of [5_000, 10_100, 50_000, null]) add({ time: null, timestamp }, at);
  add({ time: 20_000, timestamp }, 50_000);
  const report = readData(plain({}, { calls }), { view: "calls" });
  const rows = report.view === "calls" ? report.rows.toReversed() : [];
  expect(rows.map((row) => [row.at, lateText(row)?.replace(/\s/g, " ")])).toEqual([
    [5_000, undefined],
    [10_100, undefined],
    [10_000, "by the caller's clock; ran here 40 s later"],
    [10_000, "by the caller's clock; replayed here"],
    [20_000, "the agreed time; ran here 30 s later"],
  ]);
});
