import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test, vi } from "vitest";
import { present } from "../kernel/invariant.ts";
import { decodeUtf8, encodeUtf8 } from "../wire/utf8.ts";
import { ALL_KEYS, intervalOfPrefix } from "./bytes.ts";
import { type EtcdRange, type EtcdStep, encodeEtcdRequest } from "./etcd/requests.ts";
import { decodeEtcdResult, type KeysResult } from "./etcd/results.ts";
import { encodeDelete, encodePut } from "./plain-operations.ts";
import { encodeRequest, type RangeStep, type Step } from "./requests.ts";
import { decodeResult } from "./results.ts";

const nameOf = (number: number): string => String(number).padStart(5, "0");
const own = (...success: Step[]): Uint8Array =>
  encodeRequest({ type: "transaction", withRevisions: true, compare: [], success, failure: [] });
const etcd = (...success: EtcdStep[]): Uint8Array =>
  encodeEtcdRequest({ type: "transaction", compare: [], success, failure: [] });
const ALL = { prefix: "", from: "", to: null };
const PAGE: RangeStep = { type: "range", ...ALL, after: null, limit: 1_000, reverse: false, keysOnly: true };
const RANGE: EtcdRange = { type: "range", keys: ALL_KEYS, revision: 0, take: 99_999, withValues: false };

function fill(store: StoreInMemory, count: number, valueBytes: number): StoreInMemory {
  for (let number = 0; number < count; number += 1)
    store.apply(encodePut(nameOf(number), new Uint8Array(valueBytes)));
  return store;
}

function withRevisions(store = new StoreInMemory()): StoreInMemory {
  store.apply(etcd());
  return store;
}

function pageOf(store: StoreInMemory, step: Partial<RangeStep>): { keys: string[]; more: boolean } {
  const result = decodeResult(store.apply(own({ ...PAGE, ...step })));
  const [page] = result.type === "transaction" ? result.results : [];
  if (page?.type !== "range") throw new Error(result.type);
  return { keys: page.entries.map(({ key }) => decodeUtf8(key)), more: page.more };
}

function lastOf(store: StoreInMemory, ...steps: EtcdStep[]): KeysResult {
  const { answer } = decodeEtcdResult(store.apply(etcd(...steps)));
  if (answer.type !== "transaction") throw new Error(answer.type);
  return answer.results.at(-1) as KeysResult;
}

function workOf(store: StoreInMemory, operation: Uint8Array): number {
  const before = store.work.units;
  store.apply(operation);
  return store.work.units - before;
}

test("the first range of a large store is answered at once, and stores nothing but the header", () => {
  const store = fill(new StoreInMemory(), 5_000, 1);
  expect(pageOf(store, { limit: 2, reverse: true })).toEqual({ keys: ["04999", "04998"], more: true });
  expect(store.dump().length).toBe(5_001);
});

test("a count visits no key, and sees the transaction's own writes", () => {
  const store = withRevisions(fill(new StoreInMemory(), 12_000, 1));
  expect(workOf(store, etcd({ ...RANGE, take: 1 }))).toBeLessThan(20);
  const put = (name: string): EtcdStep => {
    const key = encodeUtf8(name);
    return { type: "put", key, value: key, lease: 0, withPrevious: false };
  };
  const deletion = {
    type: "delete",
    keys: intervalOfPrefix(encodeUtf8("0000")),
    withPrevious: false,
  } as const;
  const counted = lastOf(store, deletion, put("00001"), put("00020"), put("new"), { ...RANGE, take: 0 });
  expect(counted).toMatchObject({ count: 11_992, next: null });
});

test("a range is refused if its bound lies above the reserved byte, among the store's own entries", () => {
  const keys = { ...ALL_KEYS, end: Uint8Array.of(0xff, 0xff) };
  expect(() => lastOf(withRevisions(), { ...RANGE, keys })).toThrow(/ACCESS_DENIED/);
});

test("a put searches its value and its revisions once each, and also the header", () => {
  const store = new StoreInMemory();
  store.apply(own());
  fill(store, 3, 200);
  const find = vi.spyOn(present(store.service.state.entries?.sorted?.(), "a sorted tree"), "find");
  const put = vi.spyOn(store.tree, "put");
  store.apply(own({ type: "put", key: "00001", value: new Uint8Array(200).fill(1), lease: 0 }));
  expect([find.mock.calls.length, put.mock.calls.length]).toEqual([3, 0]);
});

test("a list of keys reads no long value that has revisions", () => {
  const store = fill(withRevisions(), 50, 200_000);
  expect(workOf(store, own(PAGE))).toBeLessThan(100);
  expect(pageOf(store, {}).keys.length).toBe(50);
});

test("long values without revisions are listed and deleted in portions of 4 MiB, and no key is missed", () => {
  const store = withRevisions(fill(new StoreInMemory(), 50, 200_000));
  const names = Array.from({ length: 50 }, (_, number) => nameOf(number));
  expect(pageOf(store, {})).toEqual({ keys: names.slice(0, 21), more: true });
  expect(pageOf(store, { after: "00028" })).toEqual({ keys: names.slice(29), more: false });
  expect(lastOf(store, RANGE).entries.map(({ key }) => decodeUtf8(key))).toEqual(names);

  const deleted = decodeResult(store.apply(own({ type: "deleteRange", ...ALL, limit: 30 })));
  expect(deleted).toMatchObject({ results: [{ deleted: 30, more: true }] });
  fill(store, 30, 200_000);
  expect(lastOf(store, { type: "delete", keys: ALL_KEYS, withPrevious: false }).count).toBe(50);
  expect(store.service.state.size).toBe(0);
});

test.each([1, 100, 2_000].flatMap((keys) => [0, 100, 500].map((bytes) => [keys, bytes])))(
  "no call counts more work than at level 9, with %i keys of %i bytes",
  (keys, bytes) => {
    const value = new Uint8Array(bytes);
    const puts = Array.from({ length: 100 }, (_, number) => ({ key: nameOf(number), value, lease: 1 }));
    const operations = [
      own({ type: "get", key: "00000" }),
      own(PAGE),
      own({ ...PAGE, keysOnly: false }),
      own({ ...PAGE, keysOnly: false, limit: 1, reverse: true }),
      etcd({ ...RANGE, withValues: true }),
      etcd({ ...RANGE, withValues: true, take: 1 }),
      etcd({ ...RANGE, withValues: true, revision: 2 }),
      encodePut("00000", value),
      encodeRequest({ type: "grant", ttlMillis: 1_000 }),
      own(...puts.map((put): Step => ({ type: "put", ...put })), PAGE),
      encodeRequest({ type: "timeToLive", lease: 1 }),
      encodeDelete("00000"),
      own({ type: "deleteRange", ...ALL, limit: 50 }),
      encodeRequest({ type: "revoke", lease: 1 }),
      etcd({ type: "delete", keys: ALL_KEYS, withPrevious: false }),
    ];
    const before = fill(withRevisions(new StoreInMemory("level 9")), keys, bytes);
    const now = fill(withRevisions(), keys, bytes);
    const counts = operations.map((each, index) => ({
      index,
      before: workOf(before, each),
      now: workOf(now, each),
    }));
    expect(counts.filter((each) => each.now > each.before)).toEqual([]);
  },
);
