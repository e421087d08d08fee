import { compareBytes } from "../kernel/bytes.ts";
import { present } from "../kernel/invariant.ts";
import { RESERVED } from "../service/storage/entries.ts";
import { WORK, type WorkMeter } from "../service/values/work.ts";
import type { Position } from "../state-tree/sorted-entries.ts";
import type { Entries } from "../state-tree/state-tree.ts";
import { contains, type Interval } from "./bytes.ts";
import { SortedPart, valueAt, type Walk } from "./sorted-part.ts";

/** The kinds of the store's own entries: the byte after {@link RESERVED} in their keys. Only level 9 has nodes. */
export const RecordKind = {
  Header: 0,
  IndexNode: 1,
  LeaseKeysNode: 2,
  Lease: 3,
  LeaseCount: 4,
  FirstRevision: 5,
  Deletion: 6,
  ChosenLeaseId: 12,
  Import: 13,
  RevisionChunk: 16,
  ListedLeasesNode: 17,
  VersionNode: 24,
  ChunkDirectory: 25,
  KeyRevisions: 26,
  LeaseKey: 27,
  ListedLease: 28,
  Version: 29,
} as const;
export type RecordKind = (typeof RecordKind)[keyof typeof RecordKind];

/** The key of one of the store's own entries. */
export function recordKey(record: RecordKind, name: ArrayLike<number> = []): Uint8Array {
  const key = new Uint8Array(2 + name.length);
  key[0] = RESERVED;
  key[1] = record;
  for (let i = 0; i < name.length; i += 1) key[2 + i] = name[i] as number;
  return key;
}

/** Where a structure keeps its entries. */
export type Records = Pick<PendingWrites, "get" | "set" | "walk" | "work">;

/** The start of a walk, or a count. No range then counts more than it did in the index of feature level 9. */
const SEARCH_UNITS = 1;
/** A walk or a count looks at this many cached entries for one unit of work. */
const CACHED_ENTRIES_PER_UNIT = 64;

interface Write {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

interface CachedEntry extends Write {
  readonly isWritten: boolean;
  /** Where the sorted tree has the key, if the key was searched. */
  readonly at: Position | undefined;
}

/**
 * The writes of one operation, which reach the entries only at `commit`. An operation that throws therefore
 * changes nothing.
 */
export class PendingWrites {
  readonly work: WorkMeter;
  readonly #entries: Entries;
  /** Undefined while the state tree has no order. */
  readonly #sorted: SortedPart | undefined;
  /** Caches the writes, and also the reads of the store's own entries, which an operation often repeats. */
  readonly #cache = new Map<string, CachedEntry>();
  readonly #discarded: Uint8Array[] = [];
  #hasWrites = false;
  /** The last search of a user's key, which a write of that key usually follows. */
  #searched: Pick<CachedEntry, "key" | "at"> | undefined;

  constructor(entries: Entries, work: WorkMeter = { units: 0 }) {
    this.work = work;
    this.#entries = entries;
    const sorted = entries.sorted?.();
    this.#sorted = sorted && new SortedPart(sorted);
  }

  /** Whether keys can be walked and counted. */
  get isSorted(): boolean {
    return this.#sorted !== undefined;
  }

  /** As `Entries.readAhead`. */
  readAhead(keys: () => readonly Uint8Array[]): void {
    this.#entries.readAhead?.(keys);
  }

  /**
   * Reads a value, including pending writes. The result is a view that is valid until `commit`. A view that
   * `isBrief` must not be given to `set`.
   */
  get(key: Uint8Array, isBrief = false): Uint8Array | undefined {
    const isOwn = key[0] === RESERVED;
    const name = isOwn || this.#hasWrites ? nameOf(key) : null;
    const known = name === null ? undefined : this.#cache.get(name);
    this.work.units += WORK.read + key.length / WORK.scannedBytesPerUnit;
    if (known !== undefined) return known.value;
    const at = this.#sorted?.find(key);
    const value = at === undefined || isLong(at) ? this.#entries.get(key, isBrief) : valueAt(at, isBrief);
    this.work.units += (value?.length ?? 0) / WORK.readBytesPerUnit;
    if (isOwn) this.#cache.set(name as string, { key, value, isWritten: false, at });
    else this.#searched = { key, at };
    return value;
  }

