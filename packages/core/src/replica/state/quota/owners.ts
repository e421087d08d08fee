import type { Digest } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { EntryChange } from "./journal.ts";

/**
 * The first byte of a key: the owner of an entry, the usage of an identity, or the usage of all identities.
 */
const Kind = { Owner: 1, Usage: 2, Total: 3 } as const;
const TOTAL_KEY = Uint8Array.of(Kind.Total);

/**
 * Records which identity with a share created or enlarged each entry last, so that the identity gets the room
 * back whoever deletes the entry.
 */
export class Owners {
  readonly #records: Entries;

  constructor(records: Entries) {
    this.#records = records;
  }

  get isEmpty(): boolean {
    return this.#read(TOTAL_KEY) === 0;
  }

  /** The size of the entries that an identity owns. */
  usageOf(identity: Digest): number {
    return this.#read(keyOf(Kind.Usage, identity));
  }

  /** By how much these changes of an identity would raise its usage. */
  growthOf(identity: Digest, changes: readonly EntryChange[]): number {
    return changes.reduce((sum, { name, bytesBefore, bytesAfter }) => {
      const owned = this.#find(name);
      if (owned?.owner === identity) return sum + bytesAfter - owned.bytes;
      return bytesAfter > bytesBefore ? sum + bytesAfter : sum;
    }, 0);
  }

  /** Records a change. `writer` is undefined for an identity without a share. */
  record({ name, bytesBefore, bytesAfter }: EntryChange, writer: Digest | undefined): void {
    if (bytesAfter === bytesBefore) return;
    const owner = bytesAfter > bytesBefore ? writer : this.#find(name)?.owner;
    this.release(name);
    if (bytesAfter === 0 || owner === undefined) return;
    this.#records.put(keyOf(Kind.Owner, name), new Writer(36).digest(owner).u32(bytesAfter).finish());
    this.#addUsage(owner, bytesAfter);
  }

  /** Takes an entry from its owner, if it has one. */
  release(name: Digest): void {
    const owned = this.#find(name);
    if (owned === undefined) return;
    this.#records.delete(keyOf(Kind.Owner, name));
    this.#addUsage(owned.owner, -owned.bytes);
  }

  #find(name: Digest): { readonly owner: Digest; readonly bytes: number } | undefined {
    const record = this.#records.get(keyOf(Kind.Owner, name));
    const input = record && new Reader(record);
    return input && { owner: input.digest(), bytes: input.u32() };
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

function keyOf(kind: number, name: Digest): Uint8Array {
  return new Writer(33).u8(kind).digest(name).finish();
}
