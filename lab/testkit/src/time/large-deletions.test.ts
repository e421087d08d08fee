import { present } from "@destiny/core/kernel/invariant";
import { intervalOfPrefix, NO_BYTES } from "@destiny/core/key-value/bytes";
import { type EtcdRequest, type EtcdStep, encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { decodeEtcdResult, encodeEtcdResult } from "@destiny/core/key-value/etcd/results";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { DELETION_LIMITS } from "@destiny/core/key-value/limits";
import { DELETION_STEP_TAG, DeletionPending } from "@destiny/core/key-value/pending-deletion";
import { encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeRequest, type Step } from "@destiny/core/key-value/requests";
import { decodeChange, decodeResult } from "@destiny/core/key-value/results";
import { proveEntry } from "@destiny/core/replica/checkpoints/proven-entry";
import type { AgreedTime } from "@destiny/core/replica/execution/time/agreed-time";
import { WORK_LIMITS } from "@destiny/core/replica/execution/time/work-limits";
import { encodeEventRequest } from "@destiny/core/replica/state/events/event-questions";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { MalformedOperation } from "@destiny/core/service/interface/service";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import type { Anchor } from "@destiny/core/wire/peers/anchor";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, onTestFinished, test, vi } from "vitest";
import { Simulation } from "../simulation.ts";
import { StoreInMemory } from "../state/store-in-memory.ts";
import { keyOf, request, Stage } from "./stage.ts";

const NOW = 1_800_000_000_000;
/** The keys `k/0000` to `k/1199` take two steps. They are written at the revisions 2 to 13. */
const KEYS = 1_200;
const LAST = "k/1199";
const GRANT = encodeRequest({ type: "grant", ttlMillis: 1_000 });

const prefix = (text: string) => intervalOfPrefix(encodeUtf8(text));
const txn = (...success: EtcdStep[]) =>
  encodeEtcdRequest({ type: "transaction", compare: [], success, failure: [] });
const own = (...success: Step[]) =>
  encodeRequest({ type: "transaction", withRevisions: true, compare: [], success, failure: [] });
const put = (key: string, lease = 0): EtcdStep => ({
  type: "put",
  key: encodeUtf8(key),
  value: NO_BYTES,
  lease,
  withPrevious: false,
});
const del = (text: string, withPrevious = false): EtcdStep => ({
  type: "delete",
  keys: prefix(text),
  withPrevious,
});
const count = (text: string, revision = 0): EtcdStep => ({
  type: "range",
  keys: prefix(text),
  revision,
  take: 0,
  withValues: false,
});

function writesOfKeys(lease = 0): Uint8Array[] {
  const puts = Array.from({ length: KEYS }, (_, i) => put(`k/${String(i).padStart(4, "0")}`, lease));
  return Array.from({ length: KEYS / 100 }, (_, i) => txn(...puts.slice(100 * i, 100 * i + 100)));
}

/** The etcd revision of a transaction, and the count of each step. */
function countsOf(result: Uint8Array): unknown[] {
  const { revision, answer } = decodeEtcdResult(result);
  return [
    revision,
    "results" in answer ? answer.results.map((each) => "count" in each && each.count) : answer.type,
  ];
}

function filledStore(lease = 0): StoreInMemory {
  const store = new StoreInMemory();
  store.holdsSteps = true;
  for (const operation of [GRANT, ...writesOfKeys(lease)]) store.apply(operation);
  return store;
}

function lowerLimits(limits: Partial<Record<keyof typeof DELETION_LIMITS, number>>): void {
  const before = { ...DELETION_LIMITS };
  Object.assign(DELETION_LIMITS, limits);
  onTestFinished(() => void Object.assign(DELETION_LIMITS, before));
}

