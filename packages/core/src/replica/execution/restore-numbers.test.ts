import { digest, hash } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { FaultModel } from "../../kernel/fault-model.ts";
import { present } from "../../kernel/invariant.ts";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { KeyValue } from "../../key-value/key-value.ts";
import { encodePut } from "../../key-value/plain-operations.ts";
import { encodeRequest, type StoreRequest, type TransactionRequest } from "../../key-value/requests.ts";
import { decodeResult } from "../../key-value/results.ts";
import { defaultParameters } from "../../parameters.ts";
import { HotNodes } from "../../state-tree/hot-nodes.ts";
import { MemoryNodes } from "../../state-tree/node-store.ts";
import { DecodeError } from "../../wire/reader.ts";
import { decodeUtf8 } from "../../wire/utf8.ts";
import { TreeForm } from "../checkpoints/forms/tree-form.ts";
import {
  ALL_EVENTS,
  decodeEventPage,
  decodeEventQuestion,
  encodeEventQuestion,
  encodeEventRequest,
} from "../state/events/event-questions.ts";
import { createExecutionState, type ExecutionState } from "./execution-state.ts";
import { RunningInvocation } from "./invocation/running-invocation.ts";
import { numberAtRestore, RESTORE_TIME } from "./restore-numbers.ts";

const NOW = 1_800_000_000_000;
const NONE = new Uint8Array(0);
const nodes = new HotNodes(hash, new MemoryNodes());

/**
 * The replicated state of a key-value store. With `restoredAt` the cluster begins with the saved state,
 * otherwise it restarts from it.
 */
class Cluster {
  readonly state: ExecutionState;
  now = NOW;
  readonly #store = new KeyValue();
  readonly #form: TreeForm;

