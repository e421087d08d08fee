// The samples have all entries of stores that Destiny 0.9.0 has written at the feature levels 3 and 4.
import { putSample } from "@destiny/testkit/state/samples";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test } from "vitest";
import type { Invocation } from "../service/interface/invocation.ts";
import { Reader } from "../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../wire/utf8.ts";
import { intervalOfPrefix, NO_BYTES } from "./bytes.ts";
import { type EtcdRequest, type EtcdStep, encodeEtcdRequest, type WithValues } from "./etcd/requests.ts";
import { decodeEtcdResult, type EtcdAnswer, type KeysResult } from "./etcd/results.ts";
import { encodeRequest } from "./requests.ts";

const ALL = intervalOfPrefix(NO_BYTES);

/**
 * In `keys`, "plain" was put before the store kept revisions, and "counted" before it kept a revision log. The
 * revisions 4 to 8 have put "a", put "a" and "long", put "gone", deleted "gone", and put "leased" with lease 1.
 * In `ended-lease`, the revision 19 has ended a lease with 17 large values.
 */
function open(sample: "keys" | "ended-lease"): StoreInMemory {
  const store = new StoreInMemory();
  putSample(store.tree, new URL(`samples/${sample}.json`, import.meta.url));
  return store;
}

function ask(store: StoreInMemory, request: EtcdRequest): EtcdAnswer {
  return decodeEtcdResult(store.apply(encodeEtcdRequest(request)).slice()).answer;
}

function run(store: StoreInMemory, step: EtcdStep): void {
  ask(store, { type: "transaction", compare: [], success: [step], failure: [] });
}

function put(store: StoreInMemory, key: string, value: string): void {
  run(store, { type: "put", key: encodeUtf8(key), value: encodeUtf8(value), lease: 0, withPrevious: false });
}

function entriesAt(store: StoreInMemory, revision: number, withValues: WithValues = true) {
  const answer = ask(store, { type: "page", keys: ALL, revision, take: 99, withValues });
  if (answer.type !== "transaction") throw new Error(JSON.stringify(answer));
  return (answer.results[0] as KeysResult).entries;
}

function shortValuesAt(store: StoreInMemory, revision: number): string {
  return entriesAt(store, revision)
    .filter(({ value }) => value.length === 1)
    .map(({ key, value }) => `${decodeUtf8(key)}=${decodeUtf8(value)}`)
    .join(" ");
}

test("keys without stored revisions have those from before the revision log, and keep their creation when put again", () => {
  const store = open("keys");
  const revisionsOf = (name: string) =>
    entriesAt(store, 0).find(({ key }) => decodeUtf8(key) === name)?.revisions;
  expect(revisionsOf("plain")).toEqual({ createRevision: 1, modRevision: 1, version: 1, lease: 0 });
  expect(revisionsOf("counted")).toEqual({ createRevision: 2, modRevision: 2, version: 1, lease: 0 });
  put(store, "plain", "q");
  expect(revisionsOf("plain")).toEqual({ createRevision: 1, modRevision: 9, version: 2, lease: 0 });
});

test("an entry of the index without a size gives the size of its value", () => {
  const sizes = entriesAt(open("keys"), 0, "sizes").map(({ value }) => new Reader(value).u32());
  expect(sizes).toEqual([1, 1, 1, 129, 1]);
});

test("unindexed changes are undone for old revisions, also behind indexed ones", () => {
  const store = open("keys");
  const past = () => [3, 4, 6, 7].map((revision) => shortValuesAt(store, revision));
  const expected = [
    "counted=c plain=p",
    "a=1 counted=c plain=p",
    "a=2 counted=c gone=g plain=p",
    "a=2 counted=c plain=p",
  ];
  expect(past()).toEqual(expected);
  for (let count = 0; count < 20; count += 1) put(store, "a", "3");
  run(store, { type: "delete", keys: ALL, withPrevious: false });
  expect(past()).toEqual(expected);
});

test("a feed gives the new values of unindexed changes, and continues with indexed ones", () => {
  const store = open("keys");
  put(store, "a", "3");
  const answer = ask(store, { type: "feed", keys: ALL, after: 2, withValues: true });
  const changes = answer.type === "feed" ? answer.changes : [];
  expect(changes.map(({ revision, key, stored }) => [revision, decodeUtf8(key), stored?.value[0]])).toEqual([
    [4, "a", 0x31],
    [5, "a", 0x32],
    [5, "long", 7],
    [6, "gone", 0x67],
    [7, "gone", undefined],
    [8, "leased", 0x6c],
    [9, "a", 0x33],
  ]);
});

test("a compaction frees unindexed changes", () => {
  const store = open("keys");
  put(store, "a", "3");
  ask(store, { type: "compact", revision: 9 });
  store.eraseCompacted();
  expect(ask(store, { type: "changes", keys: ALL, after: 2, withValues: true })).toMatchObject({
    failure: "compacted",
  });
  expect(shortValuesAt(store, 0)).toBe("a=3 counted=c leased=l plain=p");
});

test("changes that were stored without their values are listed so", () => {
  const answer = ask(open("ended-lease"), { type: "changes", keys: ALL, after: 18, withValues: true });
  expect(answer).toMatchObject({ changes: Array(17).fill({ revision: 19, lacksValue: true }) });
});

test("a lease without the number of its check can be revoked", () => {
  const store = open("keys");
  const answer = ask(store, { type: "lease", request: { type: "revoke", lease: 1 } });
  expect(answer).toMatchObject({ result: { deleted: 1 } });
});

test("a stored early check schedules the end of its lease, and a revocation cancels that", () => {
  const store = open("keys");
  const scheduled: number[] = [];
  const cancelled = new Set<number>();
  const invocation = {
    caller: "\0".repeat(32),
    now: () => 1_700_000_010_000,
    emit: () => undefined,
    schedule: (at: number) => scheduled.push(at) + 40,
    cancel: (number: number) => cancelled.add(number).size > 0,
  };
  const apply = (type: "expire" | "revoke") =>
    store.service.apply(encodeRequest({ type, lease: 1 }), {
      ...invocation,
      isScheduled: type === "expire",
    } as unknown as Invocation);
  apply("expire");
  apply("revoke");
  expect([scheduled, [...cancelled]]).toEqual([[1_700_000_060_000], [41]]);
});