test("a transaction with large, overlapping deletions among other steps has one revision in both APIs", () => {
  const store = filledStore();
  const before = store.events.length;
  const steps = [put("a"), del("k/0"), count(""), del("k/"), del("k/01"), put("z"), count(""), count("", 13)];
  expect(countsOf(store.apply(txn(...steps)))).toEqual([14, [0, 1_000, 201, 200, 0, 0, 2, KEYS]]);
  const revision = before + KEYS + 2;
  do {
    expect(countsOf(store.query(txn(count(""), count("", 14))))).toEqual([14, [2, 2]]);
    expect(decodeResult(store.query(own({ type: "get", key: "z" })))).toMatchObject({ revision });
  } while (store.step());
  expect(store.events.slice(before).map(({ data }) => decodeChange(data).revision)).toEqual(
    Array(KEYS + 2).fill(revision),
  );
  expect(countsOf(store.apply(txn(put(LAST), count("", 13), count("", 14))))).toEqual([15, [0, KEYS, 2]]);
});

test.each([
  { cause: "a deletion", lease: 0, begin: (store: StoreInMemory) => store.apply(txn(del("k/"))) },
  {
    cause: "a revocation",
    lease: 1,
    begin: (store: StoreInMemory) => store.apply(encodeRequest({ type: "revoke", lease: 1 })),
  },
  { cause: "an expiry", lease: 1, begin: (store: StoreInMemory) => store.advance(1_000) },
])(
  "between the steps of $cause, writes and reads of deleted keys wait, and other reads and renewals run",
  ({ lease, begin }) => {
    const store = filledStore(lease);
    store.apply(encodePut("other", NO_BYTES));
    store.query(encodeGet(LAST));
    begin(store);
    store.step();
    store.apply(GRANT);
    store.apply(encodeRequest({ type: "keepAlive", lease: 2 }));
    expect(store.query(encodeGet("other"))).toEqual(Uint8Array.of(1));
    const ofEtcd: EtcdRequest[] = [
      { type: "locate", keys: prefix(""), revision: 0 },
      { type: "changes", keys: prefix(""), after: 1, withValues: false },
      { type: "feed", keys: prefix(""), after: 1, withValues: false },
      { type: "leaseKeys", lease: 2, from: NO_BYTES },
      { type: "compact", revision: 2 },
      { type: "skip", revision: 2 },
    ];
    const waiting = [
      ...ofEtcd.map(encodeEtcdRequest),
      ...[txn(put("new")), txn(del("other")), encodePut("new", NO_BYTES), own({ type: "get", key: LAST })],
      own({
        type: "range",
        prefix: "k",
        from: "",
        to: null,
        after: null,
        limit: 1,
        reverse: false,
        keysOnly: true,
      }),
      ...(["timeToLive", "revoke"] as const).map((type) => encodeRequest({ type, lease: 2 })),
    ];
    for (const operation of waiting) expect(() => store.apply(operation)).toThrow(DeletionPending);
    expect(() => store.query(encodeGet(LAST))).toThrow(DeletionPending);
    expect(() => store.apply(Uint8Array.of(DELETION_STEP_TAG))).toThrow(MalformedOperation);
    lowerLimits({ smallQueueFromKeys: 100 });
    const putOff = store.apply(txn(put("new")));
    expect(countsOf(putOff)).toEqual([15, "deleting"]);
    // These bytes are part of a reply, on which replicas of two versions must agree.
    expect(putOff).toEqual(encodeEtcdResult({ revision: 15, answer: { type: "indexing" } }));

    expect([store.step(), store.step()]).toEqual([true, false]);
    expect(countsOf(store.query(txn(count("k/"), count("k/", 14))))).toEqual([15, [0, KEYS]]);
    for (const operation of waiting) store.apply(operation);
  },
);

test("steps detach their keys from leases that go on", () => {
  const store = filledStore(1);
  for (const operation of [
    GRANT,
    txn(put("k/0500", 2), put("k/0501"), put("y", 1), put("z", 2)),
    txn(del("k/")),
  ])
    store.apply(operation);
  while (store.step());
  for (const lease of [1, 2])
    expect(decodeResult(store.apply(encodeRequest({ type: "revoke", lease })))).toMatchObject({ deleted: 1 });
  expect(countsOf(store.query(txn(count(""))))).toEqual([17, [0]]);
});

