import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { WriteAheadLog } from "@destiny/core/log/write-ahead-log";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { compactStore } from "./compaction.ts";
import { ChecksummedDatabase } from "./file/checksummed-database.ts";
import { identityIn, openDatabase } from "./opening.ts";
import type { NewCheckpoint } from "./state/checkpoint.ts";
import { Store, type StoreOptions } from "./store.ts";

const IDENTITY = { cluster: "c".repeat(32), replica: 7, keptKinds: [9] };
const LANE = { instance: 0, kind: 1 };
let parent: string;
let dir: string;

beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), "store-epochs-"));
  dir = join(parent, "store");
});

afterEach(() => {
  vi.restoreAllMocks();
  rmSync(parent, { recursive: true });
});

function open(options: Partial<StoreOptions> = {}): Promise<Store> {
  return Store.open({ ...IDENTITY, dir, historyBytesMax: 1e9, failed: () => undefined, ...options });
}

function textOf(bytes: Uint8Array | undefined): string | undefined {
  return bytes === undefined ? undefined : Buffer.from(bytes).toString();
}

/** A checkpoint of two pages, of which those with a text have changed. */
function checkpoint(seq: number, texts: readonly string[], more: Partial<NewCheckpoint> = {}): NewCheckpoint {
  const pages = texts.map((text, index) => ({ index, bytes: Buffer.from(text) }));
  return { seq, cut: [], meta: Buffer.from(`meta ${seq}`), pages, pageCount: 2, ...more };
}

/**
 * Node 1 is in checkpoint 10 only, node 2 in both, node 3 in checkpoint 20 only, and nodes 4 and 5 in none.
 */
function fill(store: Store, records = 30): void {
  for (let seq = 1; seq <= records; seq += 1) store.append({ ...LANE, seq }, Buffer.from(`old ${seq}`));
  store.append({ instance: 0, kind: 9, seq: 0 }, Buffer.from("old view"));
  for (const id of [1, 2, 3, 4]) store.nodes.write(id, Buffer.from(`node ${id}`));
  store.saveCheckpoint(checkpoint(10, ["a", "b"], { nodes: { end: 3, dropped: [] } }));
  store.saveCheckpoint(checkpoint(20, ["A"], { nodes: { end: 5, dropped: [1], loose: [4] }, kept: [10] }));
  store.retire([{ instance: 0, seq: 10 }]);
  store.nodes.write(5, Buffer.from("node 5"));
}

function contentOf(store: Store): unknown {
  const saved = store.loadCheckpoint();
  return {
    epoch: store.epoch,
    slots: saved === undefined ? [] : [...saved.older, saved].map(({ seq }) => seq),
    pages: [0, 1].map((index) => textOf(saved?.page(index))),
    live: [...store.records()].map(({ value }) => textOf(value)),
    served: store.range(LANE, 0, 99, 1e6).length,
  };
}

const BEGUN = { epoch: 1, slots: [0], pages: ["A", "b"], live: [], served: 0 };

async function onDisk<T>(read: (database: ChecksummedDatabase) => T): Promise<T> {
  const database = openDatabase(dir, true);
  try {
    return read(database);
  } finally {
    await database.close();
  }
}

test("an epoch begins with an empty log and the newest queued checkpoint as slot 0", async () => {
  const store = await open();
  fill(store);
  await store.beginEpoch(1);
  expect(contentOf(store)).toEqual(BEGUN);
  expect([textOf(store.page(0, 1)), store.page(10, 1), store.page(20, 1)]).toEqual([
    "b",
    undefined,
    undefined,
  ]);
  expect([store.nodes.left, store.nodes.end]).toEqual([[4, 5], 6]);
  await vi.waitFor(() => expect(store.nodes.read(1)).toBeUndefined(), 60_000);
  expect([2, 3, 4, 5].map((id) => textOf(store.nodes.read(id)))).toEqual(
    [2, 3, 4, 5].map((id) => `node ${id}`),
  );

  // The old watermark no longer drops these slots.
  store.append({ ...LANE, seq: 1 }, Buffer.from("new 1"));
  await store.close();
  const again = await open();
  expect(contentOf(again)).toEqual({ ...BEGUN, live: ["new 1"], served: 1 });
  expect([again.nodes.left, again.nodes.end]).toEqual([[4, 5], 6]);
  await again.close();
});

test("beginning the current epoch drops nothing", async () => {
  const store = await open();
  fill(store);
  await store.beginEpoch(0);
  expect(contentOf(store)).toMatchObject({ epoch: 0, slots: [10, 20], served: 30 });
  expect(store.nodes.left).toEqual([4, 5]);
  await store.close();

  const again = await open();
  await again.beginEpoch(4);
  await expect(again.beginEpoch(3)).rejects.toThrow("earlier epoch");
  await again.close();
  expect(await onDisk((database) => identityIn(database, dir))).toMatchObject({ format: 5, epoch: 4 });
});

