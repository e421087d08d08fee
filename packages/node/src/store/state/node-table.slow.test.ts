import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DamagedRecordError } from "@destiny/core/log/log-format";
import type { SavedNodes } from "@destiny/core/state-tree/node-store";
import { afterEach, expect, test } from "vitest";
import { DataFile } from "../file/data-file.ts";
import { dataPath } from "../file/layout.ts";
import { Store } from "../store.ts";

const folders: string[] = [];
afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
});

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "destiny-nodes-"));
  folders.push(folder);
  return folder;
}

const open = (dir: string): Promise<Store> =>
  Store.open({
    dir,
    cluster: "c".repeat(32),
    replica: 1,
    historyBytesMax: 1_000_000,
    failed: (failure) => {
      throw failure;
    },
  });
const node = (id: number): Uint8Array => new Uint8Array(3_000).fill(id);
const pages = [{ index: 0, bytes: Uint8Array.of(1) }];

/** Saves a checkpoint, and waits until it is the newest. */
async function save(store: Store, seq: number, nodes: SavedNodes, kept: number[] = []): Promise<void> {
  store.saveCheckpoint({ seq, cut: [], meta: new Uint8Array(0), pages, pageCount: 1, nodes, kept });
  await expect.poll(() => store.loadCheckpoint()?.seq).toBe(seq);
}

const thereOf = (store: Store, ids: readonly number[]): number[] =>
  ids.filter((id) => store.nodes.read(id)?.[0] === id % 256);

test("a node can be read at once, and after a restart if a checkpoint has it", async () => {
  const dir = newFolder();
  const store = await open(dir);
  expect(store.nodes.end).toBe(1);
  for (let id = 1; id <= 400; id += 1) store.nodes.write(id, node(id));
  expect(thereOf(store, [1, 200, 400])).toEqual([1, 200, 400]);
  await save(store, 1, { end: 401, dropped: [] });
  for (let id = 401; id <= 800; id += 1) store.nodes.write(id, node(id)); // Some of them come into the file.
  await expect.poll(() => store.statistics().pendingBytes).toBeLessThan(700_000);
  const crashed = newFolder();
  cpSync(dir, crashed, { recursive: true });
  await store.close();

  const again = await open(crashed);
  expect(thereOf(again, [1, 200, 400])).toEqual([1, 200, 400]);
  expect(again.nodes.end).toBeGreaterThan(500);
  // What no checkpoint has is there until one says that it is not needed.
  const { left } = again.nodes;
  expect(thereOf(again, left)).toEqual([...left]);
  expect(left.slice(0, 2)).toEqual([401, 402]);
  await save(again, 2, { end: again.nodes.end, dropped: left });
  await expect.poll(() => thereOf(again, [1, 200, 401, 402, 500])).toEqual([1, 200]);
  await again.close();
  expect(DataFile.check(dataPath(crashed))).toBe(true);
});

test("a node that a checkpoint has dropped stays while an earlier kept checkpoint has it", async () => {
  const store = await open(newFolder());
  for (let id = 1; id <= 4; id += 1) store.nodes.write(id, node(id));
  await save(store, 1, { end: 5, dropped: [] });
  store.nodes.write(5, node(5));
  await save(store, 2, { end: 6, dropped: [1] }, [1]);
  store.nodes.write(6, node(6));
  await save(store, 3, { end: 7, dropped: [2, 5] }, [1]); // 2 is in the first, 5 only in the second.
  await expect.poll(() => thereOf(store, [1, 2, 3, 4, 5, 6])).toEqual([1, 2, 3, 4, 6]);
  await save(store, 4, { end: 7, dropped: [] }, [3]);
  await expect.poll(() => thereOf(store, [1, 2, 3, 4, 5, 6])).toEqual([3, 4, 6]);
  await save(store, 5, { end: 7, dropped: [], only: Float64Array.of(4) });
  await expect.poll(() => thereOf(store, [1, 2, 3, 4, 5, 6])).toEqual([4]);
  await store.close();
});

test("checkpoints that cannot wait for the nodes' file take each node along once", async () => {
  const store = await open(newFolder());
  for (let id = 1; id <= 1_000; id += 1) store.nodes.write(id, node(id));
  const growth: number[] = [];
  for (let seq = 1; seq <= 3; seq += 1) {
    const before = store.statistics().pendingBytes;
    const checkpoint = { seq, cut: [], meta: new Uint8Array(0), pages, pageCount: 1, first: true };
    store.saveCheckpoint({ ...checkpoint, nodes: { end: 1_001, dropped: [] } });
    growth.push(store.statistics().pendingBytes - before);
  }
  expect(growth[0]).toBeGreaterThan(2_000_000);
  expect(Math.max(...growth.slice(1))).toBeLessThan(100_000);
  await store.close();
});

test("checkpoints that follow each other quickly wait for the nodes' file, and take no node along", async () => {
  const store = await open(newFolder());
  for (let id = 1; id <= 1_000; id += 1) store.nodes.write(id, node(id));
  const before = store.statistics().pendingBytes;
  for (let seq = 1; seq <= 16; seq += 1) {
    const checkpoint = { seq, cut: [], meta: new Uint8Array(0), pages, pageCount: 1 };
    store.saveCheckpoint({ ...checkpoint, nodes: { end: 1_001, dropped: [] } });
    store.retire([{ instance: 0, seq }]);
  }
  expect(store.statistics().pendingBytes - before).toBeLessThan(100_000);
  await expect.poll(() => store.loadCheckpoint()?.seq).toBe(16);
  await store.close();
});

