import { hash } from "node:crypto";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test } from "vitest";
import { Random } from "../../kernel/random.ts";
import { MalformedOperation } from "../../service/interface/service.ts";
import { VALUE_BYTES_MAX } from "../../service/storage/entries.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import { type Interval, intervalOfPrefix } from "../bytes.ts";
import { describeOperation, describeResult } from "../describe.ts";
import { ETCD_LIMITS, LARGE_VALUE_BYTES_MAX } from "../limits.ts";
import { encodePut } from "../plain-operations.ts";
import { encodeRequest } from "../requests.ts";
import { type EtcdRequest, type EtcdStep, type EtcdTransaction, encodeEtcdRequest } from "./requests.ts";
import { decodeEtcdResult, type EtcdResult } from "./results.ts";

const ANN = "a".repeat(32);
const BOB = "b".repeat(32);
const VALUE = encodeUtf8("value");
const LARGE = new Uint8Array(250_000);
const prefix = (text: string): Interval => intervalOfPrefix(encodeUtf8(text));
const steps = (...success: EtcdStep[]): EtcdTransaction => ({
  type: "transaction",
  compare: [],
  success,
  failure: [],
});
const put = (key: string, value: Uint8Array | null = VALUE, lease: number | null = 0): EtcdStep => ({
  type: "put",
  key: encodeUtf8(key),
  value,
  lease,
  withPrevious: false,
});
const range = (text: string, revision = 0, take = 9): EtcdStep => ({
  type: "range",
  keys: prefix(text),
  revision,
  take,
  withValues: true,
});
const changes = (after: number): EtcdRequest => ({
  type: "changes",
  keys: prefix(""),
  after,
  withValues: true,
});
const GRANT: EtcdRequest = { type: "lease", request: { type: "grant", ttlMillis: 1000 } };
/** The id that the first grant assigns. */
const LEASE = 10;

function ask(store: StoreInMemory, request: EtcdRequest, caller?: string): EtcdResult {
  return decodeEtcdResult(store.apply(encodeEtcdRequest(request), caller));
}

test("if keys have changed before the first request, the revision log begins at an unused revision", () => {
  const store = new StoreInMemory();
  store.apply(encodeRequest({ type: "grant", ttlMillis: 1000 }));
  store.apply(encodePut("a", VALUE));
  expect(decodeEtcdResult(store.query(encodeEtcdRequest(steps()))).answer).toEqual({ type: "indexing" });
  const entries = [{ revisions: { createRevision: 2, modRevision: 2 } }];
  expect(ask(store, steps(range("a", 3)))).toMatchObject({ revision: 3, answer: { results: [{ entries }] } });
  expect(ask(store, steps(range("a", 2))).answer).toEqual({
    type: "failed",
    failure: "compacted",
    compacted: 3,
  });
});

test("after a restore, revisions continue above the mark, and older revisions and leases are gone", () => {
  const store = new StoreInMemory();
  ask(store, GRANT);
  ask(store, steps(put("a"), put("b")));
  store.restoreMark = 5000;
  expect(ask(store, steps(range("", 2)))).toMatchObject({ revision: 5001, answer: { failure: "compacted" } });
  expect(ask(store, { type: "leases" }).answer).toEqual({ type: "leases", leases: [] });
  expect(ask(store, steps(put("a"))).revision).toBe(5002);
  expect(ask(store, changes(5000)).answer).toMatchObject({ changes: [{ number: 5001, revision: 5002 }] });
});

test("a skip needs the right to all keys, and neither a lower skip nor a restore takes the revision back", () => {
  const store = new StoreInMemory();
  const skip = (revision: number): number => ask(store, { type: "skip", revision }, ANN).revision;
  expect(() => skip(2 ** 46 + 1)).toThrow(MalformedOperation);
  expect([skip(90_000), skip(7), ask(store, steps(put("a"))).revision]).toEqual([90_001, 90_002, 90_003]);
  store.restoreMark = 5_000;
  expect(ask(store, steps(put("a"))).revision).toBe(95_002);
  store.service.restrict([{ clients: [ANN], read: [""], write: ["ann/"] }]);
  expect(() => skip(100_000)).toThrow(/may not/);
});

