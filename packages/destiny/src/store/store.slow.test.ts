import { encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { StoreTransport } from "@destiny/testkit/state/store-transport";
import { expect, test, vi } from "vitest";
import { Connection } from "../connection.ts";

function open(): { store: StoreInMemory; db: Connection } {
  const store = new StoreInMemory();
  return { store, db: new Connection(new StoreTransport(store, "a".repeat(32))) };
}

async function fill(db: Connection, count: number, prefix = "k/"): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, i) => `${prefix}${String(i).padStart(4, "0")}`);
  for (const key of keys) await db.put(key, "v");
  return keys;
}

async function keysOf(entries: AsyncIterable<{ readonly key: string }>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of entries) keys.push(key);
  return keys;
}

test("the first range waits for the index by itself, and pages go on in both directions", async () => {
  const { db } = open();
  const keys = await fill(db, 2500);
  const page = await db.range({ prefix: "k/", limit: 2 });
  const revisions = { createRevision: 1, modRevision: 1, version: 1, lease: 0 };
  const entries = keys.slice(0, 2).map((key) => ({ key, value: "v", ...revisions }));
  expect(page).toEqual({ entries, more: true, next: "k/0001", revision: 1 });
  expect(await keysOf(db.entries({ prefix: "k/", limit: 999 }))).toEqual(keys);
  const backwards = db.entries({ from: "k/0007", to: "k/0300", reverse: true, keysOnly: true });
  expect(await keysOf(backwards)).toEqual(keys.slice(7, 300).reverse());
});

test("the largest values are read by getEntry and by the iterator, whatever the length of their keys", async () => {
  const { db } = open();
  const keys = ["a", "b".repeat(1024), "c"];
  for (const key of keys) await db.put(key, new Uint8Array(VALUE_BYTES_MAX).fill(0xff));
  const seen: [string, number][] = [];
  for await (const { key, value } of db.entries({ as: "bytes" })) seen.push([key, value.length]);
  expect(seen).toEqual(keys.map((key) => [key, VALUE_BYTES_MAX]));
  await expect(db.getEntry("a")).rejects.toMatchObject({
    code: "NOT_TEXT",
    message: expect.stringContaining('"a"'),
  });
});

test("compareAndSwap takes a value, absence, or conditions, and only conditions on revisions start the revisions", async () => {
  const { db, store } = open();
  expect([await db.compareAndSwap("a", null, "1"), await db.compareAndSwap("a", null, "2")]).toEqual([
    true,
    false,
  ]);
  expect([await db.compareAndSwap("a", "2", "3"), await db.compareAndSwap("a", "1", "3")]).toEqual([
    false,
    true,
  ]);
  expect(store.events).toEqual([]);
  expect(await db.compareAndSwap("a", { version: { ">": 0, "<": 1 } }, null)).toBe(false);
  expect(await db.compareAndSwap("a", { modRevision: 1, value: "3" }, null)).toBe(true);
  expect(await db.getEntry("a")).toEqual({ entry: undefined, revision: 2 });
});

test("a watch after a read's revision misses nothing, resumes within a transaction, and without a revision begins at the call", async () => {
  const { db } = open();
  await db.put("a/0", "before");
  const { revision } = await db.range({ prefix: "a/" });
  await db.transaction({
    success: [{ put: "a/1", value: "x" }, { put: "b", value: "y" }, { delete: "a/0" }],
  });
  const fromNow = db.watch({ key: "a/1" });
  await db.put("a/10", "other");
  await db.put("a/1", "z");

  const first = await db.watch({ prefix: "a/", after: revision }).next();
  expect(first.value).toMatchObject({
    type: "put",
    key: "a/1",
    value: "x",
    revision: 4,
    modRevision: 4,
    cursor: 2,
  });
  const second = await db.watch({ prefix: "a/", after: first.value.cursor }).next();
  expect(second.value).toEqual({ type: "delete", key: "a/0", revision: 4, cursor: 4 });
  expect((await fromNow.next()).value).toMatchObject({ key: "a/1", value: "z", version: 2 });
  for (const after of [0, "oldest"] as const)
    expect((await db.watch({ after }).next()).value).toMatchObject({ cursor: 2 });
  await expect(db.watch({ after: 99 }).next()).rejects.toMatchObject({ code: "BAD_CURSOR" });
});