test("nodes of any length are read back, and deleted nodes make room for others", async () => {
  const dir = newFolder();
  const store = await open(dir);
  const lengths = [1, 300, 2_048, 2_049, 4_032, 4_088, 4_089, 70_000, 524_288];
  const sizes: number[] = [];
  let id = 1;
  for (let round = 1; round <= 12; round += 1) {
    const first = id;
    for (const length of lengths) {
      store.nodes.write(id, new Uint8Array(length).fill(id));
      id += 1;
    }
    await save(store, round, {
      end: id,
      dropped: lengths.map((_, at) => first - 1 - at).filter((old) => old > 0),
    });
    for (const [at, length] of lengths.entries()) {
      const bytes = store.nodes.read(first + at) ?? new Uint8Array(0);
      expect(Buffer.alloc(length, first + at).equals(bytes), `${length} bytes`).toBe(true);
    }
    await expect.poll(() => store.nodes.read(first - 1)).toBeUndefined();
    sizes.push(statSync(join(dir, "nodes.dat")).size);
  }
  expect(sizes.at(-1)).toBeLessThan(3 * (sizes[0] as number));
  await store.close();
  const again = await open(dir);
  expect(again.nodes.read(id - 1)?.length).toBe(524_288);
  expect(again.nodes.read(1)).toBeUndefined();
  await again.close();
});

test("short nodes fill what long ones leave of their blocks", async () => {
  const dir = newFolder();
  const store = await open(dir);
  // Each of the short ones leaves nothing beside one of the long ones, and only there.
  for (let id = 1; id <= 100; id += 1) {
    store.nodes.write(2 * id - 1, new Uint8Array(id % 2 === 0 ? 3_000 : 2_200));
    store.nodes.write(2 * id, new Uint8Array(id % 4 < 2 ? 1_000 : 1_700));
  }
  await save(store, 1, { end: 201, dropped: [] });
  expect(statSync(join(dir, "nodes.dat")).size).toBeLessThanOrEqual(102 * 4_096);
  await store.close();
});

test("nodes that an unfinished transfer left below a later checkpoint are found after a crash", async () => {
  const dir = newFolder();
  const store = await open(dir);
  for (let id = 1; id <= 9; id += 1) store.nodes.write(id, node(id));
  // 3 to 5 and 7 came from others while 1, 2, 6 and 8 were saved.
  await save(store, 1, { end: 9, dropped: [], loose: [3, 4, 5, 7] });
  await store.close();
  const again = await open(dir);
  expect(again.nodes.left).toEqual([3, 4, 5, 7, 9]);
  await save(again, 2, { end: 10, dropped: again.nodes.left });
  await expect.poll(() => thereOf(again, [1, 2, 3, 4, 5, 6, 7, 8, 9])).toEqual([1, 2, 6, 8]);
  await again.close();
  const last = await open(dir);
  expect(last.nodes.left).toEqual([]);
  await last.close();
});

test("a damaged node is found out, and a file that was cut short is refused", async () => {
  const dir = newFolder();
  const store = await open(dir);
  for (let id = 1; id <= 9; id += 1) store.nodes.write(id, node(id));
  await save(store, 1, { end: 10, dropped: [] });
  await store.close();
  const path = join(dir, "nodes.dat");
  const bytes = readFileSync(path);
  bytes[2_000] = 99;
  writeFileSync(path, bytes);
  const again = await open(dir);
  expect(() => thereOf(again, [1, 2, 3, 4, 5, 6, 7, 8, 9])).toThrow(DamagedRecordError);
  await again.close();
  truncateSync(path, 8_192);
  await expect(open(dir)).rejects.toThrow(/nodes.dat is damaged: it is missing or was cut short/);
  rmSync(path);
  await expect(open(dir)).rejects.toThrow(/nodes.dat is damaged: it is missing or was cut short/);
});

test("a sound block that holds another node does not pass for the node that belongs there", async () => {
  const dir = newFolder();
  const store = await open(dir);
  for (const id of [1, 2]) store.nodes.write(id, node(id));
  await save(store, 1, { end: 3, dropped: [] });
  const path = join(dir, "nodes.dat");
  writeFileSync(path, readFileSync(path).copyWithin(0, 4_096));

  expect(store.nodes.hasChecksums).toBe(true);
  expect(() => store.nodes.read(1)).toThrow(DamagedRecordError);
  expect(thereOf(store, [2])).toEqual([2]);
  await store.close();
});

test("a busy replica writes a checkpoint into scattered free blocks within few turns of its event loop", async () => {
  const store = await open(newFolder());
  for (let id = 1; id <= 4_000; id += 1) store.nodes.write(id, node(id));
  await save(store, 1, { end: 4_001, dropped: Array.from({ length: 2_000 }, (_, index) => 2 * index + 1) });
  await expect.poll(() => store.statistics().reusableBytes).toBeGreaterThan(5_000_000);

  for (let id = 4_001; id <= 8_000; id += 1) store.nodes.write(id, node(id));
  const nodes = { end: 8_001, dropped: [] };
  store.saveCheckpoint({ seq: 2, cut: [], meta: new Uint8Array(0), pages, pageCount: 1, nodes });
  for (let turn = 0; turn < 60 && store.loadCheckpoint()?.seq !== 2; turn += 1) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 80); // A turn that executes costly commands.
    await new Promise(setImmediate);
  }

  expect(store.statistics().pendingBytes).toBeLessThan(100_000);
  expect(thereOf(store, [4_000, 4_001, 5_000, 8_000])).toHaveLength(4);
  await store.close();
});

test("on a tiny disk, the store is not busy with a backlog that it does not write", async () => {
  const store = await open(newFolder());
  store.limit({ log: 0, audit: 0, backlog: 1_000_000 });

  for (let id = 1; id <= 300; id += 1) store.nodes.write(id, node(id));

  expect(store.nodes.isBusy).toBe(true);
  await expect.poll(() => store.nodes.isBusy).toBe(false);
  await store.close();
});
