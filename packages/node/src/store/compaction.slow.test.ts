import fs, { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type Compaction, type CompactionOptions, compactStore } from "./compaction.ts";
import { Store } from "./store.ts";

const hooks = { beforeRename: (): void => undefined, afterRename: (): void => undefined };
const { renameSync } = fs;

const IDENTITY = { cluster: "c".repeat(32), replica: 0, keptKinds: [9] };
const NODES = 600;
const IDS = Array.from({ length: NODES }, (_, at) => at + 1);
/** The nodes that the second checkpoint still has. */
const SURVIVORS = IDS.filter((id) => id % 100 === 0);
let parent: string;
let dir: string;

beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), "compaction-"));
  dir = join(parent, "store");
  // Node loads the modules of unit tests itself, so `vi.mock` is not available.
  fs.renameSync = (from, to) => {
    hooks.beforeRename();
    renameSync(from, to);
    hooks.afterRename();
  };
  syncBuiltinESMExports();
});

afterEach(() => {
  hooks.beforeRename = hooks.afterRename = () => undefined;
  fs.renameSync = renameSync;
  syncBuiltinESMExports();
  rmSync(parent, { recursive: true });
});

function open(place: string): Promise<Store> {
  return Store.open({ ...IDENTITY, dir: place, historyBytesMax: 1e9, failed: () => undefined });
}

function compact(options: Partial<CompactionOptions> = {}): Promise<Compaction> {
  return compactStore({ ...IDENTITY, dir, stableSeqIn: () => 20, ...options });
}

function bytesOf(number: number): Uint8Array {
  return new Uint8Array(Buffer.alloc(3_000, `${number},`));
}

/** Checkpoint 10 has many nodes and checkpoint 20 few. The log up to 20 is retained, and slot 21 is live. */
async function fill(): Promise<void> {
  const store = await open(dir);
  for (const id of IDS) store.nodes.write(id, bytesOf(id));
  for (let seq = 1; seq <= 21; seq += 1) store.append({ instance: 0, kind: 1, seq }, bytesOf(seq));
  store.append({ instance: 0, kind: 9, seq: 0 }, bytesOf(0));
  for (const seq of [10, 20]) {
    const nodes = { end: NODES + 1, dropped: seq === 10 ? [] : IDS.filter((id) => !SURVIVORS.includes(id)) };
    const pages = [{ index: 0, bytes: bytesOf(seq) }];
    store.saveCheckpoint({ seq, cut: [], meta: bytesOf(seq), pages, pageCount: 1, nodes, kept: [10] });
  }
  store.retire([{ instance: 0, seq: 20 }]);
  await store.close();
}

async function expectLiveData(place: string): Promise<void> {
  const store = await open(place);
  try {
    expect([...store.records()].map(({ value }) => new Uint8Array(value))).toEqual([bytesOf(21), bytesOf(0)]);
    expect(store.loadCheckpoint()?.seq).toBe(20);
    expect(new Uint8Array(store.page(20, 0) ?? [])).toEqual(bytesOf(20));
    for (const id of SURVIVORS) expect(store.nodes.read(id)).toEqual(bytesOf(id));
    expect(store.nodes.end).toBe(NODES + 1);
  } finally {
    await store.close();
  }
  expect(readdirSync(place).filter((name) => name.startsWith("compact"))).toEqual([]);
}

test("compaction gives back the space of deleted data and of the retained log, and keeps all live data", async () => {
  await fill();
  const { bytesBefore, bytesAfter } = await compact();
  expect(bytesBefore).toBeGreaterThan(2_000_000);
  expect(bytesAfter).toBeLessThan(200_000);
  await expectLiveData(dir);
});

test("the stable checkpoint stays whole beside a newer one that is not stable", async () => {
  await fill();
  await compact({ stableSeqIn: () => 10 });
  const store = await open(dir);
  expect(new Uint8Array(store.page(10, 0) ?? [])).toEqual(bytesOf(10));
  expect(IDS.filter((id) => store.nodes.read(id) === undefined)).toEqual([]);
  await store.close();
});

test("a crash at any step of a compaction, and another one during its recovery, loses nothing", async () => {
  await fill();
  await compact({ stableSeqIn: () => 10 }); // Smaller files are copied faster.
  const crashed: string[] = [];
  const copyAtRenames = (place: string | null): void => {
    hooks.beforeRename = hooks.afterRename = () => {
      if (place === null) return;
      crashed.push(join(parent, `crashed-${crashed.length}`));
      cpSync(place, crashed.at(-1) as string, { recursive: true });
    };
  };
  copyAtRenames(dir);
  await compact();
  const first = crashed.length;
  for (const [at, place] of crashed.entries()) {
    copyAtRenames(at < first ? place : null);
    await expectLiveData(place);
  }
  expect(first).toBe(6);
  expect(crashed.length).toBeGreaterThan(first);
});

test("a store that is in use or damaged is refused and left as it is", async () => {
  await fill();
  const store = await open(dir);
  await expect(compact()).rejects.toThrow(/in use by another process/);
  await store.close();
  const damaged = readFileSync(join(dir, "nodes.dat")).fill(1);
  writeFileSync(join(dir, "nodes.dat"), damaged);
  await expect(compact()).rejects.toThrow(/is damaged/);
  expect(readFileSync(join(dir, "nodes.dat")).equals(damaged)).toBe(true);
  expect(readdirSync(dir)).not.toContain("compacting");
});