test("access rules cover every branch, comparisons, watches, compaction and the leases of others", () => {
  const store = new StoreInMemory();
  store.service.restrict([
    { clients: [ANN], read: ["public/"], write: ["ann/"] },
    { clients: [BOB], read: [], write: [""] },
  ]);
  ask(store, GRANT, BOB);
  ask(store, steps(put("ann/leased", VALUE, LEASE)), BOB);
  ask(store, steps(put("ann/1"), range("public/")), ANN);
  const before = store.dump();
  const forbidden: EtcdRequest[] = [
    steps(put("public/1")),
    { type: "puts", puts: [{ key: Uint8Array.of(0x80), value: VALUE, lease: 0 }] },
    steps(range("ann")),
    steps({ type: "delete", keys: prefix("public/"), withPrevious: false }),
    { ...steps(), failure: [steps(range("bob/"))] },
    { ...steps(), compare: [{ keys: prefix("bob/"), target: "version", operator: "=", operand: 0 }] },
    steps(put("ann/1", VALUE, LEASE)),
    steps(put("ann/leased", VALUE, null)),
    { type: "lease", request: { type: "revoke", lease: LEASE } },
    { type: "compact", revision: 2 },
    { type: "locate", keys: prefix(""), revision: 0 },
    changes(1),
    { type: "feed", keys: prefix(""), after: 1, withValues: false },
    { type: "page", keys: prefix(""), revision: 2, take: 1, withValues: false },
  ];
  for (const request of forbidden) expect(() => ask(store, request, ANN)).toThrow(/ACCESS_DENIED/);
  expect(() => ask(store, { type: "leases" }, "c".repeat(32))).toThrow(/ACCESS_DENIED/);
  expect(store.dump()).toEqual(before);
});

test("a page of sizes lists 170 large values, since it reads none of them", () => {
  const store = new StoreInMemory();
  for (let i = 100; i < 270; i += 1) ask(store, steps(put(`${i}`, LARGE)));
  const revision = ask(store, steps(put("100"))).revision - 1;
  const page = { type: "page", keys: prefix(""), revision, take: 999 } as const;
  const entries = Array(170).fill({ value: Uint8Array.of(0x90, 0xd0, 3, 0) });
  expect(ask(store, { ...page, withValues: "sizes" }).answer).toMatchObject({ results: [{ entries }] });
  expect(ask(store, { ...page, withValues: true }).answer).toMatchObject({ results: [{ count: 7 }] });
});

test("a request that is cut short or above a limit, a write as a query and an expiry are malformed", () => {
  const store = new StoreInMemory();
  ask(store, GRANT);
  const before = store.dump();
  const write = encodeEtcdRequest(steps(steps(put("a")), range("a")));
  let deep = steps();
  for (let depth = 0; depth <= ETCD_LIMITS.depthMax; depth += 1) deep = steps(deep);
  const requests: EtcdRequest[] = [
    deep,
    steps(...Array.from({ length: ETCD_LIMITS.partsMax + 1 }, () => steps())),
    steps(put("a", new Uint8Array(LARGE_VALUE_BYTES_MAX + 1))),
    steps({ type: "put", key: Uint8Array.of(0xff, 0), value: VALUE, lease: 0, withPrevious: false }),
    { type: "lease", request: { type: "expire", lease: LEASE } },
    { type: "lease", request: { type: "expireNow", lease: LEASE } },
  ];
  const cut = Array.from(write, (_, length) => write.subarray(0, length));
  for (const bytes of [...cut, ...requests.map(encodeEtcdRequest)]) {
    expect(() => store.apply(bytes)).toThrow(MalformedOperation);
  }
  expect(() => store.query(write)).toThrow(MalformedOperation);
  expect(store.dump()).toEqual(before);
});