  constructor(saved?: readonly Uint8Array[], restoredAt?: number, featureLevel = NEWEST_FEATURE_LEVEL) {
    this.state = createExecutionState({
      self: 0,
      hash,
      service: this.#store,
      replies: "proven",
      faults: FaultModel.hybrid(3),
      parameters: defaultParameters(3, { eventsKept: 8, featureLevel }),
      clientPolicy: { type: "anyone", clientsMax: 10 },
      hostKeys: [digest("1"), digest("2"), digest("3")],
      epoch: { number: 0, slotsBefore: 9, administrators: { keys: [], threshold: 1 }, restoredAt },
      isPartitioned: () => false,
      push: () => undefined,
    });
    this.#form = new TreeForm(nodes, this.state);
    if (saved === undefined) return;
    if (restoredAt === undefined) this.#form.restore(saved);
    else this.state.enterEpoch(() => this.#form.restore(saved));
  }

  save(): Uint8Array[] {
    const taken = present(this.#form.take(NONE).advance(Number.POSITIVE_INFINITY), "a checkpoint");
    return taken.saved.pages.map(({ bytes }) => bytes);
  }

  apply(operation: Uint8Array, isScheduled = false): Uint8Array {
    const { events } = this.state;
    const invocation = new RunningInvocation({ hash, events, schedule: this.state.time.commands });
    invocation.begin(
      { caller: digest("7"), origin: digest("8"), isScheduled, seq: 1, entry: 0, time: this.now },
      0,
    );
    invocation.beginCommand();
    const result = this.#store.apply(operation, invocation);
    invocation.endCommand(true);
    return result;
  }

  run(request: StoreRequest) {
    return decodeResult(this.apply(encodeRequest(request), request.type === "expire"));
  }

  transact(fields: Partial<TransactionRequest>) {
    const empty = { withRevisions: true, compare: [], success: [], failure: [] };
    const result = this.run({ type: "transaction", ...empty, ...fields });
    return present(result.type === "transaction" ? result : null, "a transaction's result");
  }

  /** Returns the revision of the write, which is also a cursor and a lock's token. */
  put(key: string, lease = 0): number {
    return this.transact({ success: [{ type: "put", key, value: NONE, lease }] }).revision;
  }

  grant(): number {
    const result = this.run({ type: "grant", ttlMillis: 5_000 });
    return result.type === "lease" ? result.lease : 0;
  }

  /** The keys of the next page of events, or the number after which a reader without a cursor begins. */
  watch(after: number): string[] | { readonly expired: number } {
    const source = present(this.state.sources[0], "the source of events");
    const question = present(source.resolve(encodeEventRequest({ filter: ALL_EVENTS, after })), "news");
    const { type, last } = decodeEventQuestion(question);
    if (type === "expired") return { expired: last };
    return decodeEventPage(source.answer(question) as Uint8Array).map(({ key }) => decodeUtf8(key));
  }
}

test("each restore of one export refuses all earlier cursors, and gives higher tokens and lease ids", () => {
  let lost = new Cluster();
  const cursors = [0, lost.put("exported")];
  const exported = lost.save();
  for (const restoredAt of [NOW, NOW + 1_000]) {
    const lease = lost.grant();
    cursors.push(lost.put("lost 1"), lost.put("lost 2"));
    const restored = new Cluster(exported, restoredAt);
    const { revision } = restored.transact({});
    expect(restored.put("new")).toBeGreaterThan(Math.max(...cursors));
    expect(restored.grant()).toBeGreaterThan(lease);
    expect(() => restored.run({ type: "keepAlive", lease })).toThrow("LEASE_NOT_FOUND");
    for (const cursor of cursors) expect(restored.watch(cursor)).toHaveProperty("expired");
    expect(restored.watch(revision)).toEqual(["new"]);
    lost = restored;
  }
});

test("the exported events stay readable through restores and restarts, and are deleted in their turn", () => {
  const first = new Cluster();
  first.put("a");
  const second = new Cluster(first.save(), NOW);
  second.put("b");
  // The clock of the second restore is behind that of the first.
  const third = new Cluster(new Cluster(second.save(), NOW - 60_000).save());
  expect(third.put("c")).toBeGreaterThan(second.put("lost"));
  const { expired } = third.watch(0) as { expired: number };
  expect(third.watch(expired)).toEqual(["", "a", "b", "c"]);
  const revisions = Array.from({ length: 20 }, (_, i) => third.put(`key ${i}`));
  expect(third.watch(expired)).toHaveProperty("expired");
  expect(third.watch(revisions[18] as number)).toEqual(["key 19"]);
});

test("replicas confirm only the true number before the first event, and the older level knows no such question", () => {
  const first = new Cluster();
  first.put("a");
  const restored = new Cluster(first.save(), NOW);
  const request = encodeEventRequest({ filter: ALL_EVENTS, after: "origin" });
  const [source] = restored.state.sources;
  const question = present(source?.resolve(request), "a question");
  const { last } = decodeEventQuestion(question);
  expect([source?.answer(question), restored.watch(last)]).toEqual([NONE, ["", "a"]]);
  for (const other of [last - 1, last + 1])
    expect(source?.answer(encodeEventQuestion({ type: "origin", last: other }))).toBe("unknown");
  const [older] = new Cluster(undefined, undefined, OLDEST_FEATURE_LEVEL).state.sources;
  expect(() => older?.allows(digest("7"), request)).toThrow(DecodeError);
  expect(() => older?.answer(question)).toThrow(DecodeError);
});

test("an export from before the store kept revisions gives no revision again, not even that of older keys", () => {
  const lost = new Cluster();
  lost.apply(encodePut("key", Uint8Array.of(1)));
  const exported = lost.save();
  lost.apply(encodePut("key", Uint8Array.of(2)));
  const compare = [{ key: "key", target: "modRevision", operator: "=", operand: 1 }] as const;
  expect(lost.transact({ compare }).succeeded).toBe(true);

  const restored = new Cluster(exported, NOW);
  const { succeeded, revision } = restored.transact({ compare });
  expect(succeeded).toBe(false);
  expect(restored.put("other")).toBeGreaterThan(lost.put("other"));
  expect(restored.watch(revision)).toEqual(["other"]);
  const again = new Cluster(restored.save(), NOW + 1_000);
  expect(again.transact({ compare: [{ ...compare[0], operand: revision }] }).succeeded).toBe(true);
});

test("a lease in the export cannot be used, and its keys stay until it runs out", () => {
  const lost = new Cluster();
  const lease = lost.grant();
  lost.put("lock", lease);
  const restored = new Cluster(lost.save(), NOW);
  for (const type of ["keepAlive", "revoke", "timeToLive"] as const)
    expect(() => restored.run({ type, lease })).toThrow("from before the cluster was restored");
  expect(() => restored.put("other", lease)).toThrow("LEASE_NOT_FOUND");
  restored.now += 5_000;
  expect(restored.run({ type: "expire", lease })).toMatchObject({ type: "revoked", deleted: 1 });
});

test("a scheduled command keeps its number, from which its id follows, and a new one gets no earlier number", () => {
  const numbersOf = (cluster: Cluster): number[] => {
    cluster.grant();
    return [1, 2].map(() => cluster.state.time.commands.pending?.take().number ?? Number.NaN);
  };
  const lost = new Cluster();
  lost.grant();
  const restored = new Cluster(new Cluster(lost.save(), NOW).save());
  const before = numbersOf(lost);
  const after = numbersOf(restored);
  expect(after[0]).toBe(before[0]);
  expect(after[1]).toBeGreaterThan(before[1] as number);
});

test("the latest restore leaves half of the 48-bit numbers unused", () => {
  expect(numberAtRestore(RESTORE_TIME.max, 0)).toBeLessThan(2 ** 47);
});
