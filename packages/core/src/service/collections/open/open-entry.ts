import type { EntryBytes, Position } from "../../../state-tree/sorted-entries.ts";
import { compareRanges } from "../../../wire/byte-ranges.ts";
import type { ValueOwner } from "../../storage/lookups.ts";
import type { Json } from "../../values/canonical-json.ts";
import { KeyBytes } from "../key-bytes.ts";

/** The entries whose keys have one prefix. The prefix precedes the key's bytes in memory. */
export interface Prefixed {
  readonly prefix: string;
  readonly prefixBytes: number;
  /** A hash of the prefix. */
  readonly seed: number;
}

/** What a command knows of one entry. The command has one such record for each key, and so searches a key once. */
export class OpenEntry extends KeyBytes {
  readonly space: Prefixed;
  /** The entry as the state has it; null until it is searched. */
  stored: Position | null = null;
  /** The key and the row that the command has written. For a deletion, only the key. */
  written: EntryBytes | null = null;
  isDeleted = false;
  /** Whether the command has ever deleted the entry. Ranges then pass over the stored entry. */
  wasDeleted = false;
  /** For each direction: a stored entry up to which the command has deleted all from this one on. */
  deletedUpTo: [ascending: Position | null, descending: Position | null] | null = null;
  /** The object that the command holds, and may change in place. */
  held: HeldValue | null = null;
  nextInBucket: OpenEntry | null = null;

  constructor(space: Prefixed, bytes: Uint8Array, start: number, end: number) {
    super(bytes, start, end);
    this.space = space;
  }

  /** The present row of an entry that has been searched; null if the key has none. */
  get row(): EntryBytes | null {
    if (this.written !== null) return this.isDeleted ? null : this.written;
    return (this.stored as Position).isFound ? this.stored : null;
  }
}

/** An object that the running command got from a collection or set in a collection. */
export interface HeldValue {
  readonly owner: ValueOwner<HeldValue>;
  /** The entry, which holds this value until it is set anew or deleted. */
  readonly name: OpenEntry;
  readonly value: Json;
  /** Freezes the value, which has not changed since it was last saved. */
  freeze(): void;
}

const BUCKETS = 2_048;
/** Callers choose keys, and can make their hashes collide. Further entries of a bucket are found by their texts. */
const BUCKET_ENTRIES_MAX = 4;

/** The entries that the running command has used, by their keys' bytes. */
export class OpenEntryTable {
  readonly #buckets: (OpenEntry | null)[] = new Array(BUCKETS).fill(null);
  readonly #usedBuckets: number[] = [];
  #overflow: Map<string, OpenEntry> | null = null;

  /** The entry with the same key. If there is none, the given one is added and returned. */
  intern(entry: OpenEntry): OpenEntry {
    return this.#lookUp(entry, true) as OpenEntry;
  }

  find(entry: OpenEntry): OpenEntry | undefined {
    return this.#lookUp(entry, false);
  }

  #lookUp(entry: OpenEntry, adds: boolean): OpenEntry | undefined {
    const bucket = bucketOf(entry);
    const first = this.#buckets[bucket] as OpenEntry | null;
    let count = 0;
    for (let other = first; other !== null; other = other.nextInBucket) {
      if (hasSameKey(entry, other)) return other;
      count += 1;
    }
    if (count === BUCKET_ENTRIES_MAX) return this.#lookUpText(entry, adds);
    if (!adds) return undefined;
    if (first === null) this.#usedBuckets.push(bucket);
    entry.nextInBucket = first;
    this.#buckets[bucket] = entry;
    return entry;
  }

  #lookUpText(entry: OpenEntry, adds: boolean): OpenEntry | undefined {
    this.#overflow ??= new Map();
    const name = entry.space.prefix + entry.text;
    const known = this.#overflow.get(name);
    if (known !== undefined || !adds) return known;
    this.#overflow.set(name, entry);
    return entry;
  }

  clear(): void {
    const used = this.#usedBuckets;
    while (used.length > 0) this.#buckets[used.pop() as number] = null;
    this.#overflow = null;
  }
}

const { imul } = Math;
const FNV_PRIME = 0x0100_0193;

/** FNV-1a. */
export function hashOf(seed: number, bytes: Uint8Array, start: number, end: number): number {
  let hash = seed;
  for (let at = start; at < end; at += 1) hash = imul(hash ^ (bytes[at] as number), FNV_PRIME);
  return hash;
}

function bucketOf({ space, bytes, start, end }: OpenEntry): number {
  const hash = hashOf(space.seed, bytes, start, end);
  return (hash ^ (hash >>> 15)) & (BUCKETS - 1);
}

function hasSameKey(one: OpenEntry, other: OpenEntry): boolean {
  return one === other || (one.space === other.space && compareRanges(one, other) === 0);
}
