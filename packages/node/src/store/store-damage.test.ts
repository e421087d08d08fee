import fs, {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { DamagedRecordError } from "@destiny/core/log/log-format";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { inspectStore } from "./inspection.ts";
import { Store } from "./store.ts";

let dir: string;
let file: string;
let segment: string;
/** The files that the store has reported as damaged. */
let reported: string[];

beforeEach(() => {
  reported = [];
  dir = mkdtempSync(join(tmpdir(), "store-damage-"));
  file = join(dir, "data.mdb");
  segment = join(dir, "log", "000000000000000.log");
});

afterEach(() => rmSync(dir, { recursive: true, force: true }));

function open(segmentBytes?: number): Promise<Store> {
  const failed = (failure: Error): never => {
    throw failure;
  };
  const damaged = (path: string): void => void reported.push(path);
  return Store.open({
    dir,
    segmentBytes,
    damaged,
    cluster: "c".repeat(32),
    replica: 0,
    historyBytesMax: 1e6,
    failed,
  });
}

const SEQ = 5;

/** A store with records 1 to 9 and one page, all with bytes that occur nowhere else. */
async function written(length: number): Promise<void> {
  const store = await open();
  for (let seq = 1; seq < 10; seq += 1)
    store.append({ instance: 2, kind: 3, seq }, textOf(`record ${seq}.`, length));
  await store.flush();
  // A later group shows that the first one was complete.
  store.append({ instance: 2, kind: 4, seq: 1 }, Buffer.from("the last record"));
  const pages = [{ index: 0, bytes: textOf("page 0.", length) }];
  store.saveCheckpoint({ seq: 1, cut: [], meta: Buffer.from("meta!"), pages, pageCount: 1 });
  await store.close();
}

function textOf(text: string, length: number): Buffer {
  return Buffer.alloc(length, text);
}

/** Flips one bit wherever the text occurs: LMDB may have copies on pages that are free now. */
function flipBitIn(text: string | Buffer, path = file): void {
  const bytes = readFileSync(path);
  let found = 0;
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) {
    bytes[at + 3] = (bytes[at + 3] ?? 0) ^ 1;
    found += 1;
  }
  expect(found).toBeGreaterThan(0);
  writeFileSync(path, bytes);
}

test.each([100, 5_000, 500_000])(
  "a flipped bit in a record of %i bytes is found, and its key named",
  async (length) => {
    await written(length);
    flipBitIn(textOf(`record ${SEQ}.`, 60).toString(), segment);

    const store = await open();
    const read: number[] = [];
    let error: unknown;
    try {
      for (const { key } of store.records()) read.push(key.seq);
    } catch (caught) {
      error = caught;
    }
    expect(read).toEqual([1, 2, 3, 4]);
    expect(error).toBeInstanceOf(DamagedRecordError);
    expect((error as DamagedRecordError).key).toEqual({ instance: 2, kind: 3, seq: SEQ });
    expect(store.range({ instance: 2, kind: 3 }, 4, 6, 1e9).map(({ seq }) => seq)).toEqual([4, 6]);
    await store.close();

    const { damage, records } = await inspectStore(dir);
    expect(damage).toEqual([expect.stringContaining("instance 2, kind 3, sequence number 5")]);
    expect(records[0]?.records).toBe(9);
  },
);

test("a flipped bit in a page or in what came with the checkpoint is found", async () => {
  await written(5_000);
  flipBitIn(textOf("page 0.", 60).toString());
  const store = await open();
  expect(() => store.loadCheckpoint()?.page(0)).toThrow(DamagedRecordError);
  await store.close();
  flipBitIn("meta!");
  await expect(open()).rejects.toThrow(ConfigurationError);
});

test.each<[string, () => void]>([
  ["a page's key has changed", () => flipBitIn(Buffer.of(2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1))],
  ["a record's key has changed", () => flipBitIn(Buffer.of(2, 0, 3, 0, SEQ, 0, 0, 0, 0, 0), segment)],
  ["the last record has changed", () => flipBitIn("the last record", segment)],
  ["the log is cut", () => truncateSync(segment, 500)],
  ["the log is missing", () => rmSync(join(dir, "log"), { recursive: true })],
])("a store is refused if %s", async (_, damage) => {
  await written(100);
  damage();
  await expect(open()).rejects.toThrow(/is damaged/);
  expect((await inspectStore(dir)).damage).not.toEqual([]);
});

test("a file cut short anywhere is refused before it is mapped", async () => {
  await written(20_000);
  const { size } = statSync(file);
  for (const length of [24_000, 8_192, 8_191, 4_096, 200, 1, 0]) {
    expect(length).toBeLessThan(size);
    truncateSync(file, length);
    await expect(open()).rejects.toThrow(/is damaged: .*Move the directory aside/);
    await expect(open()).rejects.toBeInstanceOf(ConfigurationError);
  }
});

test("a damaged header is refused: LMDB would go back to the commit before", async () => {
  await written(100);
  const sound = readFileSync(file);
  const transaction = (page: number): number => page * 4_096 + 152;
  const newest = sound.readBigUInt64LE(transaction(0)) > sound.readBigUInt64LE(transaction(1)) ? 0 : 1;
  for (const offset of [24, 48, 144 + 3, 152, 152 + 5]) {
    const bytes = Buffer.from(sound);
    const at = newest * 4_096 + offset;
    bytes[at] = (bytes[at] ?? 0) ^ 2;
    writeFileSync(file, bytes);
    await expect(open(), `offset ${offset}`).rejects.toThrow(ConfigurationError);
  }
});

test.each<[string, (path: string) => void]>([
  ["has a flipped bit", (path) => flipBitIn("record 3.", path)],
  ["is cut short", (path) => truncateSync(path, 10)],
  ["is missing", (path) => rmSync(path)],
  [
    "cannot be read",
    (path) => {
      rmSync(path);
      mkdirSync(path);
    },
  ],
])("a retired segment that %s is reported once and left out, also after a restart", async (_, damage) => {
  const lane = { instance: 2, kind: 3 };
  let store = await open(1_000);
  for (let seq = 1; seq < 10; seq += 1) {
    store.append({ ...lane, seq }, textOf(`record ${seq}.`, 1_000));
    store.retire([{ instance: 2, seq }]);
    await store.flush();
  }
  const path = join(dir, "log", readdirSync(join(dir, "log")).sort()[2] ?? "");
  damage(path);
  const served = (first: number): number[] => store.range(lane, first, 5, 1e9).map(({ seq }) => seq);
  expect([served(1), served(3)]).toEqual([
    [1, 2, 4, 5],
    [4, 5],
  ]);
  expect(reported).toEqual([path]);
  await store.close();

  store = await open(1_000);
  expect(served(3)).toEqual([4, 5]);
  expect(reported).toHaveLength(2);
  await store.close();
  expect(await inspectStore(dir)).toMatchObject({ damage: [], historyDamage: { length: 1 } });
});

test("an opening writes the log's last group and LMDB's headers again, because their sync may have failed", async () => {
  await written(100);
  const headers = readFileSync(file).subarray(0, 8_192);
  const write = vi.spyOn(fs, "writeSync");
  syncBuiltinESMExports();
  try {
    await (await open()).close();
    const writes = write.mock.calls.map(([, bytes]) => Buffer.from(bytes));
    const isWritten = (part: string | Buffer): boolean => writes.some((bytes) => bytes.includes(part));
    expect(["the last record", headers, "record 9."].map(isWritten)).toEqual([true, true, false]);
  } finally {
    write.mockRestore();
    syncBuiltinESMExports();
  }
});