test("a large deletion that is refused changes nothing", () => {
  const store = filledStore();
  const before = store.dump();
  expect(() => store.apply(txn(del("k/"), put(LAST)))).toThrow(/UNSUPPORTED/);
  expect(() => store.apply(txn(del(LAST), del("k/", true)))).toThrow(/LIMIT_EXCEEDED/);
  lowerLimits({ keysMax: KEYS - 1, intervalsMax: 1 });
  expect(() => store.apply(txn(del("k/")))).toThrow(/may delete 1199 keys/);
  expect(() => store.apply(txn(put("a"), del("k/0"), del("k/10")))).toThrow(/in 1 ranges/);
  expect([store.step(), store.dump()]).toEqual([false, before]);
});

let timestamp = 0;

/** The results of an entry's replies. Throws if an operation has failed. */
function resultsOf(replies: (readonly Uint8Array[])[]): Uint8Array[] {
  return replies.flat().map((bytes) => {
    const outcome = decodeOutcome(bytes);
    if (outcome.ok) return outcome.result;
    throw new Error(outcome.text);
  });
}

function send(stage: Stage, client: string, ...bodies: Uint8Array[]): Uint8Array[] {
  const operations = bodies.map((body) => encodeOperation(OperationKind.Command, body));
  return resultsOf(stage.execute(request(client, ++timestamp, operations)));
}

const round = (stage: Stage, clock = NOW) => resultsOf(stage.execute(...stage.readings(clock)));

/** Bob has the lease 1, and Ann has just deleted all keys. By default, a round runs one step. */
function deletingStage(limits: Parameters<typeof lowerLimits>[0] = { smallStateBytes: 0 }): Stage {
  lowerLimits({ roundWork: 1, ...limits });
  const stage = new Stage({}, { service: new KeyValue() });
  send(stage, "bob", GRANT, ...writesOfKeys(1));
  while (stage.state.time.deferred.size > 0) round(stage);
  expect(send(stage, "ann", txn(del("k/"))).map(countsOf)).toEqual([[14, [KEYS]]]);
  return stage;
}

test("one round runs several steps, at fewer than 40 units of work for a key", () => {
  const stage = deletingStage({ smallStateBytes: 0, roundWork: 40_000 });
  round(stage);
  expect(stage.state.unfinished.isPending).toBe(false);
});

test.each([
  { limits: {}, rounds: 1, counted: 1 },
  { limits: { smallRoundWork: 1 }, rounds: 2, counted: 1 },
  { limits: { smallStateBytes: 1_000 }, rounds: 2, counted: 2 },
])("with $limits, $counted of $rounds rounds bring a checkpoint nearer", ({ limits, rounds, counted }) => {
  const stage = deletingStage(limits);
  const { executor, time, unfinished } = stage.state;
  const firstRound = time.round;
  const firstStep = executor.steps;
  while (unfinished.isPending) round(stage);
  expect([time.round - firstRound, executor.steps - firstStep]).toEqual([rounds, counted]);
});

test("steps read only the values that the index lacks, and the history has all values", () => {
  const store = new StoreInMemory();
  const values = Array.from({ length: KEYS }, (_, i) => new Uint8Array(i % 50 === 0 ? 200 : 9).fill(i));
  const puts = values.map((value, i) => ({ ...put(`k/${i}`), value }));
  for (let at = 0; at < KEYS; at += 100) store.apply(txn(...puts.slice(at, at + 100)));
  const list = txn({ type: "range", keys: prefix("k/"), revision: 13, take: 1_000, withValues: true });
  const listed = () => JSON.stringify(decodeEtcdResult(store.query(list))).replace(/"revision":\d+/g, "");
  const before = listed();
  const reads = vi.spyOn(store.tree, "get");
  expect(countsOf(store.apply(txn(del("k/"))))).toEqual([14, [KEYS]]);
  expect(reads.mock.calls.length).toBeLessThan(KEYS / 4);
  expect(listed()).toBe(before);
});