test("slot 0 can be saved in an empty store, saved again, kept, and relabelled in the next epoch", async () => {
  const store = await open();
  await store.beginEpoch(2);
  expect(contentOf(store)).toMatchObject({ epoch: 2, slots: [] });
  for (const id of [1, 2, 3]) store.nodes.write(id, Buffer.from(`node ${id}`));
  store.saveCheckpoint(checkpoint(0, ["a", "b"], { nodes: { end: 2, dropped: [] } }));
  store.saveCheckpoint(checkpoint(5, ["c"], { nodes: { end: 2, dropped: [] } }));
  await store.beginEpoch(3);
  store.saveCheckpoint(
    checkpoint(0, ["d", "e"], { nodes: { end: 3, dropped: [], only: Float64Array.of(2) } }),
  );
  store.saveCheckpoint(checkpoint(1, ["f"], { nodes: { end: 4, dropped: [2] }, kept: [0] }));
  await store.beginEpoch(3);
  await vi.waitFor(() => expect(store.nodes.read(1)).toBeUndefined(), 60_000);
  await store.close();

  const again = await open();
  expect(contentOf(again)).toMatchObject({ epoch: 3, slots: [0, 1], pages: ["f", "e"] });
  expect([textOf(again.page(0, 0)), textOf(again.nodes.read(2))]).toEqual(["d", "node 2"]);
  await again.beginEpoch(4);
  expect(contentOf(again)).toMatchObject({ slots: [0], pages: ["f", "e"] });
  await vi.waitFor(() => expect(again.nodes.read(2)).toBeUndefined(), 60_000);
  await again.close();
});

/** Lets the disk take `commits` more transactions and fail from then on. Returns whether it has failed. */
function failAfter(commits: number): () => boolean {
  const { commit } = ChecksummedDatabase.prototype;
  let left = commits;
  vi.spyOn(ChecksummedDatabase.prototype, "commit").mockImplementation(function (
    this: ChecksummedDatabase,
    operations,
  ) {
    left -= 1;
    return left < 0 ? Promise.reject(new Error("power failure")) : commit.call(this, operations);
  });
  return () => left < 0;
}

test("a crash after any transaction leaves the old epoch whole or the new one", async () => {
  const first = await open();
  fill(first, 1_500);
  await first.beginEpoch(0);
  const before = contentOf(first);
  await first.close();
  cpSync(dir, join(parent, "original"), { recursive: true });
  const seen = new Set<number>();
  for (let commits = 0, hasCrashed = true; hasCrashed; commits += 1) {
    rmSync(dir, { recursive: true });
    cpSync(join(parent, "original"), dir, { recursive: true });
    const store = await open();
    const hasFailed = failAfter(commits);
    await store.beginEpoch(1).catch(() => undefined);
    await store.close();
    hasCrashed = hasFailed();
    vi.restoreAllMocks();

    const again = await open();
    seen.add(again.epoch);
    expect(contentOf(again)).toEqual(again.epoch === 0 ? before : BEGUN);
    for (let batch = 0; batch < 3; batch += 1) await again.beginEpoch(1);
    again.saveCheckpoint(checkpoint(1, [], { nodes: { end: 6, dropped: again.nodes.left } }));
    await vi.waitFor(() => expect([1, 4, 5].filter((id) => again.nodes.read(id))).toEqual([]), 60_000);
    await again.close();
  }
  expect([...seen]).toEqual([0, 1]);
});

test("a crash between the file and the log leaves the new epoch, and a file older than its log is refused", async () => {
  const store = await open();
  fill(store);
  await store.close();
  cpSync(dir, join(parent, "before"), { recursive: true });
  const entering = await open();
  await entering.beginEpoch(1);
  await entering.close();
  cpSync(join(parent, "before", "data.mdb"), join(dir, "data.mdb"));
  await expect(open()).rejects.toThrow("older than the log");

  const crashing = await open({ dir: join(parent, "before") });
  vi.spyOn(WriteAheadLog.prototype, "beginEpoch").mockImplementationOnce(() => undefined);
  await crashing.beginEpoch(1);
  await crashing.close();
  const again = await open({ dir: join(parent, "before") });
  expect(contentOf(again)).toEqual(BEGUN);
  await again.close();
});

test("a store of a later epoch is compacted and rolled back by the slots of that epoch", async () => {
  const store = await open();
  fill(store);
  await store.beginEpoch(1);
  store.append({ ...LANE, seq: 1 }, Buffer.from("new 1"));
  store.saveCheckpoint(checkpoint(3, ["c"], { nodes: { end: 6, dropped: [3, 4, 5] }, kept: [0] }));
  await store.close();
  await compactStore({ ...IDENTITY, dir, stableSeqIn: () => 0 });

  const compacted = await open();
  expect(contentOf(compacted)).toMatchObject({ epoch: 1, slots: [0, 3], live: ["new 1"] });
  compacted.discardCheckpointsAfter(0);
  await compacted.close();
  const rolledBack = await open();
  expect(contentOf(rolledBack)).toEqual({ ...BEGUN, live: ["new 1"], served: 1 });
  expect(textOf(rolledBack.nodes.read(3))).toBe("node 3");
  await rolledBack.close();
});
