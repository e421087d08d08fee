import { createHash } from "node:crypto";
import { type Stage, StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test, vi } from "vitest";
import { Part, partKey } from "../replica/state/tree/tree-parts.ts";
import { MalformedOperation } from "../service/interface/service.ts";
import { decodeUtf8, encodeUtf8 } from "../wire/utf8.ts";
import { KeyValue } from "./key-value.ts";
import { STORE_LIMITS } from "./limits.ts";
import { encodeDelete, encodeGet, encodePut } from "./plain-operations.ts";
import { encodeRequest, type TransactionRequest } from "./requests.ts";
import { decodeResult, type Listed } from "./results.ts";

const VALUE = encodeUtf8("value");
const NOTHING: TransactionRequest = {
  type: "transaction",
  withRevisions: true,
  compare: [],
  success: [],
  failure: [],
};

function range(after: string | null = null): Uint8Array {
  const page = { prefix: "", from: "", to: null, after, limit: 1000, reverse: false, keysOnly: true };
  return encodeRequest({ ...NOTHING, success: [{ type: "range", ...page }] });
}

function filled(count: number, stage?: Stage): StoreInMemory {
  const store = new StoreInMemory(stage);
  for (let i = 0; i < count; i += 1) store.apply(encodePut(`key ${i}`, VALUE));
  return store;
}

function listAll(store: StoreInMemory, after: string | null = null): Listed[] {
  const result = decodeResult(store.query(range(after)));
  const [page] = result.type === "transaction" ? result.results : [];
  if (page?.type !== "range") throw new Error("no range");
  const last = page.entries.at(-1);
  return [...page.entries, ...(page.more && last ? listAll(store, decodeUtf8(last.key)) : [])];
}

test("plain operations and conditions on values leave only the keys in the state, and emit nothing", () => {
  const store = filled(2);
  store.apply(encodeDelete("key 0"));
  const compare = [
    { key: "key 1", target: "digest", operator: "=", operand: createHash("sha256").update(VALUE).digest() },
    { key: "key 1", target: "value", operator: "=", operand: VALUE },
    { key: "key 0", target: "exists", operator: "=", operand: 0 },
  ] as const;
  const success = [{ type: "put", key: "key 1", value: Uint8Array.of(7), lease: 0 }] as const;
  const result = store.apply(encodeRequest({ ...NOTHING, withRevisions: false, compare, success }));
  expect(decodeResult(result)).toMatchObject({ succeeded: true, revision: 0 });
  expect(decodeResult(store.query(range()))).toEqual({ type: "indexing" });

  expect(store.dump()).toEqual(["046b65792031=07"]);
  expect(store.events).toEqual([]);
});

test("a plain put or get costs one access to the tree", () => {
  const store = filled(1);
  const get = vi.spyOn(store.tree, "get");
  const put = vi.spyOn(store.tree, "put");
  store.apply(encodePut("a", VALUE));
  store.query(encodeGet("a"));
  expect([get.mock.calls.length, put.mock.calls.length]).toEqual([1, 1]);
});

test("a store that gets a state with revisions by a transfer keeps revisions from then on", () => {
  const ahead = filled(3);
  const behind = filled(3);
  ahead.apply(encodeRequest(NOTHING));
  behind.tree.adopt(ahead.tree.capture().root);
  for (const store of [ahead, behind]) store.apply(encodePut("a", VALUE));
  expect(behind.dump()).toEqual(ahead.dump());
});

test("at level 9 the index is built in bounded steps between other writes, equally at all replicas, and misses no key", () => {
  const store = filled(6000, "level 9");
  const other = filled(6000, "level 9");
  // Other parts of the state differ between replicas until a checkpoint.
  for (let i = 0; i < 300; i += 1) other.tree.put(partKey(Part.Time, encodeUtf8(`${i}`)), VALUE);
  const keys = new Set(Array.from({ length: 6000 }, (_, i) => `key ${i}`));
  let steps = 0;
  const both = (operation: Uint8Array): Uint8Array => {
    other.apply(operation);
    return store.apply(operation);
  };
  while (decodeResult(both(range())).type === "indexing") {
    steps += 1;
    // So many deletes that pages merge behind the scan and across its position.
    for (let i = steps * 800; i < steps * 800 + 700; i += 1)
      if (keys.delete(`key ${i}`)) both(encodeDelete(`key ${i}`));
    for (const key of [`key ${steps}`, `new ${steps}`]) {
      both(encodePut(key, VALUE));
      keys.add(key);
    }
  }

  expect(steps).toBeGreaterThanOrEqual(Math.floor(keys.size / (STORE_LIMITS.indexStepKeys + 250)));
  const listed = new Map(listAll(store).map(({ key, revisions }) => [decodeUtf8(key), revisions]));
  expect([...listed.keys()]).toEqual([...keys].sort((a, b) => (a < b ? -1 : 1)));
  expect(listed.get("key 0")).toEqual({ createRevision: 1, modRevision: 1, version: 1, lease: 0 });
  expect(listed.get("key 1")).toEqual({ createRevision: 1, modRevision: 702, version: 2, lease: 0 });
  expect(other.dump().filter((entry) => entry.startsWith("04"))).toEqual(store.dump());
});

test("a range without an invocation is malformed", () => {
  const { service } = filled(1);
  expect(() => service.apply(range())).toThrow(MalformedOperation);
  expect(() => new KeyValue().query(range())).toThrow(MalformedOperation);
});

test("a request that is cut short, a write as a query, and a client's expiry are malformed and change nothing", () => {
  const store = filled(1);
  store.apply(encodeRequest({ type: "grant", ttlMillis: 1000 }));
  const before = store.dump();
  const write = encodeRequest({ ...NOTHING, success: [{ type: "delete", key: "key 0" }] });
  for (const request of [write, range("a")]) {
    for (let length = 0; length < request.length; length += 1) {
      expect(() => store.apply(request.subarray(0, length))).toThrow(MalformedOperation);
    }
  }
  expect(() => store.query(write)).toThrow(MalformedOperation);
  expect(() => store.apply(encodeRequest({ type: "expire", lease: 1 }))).toThrow(MalformedOperation);
  expect(store.dump()).toEqual(before);
});
