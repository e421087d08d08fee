import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { EMPTY_PAGE, findEntry, withEntry } from "@destiny/core/state-tree/level-9/page-bytes";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { LogMark } from "./file/unit.ts";
import { inspectStore } from "./inspection.ts";
import { Store } from "./store.ts";

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "store-formats-"));
});

afterEach(() => {
  rmSync(dir, { recursive: true });
});

/** Makes a store of a fixture's files, and returns its folder. */
function unpack(fixture: string, names: readonly string[]): string {
  const path = join(dir, fixture);
  mkdirSync(path, { mode: 0o700 });
  for (const name of names) {
    const packed = readFileSync(join(import.meta.dirname, "fixtures", fixture, `${name}.br`));
    writeFileSync(join(path, name), brotliDecompressSync(packed));
  }
  return path;
}

function open(path: string, mark?: LogMark): Promise<Store> {
  return Store.open({
    dir: path,
    cluster: "c".repeat(32),
    replica: 1,
    historyBytesMax: 1e6,
    recall: async () => mark,
    failed: (failure) => {
      throw failure;
    },
  });
}

test("a store of format 3 is refused unchanged, and can be inspected", async () => {
  const path = unpack("format-3", ["data.mdb"]);
  const before = readFileSync(join(path, "data.mdb"));
  await expect(open(path)).rejects.toThrow(/has format 3.*destiny migrate --check/);
  expect(readFileSync(join(path, "data.mdb")).equals(before)).toBe(true);
  const { records, checkpoint, damage } = await inspectStore(path);
  expect([checkpoint?.seq, damage]).toEqual([192, []]);
  expect(records.reduce((sum, lane) => sum + lane.records, 0)).toBe(1_001);
});

test("an old copy of a store is refused, and a new folder in its place is not", async () => {
  let mark: LogMark | undefined;
  const write = async (seq: number, folder: string): Promise<number[]> => {
    const store = await open(join(dir, folder), mark);
    store.append({ instance: 0, kind: 1, seq }, Uint8Array.of(seq));
    await store.flush();
    mark = { run: store.run, position: store.durablePosition };
    const seqs = [...store.records()].map(({ key }) => key.seq);
    return store.close().then(() => seqs);
  };
  await write(1, "own");
  cpSync(join(dir, "own"), join(dir, "copy"), { recursive: true });
  expect(await write(2, "own")).toEqual([1, 2]);
  await expect(write(3, "copy")).rejects.toThrow(/old copy/);
  expect([await write(7, "new"), await write(8, "new")]).toEqual([[7], [7, 8]]);
  await expect(write(9, "own")).rejects.toThrow(/old copy/);
});

/** A page of the fixtures. */
function pageOf(keys: readonly number[], seed: number): Uint8Array {
  return keys.reduce((page, each) => {
    const key = Uint8Array.of(4, each);
    return withEntry(page, findEntry(page, key), { key, value: new Uint8Array(500).fill(seed + each) });
  }, EMPTY_PAGE);
}

const holds = (store: Store, id: number, page: Uint8Array): boolean =>
  Buffer.compare(store.nodes.read(id) ?? new Uint8Array(0), page) === 0;

test("a file of whole nodes is read", async () => {
  const store = await open(unpack("whole-nodes", ["data.mdb", "nodes.dat"]));
  const ids = Array.from({ length: 60 }, (_, at) => 31 + at);

  expect([store.loadCheckpoint()?.seq, store.nodes.end, store.nodes.left]).toEqual([2, 91, []]);
  expect(ids.filter((id) => !holds(store, id, pageOf([1, 3, 5, 7], id)))).toEqual([]);
  await store.close();
});

test("pages that 0.9.0 stored as differences are read, and keep their bases until they are deleted", async () => {
  const path = unpack("differences", ["data.mdb", "nodes.dat"]);
  // The file has 60 blocks. Half of these nodes are differences to the deleted nodes 1 to 60, which fill 30 blocks.
  const ids = Array.from({ length: 60 }, (_, at) => 61 + at);
  const store = await open(path);
  const checkpoint = { cut: [], meta: new Uint8Array(0), pages: [], pageCount: 1 };

  for (const id of ids) store.nodes.write(id + 60, new Uint8Array(4_000));
  store.saveCheckpoint({ ...checkpoint, seq: 3, nodes: { end: 181, dropped: [] } });
  await store.flush();
  expect(ids.filter((id) => !holds(store, id, pageOf([1, 3, 4, 5, 7], id - 60)))).toEqual([]);

  store.saveCheckpoint({ ...checkpoint, seq: 4, nodes: { end: 181, dropped: ids } });
  await expect.poll(() => store.statistics().reusableBytes).toBeGreaterThan(50 * 4_096);
  await store.close();
});