  /**
   * Buffers a write; undefined deletes the key. Neither argument may be a view of a value that the operation
   * also writes.
   */
  set(key: Uint8Array, value: Uint8Array | undefined, units: number = WORK.write): void {
    const name = nameOf(key);
    const at = key === this.#searched?.key ? this.#searched.at : this.#cache.get(name)?.at;
    this.#cache.set(name, { key, value, isWritten: true, at });
    this.#hasWrites = true;
    this.work.units += units + (value?.length ?? 0) / WORK.readBytesPerUnit;
  }

  /** Deletes a key that the operation neither writes nor reads again. This spares the entry in the cache. */
  discard(key: Uint8Array): void {
    this.#discarded.push(key);
    this.work.units += WORK.write;
  }

  /** As {@link SortedPart.walk}, including pending writes. Its views must not be given to `set`. */
  walk(interval: Interval, reverse: boolean, sharedBytes = 0): Walk {
    const nextStored = present(this.#sorted, "a sorted tree").walk(interval, reverse, sharedBytes);
    const step: Walk = () => {
      this.work.units += WORK.key;
      return nextStored();
    };
    this.work.units += SEARCH_UNITS;
    const written = this.#writtenWithin(interval).map((each) => ({
      key: each.key.subarray(sharedBytes),
      value: each.value,
    }));
    return written.length === 0 ? step : merged(step, written, reverse ? -1 : 1);
  }

  /** The number of keys in an interval, including pending writes. */
  count(interval: Interval): number {
    const sorted = present(this.#sorted, "a sorted tree");
    let count = sorted.count(interval);
    this.work.units += SEARCH_UNITS;
    for (const { key, value, at = sorted.find(key) } of this.#writtenWithin(interval))
      count += Number(value !== undefined) - Number(at.isFound);
    return count;
  }

  /** The order of the writes follows from the operation alone, as the shape of the sorted tree requires. */
  commit(): void {
    for (const key of this.#discarded) this.#entries.delete(key);
    for (const { key, value, isWritten, at } of this.#cache.values()) {
      if (!isWritten) continue;
      if (at !== undefined) this.#sorted?.write(key, value, at);
      else if (value === undefined) this.#entries.delete(key);
      else this.#entries.put(key, value);
    }
  }

  #writtenWithin(interval: Interval): CachedEntry[] {
    if (!this.#hasWrites) return [];
    const written: CachedEntry[] = [];
    for (const entry of this.#cache.values())
      if (entry.isWritten && contains(interval, entry.key)) written.push(entry);
    this.work.units += this.#cache.size / CACHED_ENTRIES_PER_UNIT + written.length * WORK.key;
    return written;
  }
}

/** The tree knows whether such a value needs a copy, and a second search costs less than a needless one. */
function isLong({ isFound, valueStart, end }: Position): boolean {
  return isFound && end - valueStart > 4_096;
}

/** Lays writes over a walk that ascends for the sign 1, and descends for -1. */
function merged(nextStored: Walk, written: Write[], sign: 1 | -1): Walk {
  const waiting = written.sort((a, b) => sign * compareBytes(b.key, a.key));
  let stored = nextStored();
  const orderOf = ({ key }: Write): number =>
    stored === undefined ? -1 : sign * compareBytes(key, stored.key);
  return () => {
    for (let write = waiting.at(-1); write !== undefined && orderOf(write) <= 0; write = waiting.at(-1)) {
      if (orderOf(write) === 0) stored = nextStored();
      waiting.pop();
      if (write.value !== undefined) return { key: write.key, value: write.value };
    }
    const entry = stored;
    stored &&= nextStored();
    return entry;
  };
}

/** A key as text with one character for each byte. */
export function nameOf(key: Uint8Array): string {
  return String.fromCharCode.apply(null, key as unknown as number[]);
}