test("a watch from the beginning fails if a watched key is older than the store's changes", async () => {
  const { db } = open();
  await db.put("old", "1");
  await db.transaction({ success: [{ put: "new", value: "1" }] });
  for (const which of [{}, { prefix: "o" }, { key: "old" }])
    await expect(db.watch({ ...which, after: 0 }).next()).rejects.toMatchObject({ code: "CURSOR_TOO_OLD" });
  for (const options of [{ prefix: "n", after: 0 }, { key: "new", after: 0 }, { after: "oldest" }] as const)
    expect((await db.watch(options).next()).value).toMatchObject({ key: "new" });
});

test("a limit that is hit midway changes nothing", async () => {
  const { db, store } = open();
  await fill(db, 1001);
  for (const key of ["big 1", "big 2"]) await db.put(key, "x".repeat(200_000));
  const { id: lease } = await db.grantLease(5000);
  for (let i = 0; i < 1000; i += 1) await db.put(`leased ${i}`, "", { lease });
  await db.range();
  const before = [store.dump(), store.events.length];
  const first = { put: "first", value: "1" };
  const refused = (text: string): object => ({
    code: "LIMIT_EXCEEDED",
    mayHaveExecuted: false,
    message: expect.stringContaining(text),
  });
  const run = (...steps: object[]): Promise<unknown> =>
    db.transaction({ success: [first, ...(steps as [])] });

  await expect(run({ deleteRange: { prefix: "k/" } })).rejects.toMatchObject(refused("may change 1000 keys"));
  await expect(run({ get: "big 1" }, { get: "big 2" })).rejects.toMatchObject(refused('"big 2"'));
  await expect(run({ range: { prefix: "k/", limit: 1000 } }, { range: {} })).rejects.toMatchObject(
    refused("1000 listed"),
  );
  expect([store.dump(), store.events.length]).toEqual(before);

  expect(await db.deleteRange({ prefix: "k/", limit: 1000 })).toMatchObject({ deleted: 1000, more: true });
  expect(await db.revokeLease(lease)).toMatchObject({ deleted: 1000 });
});

test("a long lease ends on time, and a revoked one soon leaves no check", async () => {
  const { db, store } = open();
  const kept = await db.grantLease(1_000_000);
  const revoked = await db.grantLease(1_000_000);
  await db.put("a", "1", { lease: kept.id });
  await db.revokeLease(revoked.id);
  for (let i = 0; i < 999; i += 1) store.advance(1000);
  expect([store.scheduled, await db.get("a")]).toEqual([1, "1"]);
  store.advance(1000);
  expect([store.scheduled, await db.get("a")]).toEqual([0, undefined]);
});

test.each<[string, (db: Connection) => Promise<unknown>]>([
  ['no option "prefx"', (db) => db.range({ prefx: "a" } as never)],
  ["must be an object", (db) => db.range("a/" as never)],
  ["limit must be a whole number from 1 to 1000, not 1001", (db) => db.range({ limit: 1001 })],
  ["a key is text, not number", (db) => db.getEntry(1 as never)],
  ['pass the prefix ""', (db) => db.deleteRange({ prefix: undefined })],
  ['no option "if"', (db) => db.transaction({ if: [] } as never)],
  ['no option "verison"', (db) => db.transaction({ compare: [{ key: "a", verison: 1 }] } as never)],
  [
    "modRevision must be a whole number",
    (db) => db.compareAndSwap("a", { modRevision: undefined } as never, ""),
  ],
  ['no option ">="', (db) => db.compareAndSwap("a", { version: { ">=": 1 } } as never, "")],
  ["needs one of", (db) => db.compareAndSwap("a", {}, "")],
  ["not undefined", (db) => db.compareAndSwap("a", "1", undefined as never)],
  ["129 steps", (db) => db.transaction({ success: Array.from({ length: 129 }, () => ({ get: "a" })) })],
  ["ttlMillis must be a whole number from 1000", (db) => db.grantLease(10)],
  ["a lease's id must be", (db) => db.put("a", "", { lease: { id: 1 } as never })],
  ["not both", (db) => db.watch({ key: "a", prefix: "a" }).next()],
  ["not empty", (db) => db.lock("")],
])("a bad argument is refused with the words %s, and nothing is sent", async (text, call) => {
  const { db, store } = open();
  const execute = vi.spyOn(store, "execute");
  await expect(call(db)).rejects.toMatchObject({
    code: "BAD_ARGUMENT",
    message: expect.stringContaining(text),
  });
  expect(execute).not.toHaveBeenCalled();
});

