import { copyFileSync, cpSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RecordKeeper } from "@destiny/signer/connection/subsystem";
import { type KeepFrame, type KeptRecord, KeptRecords } from "@destiny/signer/journal/kept-records";
import { afterEach, beforeEach, expect, test } from "vitest";
import { METADATA_KEYS } from "../file/layout.ts";
import { openDatabase } from "../opening.ts";
import { Store } from "../store.ts";
import type { StoredAccount } from "./unit.ts";

let parent: string;
let dir: string;

beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), "store-ahead-"));
  dir = join(parent, "store");
});

afterEach(() => rmSync(parent, { recursive: true, force: true }));

/** What the keeper's disk held at one moment. */
interface KeptState {
  readonly records: readonly KeptRecord[];
  /** What it had been told that the file has. */
  readonly released: number;
}

/** A keeper that remembers all that its disk ever held. */
class MemoryKeeper implements RecordKeeper {
  readonly states: KeptState[] = [];
  readonly #kept = new KeptRecords();
  isBroken = false;

  constructor(records: readonly KeptRecord[] = []) {
    for (const record of records) this.#kept.add(record);
  }

  async keep({ run, released, records }: KeepFrame): Promise<void> {
    if (this.isBroken) throw new Error("gone");
    this.#kept.release(run, released);
    for (const record of records) this.#kept.add({ ...record, bytes: record.bytes.slice() });
    this.states.push({ records: [...this.#kept.all], released });
  }

  async recall(): Promise<readonly KeptRecord[]> {
    return this.#kept.all;
  }
}

function open(keeper: RecordKeeper, place = dir): Promise<Store> {
  const failed = (failure: Error): never => {
    throw failure;
  };
  const identity = { cluster: "c".repeat(32), replica: 0 };
  return Store.open({ dir: place, ...identity, historyBytesMax: 1e6, keeper: async () => keeper, failed });
}

function append(store: Store, seq: number, length = 100): void {
  store.append({ instance: 0, kind: 1, seq }, Buffer.alloc(length, `${seq},`));
}

/** The sequence numbers of all records, each of which must be whole. */
function seqsIn(store: Store): number[] {
  return [...store.records()].map(({ key, value }) => {
    expect(Buffer.alloc(value.length, `${key.seq},`).equals(value), `record ${key.seq}`).toBe(true);
    return key.seq;
  });
}

function upTo(last: number): number[] {
  return Array.from({ length: last }, (_, index) => index + 1);
}

/** How many units of its run the file in this directory has. */
async function positionOf(place: string): Promise<number> {
  const database = openDatabase(place);
  const account = database.readJson<StoredAccount>(METADATA_KEYS.account);
  await database.close();
  return account?.position ?? 0;
}

test("whatever a power failure leaves of the file and of the keeper's disk, all that was durable is there, in order", async () => {
  const keeper = new MemoryKeeper();
  const store = await open(keeper);
  const copies: string[] = [];
  let groups = -1;
  const copy = (): void => {
    if (store.statistics().groups === groups) return;
    groups = store.statistics().groups;
    const place = join(parent, `copy-${copies.length}`);
    mkdirSync(place);
    copyFileSync(join(dir, "data.mdb"), join(place, "data.mdb"));
    copies.push(place);
  };
  copy();
  store.onDurable(copy);
  for (let seq = 1; seq <= 24; seq += 1) {
    // Every eighth is too long for the keeper: the file has to take it, and all before it, first.
    append(store, seq, seq % 8 === 0 ? 200_000 : 100);
    if (seq % 3 === 0) await store.whenDurable(store.barrier());
    if (seq === 20) await new Promise((resolve) => setTimeout(resolve, 300));
  }
  await store.close();

  const outcomes = { whole: 0, refused: 0 };
  for (const file of copies) {
    const stored = await positionOf(file);
    for (const { records, released } of keeper.states) {
      const place = join(parent, "after");
      cpSync(file, place, { recursive: true });
      const opened = await open(new MemoryKeeper(records), place).catch((error: Error) => error);
      if (opened instanceof Store) {
        expect(seqsIn(opened)).toEqual(upTo(Math.max(stored, records.at(-1)?.position ?? 0)));
        await opened.close();
        outcomes.whole += 1;
      } else {
        // It cannot happen: the keeper had been told that the file has more.
        expect(released).toBeGreaterThan(stored);
        expect(opened.message).toMatch(/old copy/);
        outcomes.refused += 1;
      }
      rmSync(place, { recursive: true });
    }
  }
  expect(outcomes.whole).toBeGreaterThan(20);
  expect(outcomes.refused).toBeGreaterThan(5);
}, 120_000);

test("a crash while it takes over what the keeper has changes nothing: it is done again", async () => {
  const keeper = new MemoryKeeper();
  const store = await open(keeper);
  cpSync(dir, join(parent, "copy"), { recursive: true });
  for (const seq of [1, 2, 3]) append(store, seq);
  await store.whenDurable(3);
  const left = new MemoryKeeper(keeper.states.at(-1)?.records);
  await store.close();

  const again = await open(left, join(parent, "copy"));
  expect(seqsIn(again)).toEqual([1, 2, 3]);
  await again.close();
  const third = await open(left, join(parent, "copy"));
  append(third, 4);
  await third.whenDurable(1);
  expect(left.states.at(-1)?.records.at(-1)).toMatchObject({ run: 3, position: 1 });
  await third.close();
  const last = await open(left, join(parent, "copy"));
  expect(seqsIn(last)).toEqual([1, 2, 3, 4]);
  await last.close();
});

test("an old copy of the folder is refused, and a new folder in its place is not", async () => {
  const keeper = new MemoryKeeper();
  const first = await open(keeper);
  append(first, 1);
  await first.close();
  cpSync(dir, join(parent, "copy"), { recursive: true });
  const second = await open(keeper);
  append(second, 2);
  await second.close();

  await expect(open(keeper, join(parent, "copy"))).rejects.toThrow(/old copy.*Move that folder aside/);
  for (const seqs of [[], [7]]) {
    const fresh = await open(keeper, join(parent, "new"));
    expect(seqsIn(fresh)).toEqual(seqs);
    append(fresh, 7);
    await fresh.close();
  }
  await expect(open(keeper)).rejects.toThrow(/old copy/);
});

test("without its keeper the file alone makes records durable", async () => {
  const keeper = new MemoryKeeper();
  const store = await open(keeper);
  keeper.isBroken = true;
  append(store, 1);
  await store.whenDurable(1);
  append(store, 2);
  await store.whenDurable(2);
  await store.close();
  const again = await open(new MemoryKeeper());
  expect(seqsIn(again)).toEqual([1, 2]);
  await again.close();
});
