import type { Digest } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { byEntry, type EntryChange } from "./journal.ts";
import { type Payment, paidBy, paymentsAfter } from "./payers.ts";

/**
 * The first byte of a key: the payments for an entry, the usage of an identity, or the usage of all identities.
 */
const Kind = { Payments: 1, Usage: 2, Total: 3 } as const;
const TOTAL_KEY = Uint8Array.of(Kind.Total);
/** A digest and a size. */
const PAYMENT_BYTES = 36;

/** Records what identities with a share pay for each entry, so that they get the room back whoever deletes it. */
export class Owners {
  readonly #records: Entries;

  constructor(records: Entries) {
    this.#records = records;
  }

  get isEmpty(): boolean {
    return this.#read(TOTAL_KEY) === 0;
  }

  /** What an identity pays for all entries. */
  usageOf(identity: Digest): number {
    return this.#read(keyOf(Kind.Usage, identity));
  }

  /** By how much these changes of an identity would raise its usage. */
  growthOf(identity: Digest, changes: readonly EntryChange[]): number {
    return resized(changes).reduce((sum, change) => {
      const before = this.paymentsOf(change.name);
      return sum + paidBy(paymentsAfter(before, change, identity), identity) - paidBy(before, identity);
    }, 0);
  }

  /** Records the changes of a command. `writer` is undefined for an identity without a share. */
  record(changes: readonly EntryChange[], writer: Digest | undefined): void {
    for (const change of resized(changes)) {
      const before = this.paymentsOf(change.name);
      this.replace(change.name, before, paymentsAfter(before, change, writer));
    }
  }

  /** Gives back what is paid beyond an entry's new size, for a write of a conversion. The size of a deleted entry is 0. */
  fit(name: Digest, bytes: number): void {
    const before = this.paymentsOf(name);
    this.replace(name, before, paymentsAfter(before, { bytesBefore: bytes, bytesAfter: bytes }, undefined));
  }

  protected paymentsOf(name: Digest): Payment[] {
    const record = this.#records.get(keyOf(Kind.Payments, name));
    if (record === undefined) return [];
    const input = new Reader(record);
    return Array.from({ length: record.length / PAYMENT_BYTES }, () => ({
      payer: input.digest(),
      bytes: input.u32(),
    }));
  }

  protected replace(name: Digest, before: readonly Payment[], after: readonly Payment[]): void {
    const payers = new Set([...before, ...after].map(({ payer }) => payer));
    const changed = [...payers].filter((payer) => paidBy(after, payer) !== paidBy(before, payer));
    if (changed.length === 0) return;
    const key = keyOf(Kind.Payments, name);
    const out = new Writer(PAYMENT_BYTES * after.length);
    for (const { payer, bytes } of after) out.digest(payer).u32(bytes);
    if (after.length === 0) this.#records.delete(key);
    else this.#records.put(key, out.finish());
    for (const payer of changed) this.#addUsage(payer, paidBy(after, payer) - paidBy(before, payer));
  }

  #addUsage(identity: Digest, bytes: number): void {
    for (const key of [keyOf(Kind.Usage, identity), TOTAL_KEY]) {
      const sum = this.#read(key) + bytes;
      if (sum === 0) this.#records.delete(key);
      else this.#records.put(key, new Writer(6).u48(sum).finish());
    }
  }

  #read(key: Uint8Array): number {
    const record = this.#records.get(key);
    return record === undefined ? 0 : new Reader(record).u48();
  }
}

/** The rule of feature level 9: the identity that has created or enlarged an entry last pays for all of it. */
export class LastWriters extends Owners {
  override growthOf(identity: Digest, changes: readonly EntryChange[]): number {
    return changes.reduce((sum, { name, bytesBefore, bytesAfter }) => {
      const [owned] = this.paymentsOf(name);
      if (owned?.payer === identity) return sum + bytesAfter - owned.bytes;
      return bytesAfter > bytesBefore ? sum + bytesAfter : sum;
    }, 0);
  }

  override record(changes: readonly EntryChange[], writer: Digest | undefined): void {
    for (const { name, bytesBefore, bytesAfter } of changes) {
      if (bytesAfter === bytesBefore) continue;
      const before = this.paymentsOf(name);
      const payer = bytesAfter > bytesBefore ? writer : before[0]?.payer;
      this.replace(name, before, []);
      if (bytesAfter > 0 && payer !== undefined) this.replace(name, [], [{ payer, bytes: bytesAfter }]);
    }
  }

  override fit(name: Digest, bytes: number): void {
    if (bytes === 0) super.fit(name, 0);
  }
}

function resized(changes: readonly EntryChange[]): EntryChange[] {
  return byEntry(changes).filter(({ bytesBefore, bytesAfter }) => bytesAfter !== bytesBefore);
}

function keyOf(kind: number, name: Digest): Uint8Array {
  return new Writer(33).u8(kind).digest(name).finish();
}