test("a cluster that runs another service is named as the reason", async () => {
  const { db, store } = open();
  vi.spyOn(store, "execute").mockReturnValue({ ok: false, code: OutcomeCode.Malformed });
  for (const call of [db.range(), db.grantLease(1000), db.watch().next(), db.lock("a")].map((each) =>
    each.catch((error) => error),
  )) {
    expect(await call).toMatchObject({
      code: "UNSUPPORTED",
      message: expect.stringContaining("does not know"),
    });
  }
});

test("a page continues when a bound has passed its cursor, and refuses a cursor without its prefix", async () => {
  const { db } = open();
  for (const key of ["a", "b", "c"]) await db.put(key, "v");
  expect(await keysOf(db.entries({ from: "c", after: "a" }))).toEqual(["c"]);
  expect(await keysOf(db.entries({ to: "b", after: "c", reverse: true }))).toEqual(["a"]);
  expect(await keysOf(db.entries({ to: "b", after: "c" }))).toEqual([]);
  await expect(db.range({ prefix: "b", after: "a" })).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
});

test("a descending page after the empty text is refused", async () => {
  await expect(open().db.range({ reverse: true, after: "" })).rejects.toThrow('an empty "after"');
});

test("ranges and the keys of a lease leave out the binary keys of etcd's API, and deleteRange deletes them", async () => {
  const { store, db } = open();
  const { id: lease } = await db.grantLease(60_000);
  for (const key of ["a", "c"]) await db.put(key, "v", { lease });
  for (let i = 0; i < 300; i += 1) {
    const puts = [{ key: Uint8Array.of(98, 0x80, i >> 7, i & 127), value: new Uint8Array(0), lease }];
    store.apply(encodeEtcdRequest({ type: "puts", puts }), "a".repeat(32));
  }
  expect(await keysOf(db.entries({ limit: 1 }))).toEqual(["a", "c"]);
  expect(await keysOf(db.entries({ limit: 1, reverse: true }))).toEqual(["c", "a"]);
  expect(await db.range({ prefix: "b" })).toMatchObject({ entries: [], more: false });
  expect((await db.timeToLive(lease)).keys).toEqual(["a", "c"]);
  expect(await db.deleteRange({ prefix: "b" })).toMatchObject({ deleted: 300 });
});

test.each([false, true])("readAhead gives each key once beside writes, with reverse: %s", async (reverse) => {
  const { db } = open();
  const keys = (await fill(db, 1300)).slice(3, 1290);
  if (reverse) keys.reverse();
  const range = vi.spyOn(db, "range");
  const seen: string[] = [];
  const options = { from: "k/0003", to: "k/1290", limit: 20, reverse, readAhead: true };
  for await (const { entries, more, next } of db.pages(options)) {
    seen.push(...entries.map(({ key }) => key));
    expect([more, next]).toEqual(seen.at(-1) === keys.at(-1) ? [false, undefined] : [true, seen.at(-1)]);
    if (seen.length !== 40) continue;
    expect(range, "the first page, a list of keys and eight pages").toHaveBeenCalledTimes(10);
    // Some sections become empty, and one gets three pages.
    for (const key of keys.splice(400, 50)) await db.delete(key);
    keys.push(...(await fill(db, 30, "k/0650/")));
    keys.sort();
    if (reverse) keys.reverse();
  }
  expect(seen).toEqual(keys);
});

test("a page that fails ahead of its turn fails the loop in its turn", async () => {
  const { db } = open();
  await fill(db, 9);
  await db.put("k/0003", Uint8Array.of(0xff));
  const entries = db.entries({ limit: 1, readAhead: true });
  for (const key of ["k/0000", "k/0001", "k/0002"])
    expect((await entries.next()).value).toMatchObject({ key });
  await expect(entries.next()).rejects.toMatchObject({ code: "NOT_TEXT" });
  await expect(db.pages({ readAhead: 8 as never }).next()).rejects.toThrow("true or false");
});
