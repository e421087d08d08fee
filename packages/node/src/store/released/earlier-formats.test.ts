import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Writer } from "@destiny/core/wire/writer";
import type { KeptRecord } from "@destiny/signer/journal/kept-records";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { DataFile } from "../file/data-file.ts";
import { dataPath, logRange, METADATA_KEYS, RANGES } from "../file/layout.ts";
import { SealedDatabase } from "../file/sealed-database.ts";
import { accountAfter, type Change, unitOf } from "../file/unit.ts";
import { inspectStore } from "../inspection.ts";
import * as opening from "../opening.ts";
import { Store } from "../store.ts";

const IDENTITY = { cluster: "c".repeat(32), replica: 0 };
const LANE = { instance: 0, kind: 1 };
let parent: string;
let dir: string;

beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), "store-formats-"));
  dir = join(parent, "store");
});

afterEach(() => {
  vi.restoreAllMocks();
  rmSync(parent, { recursive: true, force: true });
});

function open(kept: readonly KeptRecord[], place = dir): Promise<Store> {
  const options = { ...IDENTITY, dir: place, historyBytesMax: 1e6, failed: () => undefined };
  return Store.open({ ...options, recall: async () => kept });
}

function record(epoch: number, seq: number): Change {
  const key = Buffer.concat([logRange(epoch).start, Buffer.of(0, 0, LANE.kind, 0, 0, 0, 0, 0, seq)]);
  return { key, value: Buffer.from(`record ${seq}`), isNew: true };
}

/** A record as the signer's journal has it, at a position of run 4. */
function keptRecord(epoch: number, seq: number, position: number): KeptRecord {
  const change = record(epoch, seq);
  const out = new Writer()
    .u32(1)
    .u32(unitOf([change]).checksum)
    .u32(1);
  return {
    run: 4,
    position,
    bytes: out
      .bytes(change.key)
      .bytes(change.value as Uint8Array)
      .finish(),
  };
}

/** A store with the slots 1 to 5, of which 1 and 2 are history. The file has run 4 up to position 10. */
async function writeEarlierStore(epoch: number): Promise<void> {
  const identity = opening.identityOf(IDENTITY.cluster, 0);
  opening.prepareDirectory(dir);
  await opening.initialise(dir, epoch === 0 ? { ...identity, format: 3 } : { ...identity, format: 4, epoch });
  const database = opening.openDatabase(dir);
  const watermarks = Buffer.from(JSON.stringify([{ instance: 0, seq: 2 }]));
  const unit = unitOf([
    ...[1, 2, 3, 4, 5].map((seq) => record(epoch, seq)),
    ...(epoch === 0 ? [] : [record(0, 99)]),
    { key: METADATA_KEYS.watermarks, value: watermarks, isNew: true },
  ]);
  const account = { ...accountAfter(opening.checkAccount(database, dir), [unit]), run: 4, position: 10 };
  const value = Buffer.from(JSON.stringify(account));
  await database.commit([...unit.operations, { key: METADATA_KEYS.account, value }]);
  await database.close();
  DataFile.fit(dataPath(dir));
}

async function expectWhole(kept: readonly KeptRecord[], epoch: number): Promise<void> {
  const store = await open(kept);
  expect([store.epoch, [...store.records()].map(({ key }) => key.seq)]).toEqual([epoch, [3, 4, 5, 6, 7]]);
  expect(store.range(LANE, 0, 99, 1e6).map(({ value }) => Buffer.from(value).toString())).toEqual(
    [1, 2, 3, 4, 5, 6, 7].map((seq) => `record ${seq}`),
  );
  await store.close();
  const database = opening.openDatabase(dir, true);
  const left = RANGES.earlierLog.flatMap(({ start, end }) => [...database.keys(start, end)]);
  expect([opening.identityIn(database, dir).format, left]).toEqual([5, []]);
  await database.close();
}

test.each([0, 3])(
  "the log of epoch %i is converted with what only the signer has, after a crash at any step",
  async (epoch) => {
    const kept = [keptRecord(epoch, 5, 10), keptRecord(epoch, 6, 11), keptRecord(epoch, 7, 12)];
    await writeEarlierStore(epoch);
    expect(await inspectStore(dir)).toMatchObject({ damage: [], records: [{ records: 5 }] });
    cpSync(dir, join(parent, "original"), { recursive: true });
    const { commit } = SealedDatabase.prototype;
    let crashes = 0;
    for (let hasCrashed = true; hasCrashed; crashes += Number(hasCrashed)) {
      rmSync(dir, { recursive: true });
      cpSync(join(parent, "original"), dir, { recursive: true });
      let left = crashes;
      vi.spyOn(SealedDatabase.prototype, "commit").mockImplementation(function (this: SealedDatabase, all) {
        left -= 1;
        return left < 0 ? Promise.reject(new Error("power failure")) : commit.call(this, all);
      });
      await open(kept).then(
        (store) => store.close(),
        () => undefined,
      );
      hasCrashed = left < 0;
      vi.restoreAllMocks();
      await expectWhole(kept, epoch);
    }
    expect(crashes).toBe(3);
  },
);

test("a store of an earlier format is refused if the signer's records do not continue it", async () => {
  await writeEarlierStore(0);
  for (const kept of [keptRecord(0, 7, 12), { ...keptRecord(0, 7, 1), run: 5 }])
    await expect(open([kept])).rejects.toThrow(/old copy.*Move that folder aside/);
  expect(await inspectStore(dir)).toMatchObject({ damage: [], records: [{ records: 5 }] });
});

test("an old copy of the folder is refused, and a new folder in its place is not", async () => {
  let kept: KeptRecord[] = [];
  const write = async (seq: number, place = dir): Promise<number[]> => {
    const store = await open(kept, place);
    store.append({ ...LANE, seq }, Uint8Array.of(seq));
    await store.flush();
    kept = [{ run: store.run, position: store.durablePosition, bytes: new Uint8Array(0) }];
    const seqs = [...store.records()].map(({ key }) => key.seq);
    return store.close().then(() => seqs);
  };
  await write(1);
  cpSync(dir, join(parent, "copy"), { recursive: true });
  expect(await write(2)).toEqual([1, 2]);
  await expect(write(3, join(parent, "copy"))).rejects.toThrow(/old copy/);
  expect([await write(7, join(parent, "new")), await write(8, join(parent, "new"))]).toEqual([[7], [7, 8]]);
  await expect(write(9)).rejects.toThrow(/old copy/);
});