test("a long range ends early if it can be continued, and is refused between writes", () => {
  const store = new StoreInMemory();
  for (const key of ["a", "b"]) ask(store, steps(put(key, LARGE)));
  expect(ask(store, steps(range(""))).answer).toMatchObject({
    results: [{ count: 1, next: encodeUtf8("b") }],
  });
  expect(ask(store, steps(range("a"), range("b"))).answer).toMatchObject({
    results: [
      { count: 1, next: null },
      { count: 0, next: new Uint8Array(0) },
    ],
  });
  for (const key of "cdefgh") ask(store, steps(put(key, LARGE)));
  const before = store.dump();
  expect(() => ask(store, steps(put("i"), range("")))).toThrow(/LIMIT_EXCEEDED/);
  expect(store.dump()).toEqual(before);
});

test("puts that keep a large value are refused before a small request has copied the value many times", () => {
  const store = new StoreInMemory();
  ask(store, steps(put("a", LARGE)));
  const keep = (count: number) => ask(store, steps(...Array.from({ length: count }, () => put("a", null))));
  expect(keep(4).answer).toMatchObject({ succeeded: true });
  expect(() => keep(100)).toThrow(/LIMIT_EXCEEDED: the puts of one transaction may keep 1835008 bytes/);
});

test("at level 9 a count stops after the limit of visited keys", () => {
  const store = new StoreInMemory("level 9");
  for (let i = 0; i <= ETCD_LIMITS.visitedKeysMax; i += 1) store.apply(encodePut(`${100_000 + i}`, VALUE));
  while (ask(store, steps()).answer.type === "indexing");
  const results = [{ count: ETCD_LIMITS.visitedKeysMax, next: encodeUtf8("110000") }];
  expect(ask(store, steps(range("", 0, 0))).answer).toMatchObject({ results });
  const compare = [{ keys: prefix(""), target: "version", operator: "=", operand: 1 }] as const;
  expect(() => ask(store, { ...steps(), compare })).toThrow(/LIMIT_EXCEEDED/);
});

test("a list of changes fits into a result", () => {
  const store = new StoreInMemory();
  ask(store, steps());
  for (let i = 0; i < 3; i += 1) store.apply(encodePut("a", new Uint8Array(VALUE_BYTES_MAX)));
  const page = store.query(encodeEtcdRequest(changes(2)));
  expect(page.length).toBe(262_144);
  expect(decodeEtcdResult(page).answer).toMatchObject({ last: 3, through: 3 });
});

test("a batch of puts leaves the same keys, revisions and events as single puts, also when they replace more than 4 MiB", () => {
  const batched = new StoreInMemory();
  const single = new StoreInMemory();
  for (const store of [batched, single]) {
    ask(store, GRANT);
    for (let i = 0; i < 18; i += 1) ask(store, steps(put(`${i}`, LARGE)));
  }
  const random = new Random(1);
  for (const length of [ETCD_LIMITS.putsMax, 1, 0, 2, 40, 7]) {
    const puts = Array.from({ length }, (_, i) => ({
      key: encodeUtf8(`${i < 18 ? i : random.below(90)}`),
      value: new Uint8Array(random.below(random.chance(0.1) ? 5000 : 200)).fill(i),
      lease: LEASE * random.below(2),
    }));
    for (const each of puts) ask(single, steps({ type: "put", ...each, withPrevious: false }));
    const { revision } = ask(single, steps());
    expect(ask(batched, { type: "puts", puts })).toEqual({ revision, answer: { type: "done" } });
  }
  const questions: EtcdRequest[] = [
    { type: "lease", request: { type: "timeToLive", lease: LEASE } },
    ...single.events.map((_, after) => changes(after + 1)),
    ...single.events.map((_, revision) => steps(range("2", revision))),
  ];
  const digests = (store: StoreInMemory): string[] => [
    ...questions.map((question) => hash("sha256", store.query(encodeEtcdRequest(question)))),
    ...store.events.map(({ type, key, data }) => type + hash("sha256", key) + hash("sha256", data)),
  ];
  expect(digests(batched)).toEqual(digests(single));
});