test("steps count as their identity's work, and a renewal behind a waiting write keeps its lease however long they take", () => {
  const { deletionStepMax } = WORK_LIMITS;
  onTestFinished(() => void Object.assign(WORK_LIMITS, { deletionStepMax }));
  Object.assign(WORK_LIMITS, { deletionStepMax: 20_000 });
  const stage = deletingStage();
  expect(send(stage, "bob", txn(put(LAST, 1)), encodeRequest({ type: "keepAlive", lease: 1 }))).toEqual([]);
  expect(round(stage, NOW + 500)).toEqual([]);
  expect(stage.state.workLimiter.allowanceOf(keyOf("ann"))).toBe(
    WORK_LIMITS.identityMax - WORK_LIMITS.deletionStepMax,
  );
  const [written = NO_BYTES, renewed = NO_BYTES] = round(stage, NOW + 3_000);
  expect([countsOf(written), decodeResult(renewed).type]).toEqual([[15, [0]], "lease"]);
  round(stage, NOW + 4_000);
  expect(send(stage, "bob", txn(count(""))).map(countsOf)).toEqual([[16, [0]]]);
});

test("steps go on while the clocks disagree, and until the last one no key is proven and no watch begins", () => {
  const stage = deletingStage();
  const newest = encodeEventRequest({ filter: { key: NO_BYTES, isPrefix: true }, after: null });
  const answers = () => [
    stage.state.sources[0]?.resolve(newest) !== null,
    proveEntry(encodeUtf8(LAST), { part: NO_BYTES } as Anchor, stage.checkpoint().snapshot, {
      ...stage.state,
      hash: digestOf,
    }) !== null,
  ];
  for (const _ of [1, 2]) {
    expect(answers()).toEqual([false, false]);
    stage.execute(stage.reading("host 0", NOW), stage.reading("host 1", NOW + 60_000));
  }
  expect(answers()).toEqual([true, true]);
});

test.each([
  { event: "a restart", epoch: undefined },
  { event: "a change of epoch", epoch: { number: 1, slotsBefore: 99 } },
  { event: "a restore", epoch: { number: 1, slotsBefore: 99, restoredAt: NOW } },
])("a deletion and a waiting write continue after $event between two steps", ({ epoch }) => {
  const steady = deletingStage();
  send(steady, "bob", txn(put(LAST), count("")), own());
  round(steady);
  const next = new Stage({}, { service: new KeyValue(), after: steady, ...(epoch && { epoch }) });
  const [written = NO_BYTES, read = NO_BYTES] = round(next);
  const { restoreMark, count: events } = next.state.events;
  expect(countsOf(written)).toEqual([restoreMark === 0 ? 15 : restoreMark + 2, [0, 1]]);
  expect(decodeResult(read)).toMatchObject({ revision: events });
  if (epoch !== undefined) return;
  round(steady);
  expect(next.checkpoint().root).toBe(steady.checkpoint().root);
});

test("a replica that fetches the state in the middle of a deletion runs the remaining steps", () => {
  lowerLimits({ roundWork: 1, smallRoundWork: 1, stepBytes: 1 });
  const cluster = new Simulation({
    protocol: present(loadedProtocol("destiny"), "a protocol"),
    n: 3,
    seed: 1,
    retryMicros: 1_000_000,
    service: () => new KeyValue(),
    parameters: { checkpointPeriod: 4, orderWindow: 8, disseminationWindow: 16 },
  });
  const { engine } = cluster.world;
  const until = (isDone: () => boolean) => engine.run(engine.now + 60_000_000, isDone);
  const timeOf = (self: number) => cluster.replica(self).time as AgreedTime;
  const client = cluster.addClient(0);
  const call = (...steps: EtcdStep[]) => {
    const submission = client.submit([encodeOperation(OperationKind.Command, txn(...steps))]);
    until(() => submission.results !== null);
    return resultsOf([submission.results ?? []]).flatMap(countsOf);
  };
  cluster.crash(2);
  call(...Array.from({ length: 100 }, (_, i) => ({ ...put(`k/${i}`), value: Uint8Array.of(i) })));
  expect(call(del("k/"))).toEqual([3, [100]]);
  until(() => timeOf(0).round > 30);
  cluster.restart(2);
  until(() => cluster.replica(2).status().transfers > 0);
  // Each of the 100 steps takes a round.
  expect([cluster.replica(2).status().transfers, timeOf(2).round < 100]).toEqual([1, true]);
  // From here on, a reply needs the share of replica 2.
  cluster.crash(1);
  expect(call(put("new"), count("k/"), count("k/", 2))).toEqual([4, [0, 0, 100]]);
});
