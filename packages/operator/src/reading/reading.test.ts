import { encodeDelete, encodePut } from "@destiny/core/key-value/key-value";
import { encodeRequest } from "@destiny/core/key-value/requests";
import { defineService } from "@destiny/core/service/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { encodeUserOperation } from "@destiny/core/wire/clients/user-operations";
import { outcomeOfUserRefusal } from "@destiny/core/wire/clients/user-refusal";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test } from "vitest";
import type { ReplayedCall, ReplayedEpoch } from "../history/replay-observer.ts";
import { type CallFilter, CallList } from "./call-list.ts";
import { HeldCalls } from "./held-calls.ts";
import type { ListedCall } from "./listed-call.ts";
import { entriesAt, stateOf } from "./state-entries.ts";

const OCCASION = { caller: "a".repeat(32), origin: null, isScheduled: false, seq: 0, entry: 0, time: null };
const admission = { type: "anyone", names: { ["61".repeat(32)]: "Acme", ["62".repeat(32)]: "Idle" } };
const genesis = { admission, parameters: { featureLevel: 7 } } as unknown as Genesis;
const counters = defineService({
  name: "counters",
  initial: () => ({ counts: { a: 0, b: 0 } }),
  commands: { add: ({ counts }, name: "a" | "b") => ++counts[name], rest: () => null },
});
const ADD = counters.command("add", "a");

function epochOf(service: Service): ReplayedEpoch {
  return { number: 0, genesis, after: 0, service, view: () => service.state.view?.() };
}

/** Stands in for a replay: each call has the next slot. */
function replayOf(filter: CallFilter, service: Service = counters.create()) {
  const shown: ListedCall[] = [];
  const list = new CallList(filter, async (call) => void shown.push(call));
  list.onEpoch(epochOf(service));
  let slot = 0;
  const run = (body: Uint8Array, more: Partial<ReplayedCall> = {}): void =>
    list.onCall({
      epoch: 0,
      slot: ++slot,
      time: 0,
      isTimeExact: false,
      written: [],
      events: [],
      error: undefined,
      operation: encodeOperation(OperationKind.Command, body),
      occasion: OCCASION,
      outcome: { ok: true, result: service.apply(body) },
      ...more,
    });
  const checkpoint = (): void => list.onCheckpoint({ epoch: 0, slot, rootId: 0, opensEpoch: false });
  const end = () => list.showThrough(slot).then(() => shown);
  return { list, shown, run, checkpoint, end };
}

test("a call is not shown before a checkpoint or the audit's end has verified it", async () => {
  const { list, shown, run, checkpoint } = replayOf({});
  run(ADD);
  checkpoint();
  run(ADD, { occasion: { ...OCCASION, isScheduled: true } });
  run(ADD);
  await list.onPage();
  expect(shown).toMatchObject([{ slot: 1, organisation: "Acme", command: "add", argument: "a", result: 1 }]);
  await list.showThrough(2);
  expect(shown.map(({ kind }) => kind)).toEqual(["command", "scheduled"]);
});

test("a period has the calls without a time that may have run in it, and gives them no time", async () => {
  const { list, run, checkpoint, end } = replayOf({ since: 25_000, before: 40_000 });
  for (const time of [10_000, 20_000, 24_500, 25_000, 40_000]) {
    run(ADD, { time, isTimeExact: true });
    run(ADD, { time });
    checkpoint();
    await list.onPage();
  }
  expect((await end()).map(({ time, after }) => time?.slice(17) ?? `after ${after?.slice(17)}`)).toEqual([
    "after 20.000Z",
    "after 24.500Z",
    "25.000Z",
    "after 25.000Z",
  ]);
});

test("an entry of a plain state or of the store has only the calls that changed it", async () => {
  const plain = replayOf({ entry: ["counts", "b"] });
  for (const name of ["a", "b", "a"] as const) plain.run(counters.command("add", name));
  expect(await plain.end()).toMatchObject([{ slot: 2, value: 1 }]);
  const store = replayOf({ entry: ["b"] }, new StoreInMemory().service);
  for (const key of ["a", "b", "b"]) store.run(encodePut(key, Buffer.from("x")));
  store.run(encodeDelete("b"));
  expect((await store.end()).map(({ command, value }) => `${command} ${value}`)).toEqual([
    "put x",
    "delete undefined",
  ]);
});

test("a name is unknown only if neither a call nor an epoch has it", () => {
  const { list, run } = replayOf({
    command: ["rest", "ad"],
    organisation: ["Idle", "acme"],
    caller: ["62626262", "61"],
    user: ["ada", "bob"],
    entry: ["counts", "c"],
  });
  run(ADD, { occasion: { ...OCCASION, user: { organisation: "Acme", user: "ada", roles: [] } } });
  expect(list.summary.unknown.map(({ message }) => /no ([^:]*)/.exec(message)?.[1])).toEqual([
    'caller "61"',
    'organisation "acme"',
    'user "bob"',
    'command "ad"',
    'entry "counts" "c"',
  ]);
});

test("a refused operation does not count as one of the organisation that it names", async () => {
  const { run, end } = replayOf({ organisation: ["Idle"] });
  const operation = encodeUserOperation({ type: "revoke", organisation: "Idle", user: "ada" });
  run(ADD, { operation, outcome: outcomeOfUserRefusal("other-issuer") });
  run(ADD, { operation });
  expect(await end()).toMatchObject([{ slot: 2, command: "users.revoke", argument: { user: "ada" } }]);
});

test("held calls keep their order through the file", () => {
  const held = new HeldCalls(50);
  const taken = [] as number[];
  for (let slot = 0; slot <= 100; slot += 1) {
    held.add({ slot, command: "ü" } as ListedCall);
    if (slot % 20 === 0) for (const call of held.takeThrough(slot - (slot % 40) / 2)) taken.push(call.slot);
  }
  expect(taken).toEqual([...new Array(91).keys()]);
  held.clear();
  expect([...held.takeThrough(100)]).toEqual([]);
});

test("all rows of the store are listed, with and without its index", () => {
  const store = new StoreInMemory();
  const rows = Array.from({ length: 1_100 }, (_, at) => ({ key: `k${1_000 + at}`, value: { hex: "ff" } }));
  for (const { key } of rows) store.apply(encodePut(key, Uint8Array.of(255)));
  expect([...entriesAt(stateOf(epochOf(store.service)), [])]).toEqual(rows);
  const success = [{ type: "deleteRange", prefix: "k1000", from: "", to: null, limit: 0 } as const];
  for (let step = 0; step < 10; step += 1)
    store.apply(
      encodeRequest({ type: "transaction", withRevisions: true, compare: [], success, failure: [] }),
    );
  expect([...entriesAt(stateOf(epochOf(store.service)), [])]).toEqual(rows.slice(1));
});

test("the rows of a plain state are whole", () => {
  const value = "x".repeat(100_000);
  const service = defineService({ name: "plain", initial: () => ({ list: [value] }), commands: {} }).create();
  expect([...entriesAt(stateOf(epochOf(service)), ["list"])]).toEqual([{ key: 0, value }]);
  expect(() => [...entriesAt(stateOf(epochOf(service)), ["lists"])]).toThrow("has nothing at");
});