test("a batch with one put that is refused or malformed changes nothing", () => {
  const store = new StoreInMemory();
  store.service.restrict([{ clients: [ANN, BOB], read: [], write: ["a"] }]);
  ask(store, GRANT, BOB);
  const before = [store.dump(), store.events.length];
  const good = { key: encodeUtf8("a"), value: VALUE, lease: 0 };
  const batchWith =
    (other: Partial<typeof good>, length = 1) =>
    () =>
      ask(
        store,
        { type: "puts", puts: [good, ...Array.from({ length }, () => ({ ...good, ...other }))] },
        ANN,
      );
  expect(batchWith({ key: encodeUtf8("b") })).toThrow(/ACCESS_DENIED/);
  expect(batchWith({ lease: LEASE })).toThrow(/ACCESS_DENIED/);
  expect(batchWith({ lease: 2 })).toThrow(/LEASE_NOT_FOUND/);
  expect(batchWith({ key: Uint8Array.of(0xff, 0) })).toThrow(MalformedOperation);
  expect(batchWith({ value: new Uint8Array(LARGE_VALUE_BYTES_MAX + 1) })).toThrow(MalformedOperation);
  expect(batchWith({}, ETCD_LIMITS.putsMax)).toThrow(MalformedOperation);
  expect(() => store.query(encodeEtcdRequest({ type: "puts", puts: [good] }), ANN)).toThrow(
    MalformedOperation,
  );
  expect([store.dump(), store.events.length]).toEqual(before);
});

test("a receipt shows a request and its result as plain data", () => {
  const operation = encodeEtcdRequest(steps(put("a")));
  expect(describeOperation(operation)).toMatchObject({
    name: "etcd",
    args: { success: [{ key: "a", value: "value" }] },
  });
  expect(describeResult(operation, new StoreInMemory().apply(operation))).toMatchObject({ revision: 2 });
});

test("a value of 1.5 MiB has a page of its own, in ranges at any revision and in a list of changes", () => {
  const store = new StoreInMemory();
  ask(store, steps(put("a"), put("b", new Uint8Array(LARGE_VALUE_BYTES_MAX)), put("bb")));
  const pageOf = (step: EtcdStep): unknown => ask(store, steps(step)).answer;
  expect(pageOf(range(""))).toMatchObject({ results: [{ count: 1, next: encodeUtf8("b") }] });
  expect(() => ask(store, steps(put("c"), range("b"), range("b")))).toThrow(/return 1835008 bytes/);
  expect(ask(store, steps(range(""), put("b"), put("a"), put("bb"))).revision).toBe(3);
  expect(pageOf(range("b", 2))).toMatchObject({ results: [{ count: 1, next: encodeUtf8("bb") }] });
  const listing = { type: "changes", keys: prefix("b"), after: 4, withValues: true } as const;
  expect(ask(store, listing).answer).toMatchObject({ changes: [{ number: 5 }], last: 6, through: 2 });
});

test("129 large values are too many for the store's own deleteRange, and end with their lease in steps of 4 MiB", () => {
  const store = new StoreInMemory();
  const value = new Uint8Array(VALUE_BYTES_MAX + 1);
  ask(store, GRANT);
  for (let index = 0; index < 129; index += 1) ask(store, steps(put(`k${index}`, value, LEASE)));
  const success = [{ type: "deleteRange", prefix: "", from: "", to: null, limit: 0 }] as const;
  const deleteAll = encodeRequest({
    type: "transaction",
    withRevisions: false,
    compare: [],
    success,
    failure: [],
  });
  expect(() => store.apply(deleteAll)).toThrow(/LIMIT_EXCEEDED.*delete in parts/);

  store.holdsSteps = true;
  store.events.length = 0;
  store.advance(1000);
  const removed = [store.events.length];
  while (store.step()) removed.push(store.events.length);
  expect(removed).toEqual([17, 34, 51, 68, 85, 102, 119, 129]);
  expect(ask(store, steps(range("")))).toMatchObject({ revision: 131, answer: { results: [{ count: 0 }] } });
});
