import { compareBytes, joinBytes } from "../kernel/bytes.ts";
import { WORK } from "../service/values/work.ts";
import type { Entry } from "../state-tree/entries.ts";
import type { Interval } from "./bytes.ts";
import { decodeIndexEntry, encodeIndexEntry, type IndexEntry } from "./index-entry.ts";
import { DELETION_LIMITS } from "./limits.ts";
import type { OrderedMap } from "./ordered-map.ts";
import type { PendingWrites } from "./pending-writes.ts";
import type { Revisions } from "./results.ts";

/** A list brings the values along if none is longer than this, because they then lie in few pages. */
const SHORT_VALUE_BYTES_MAX = 128;
/** The entry of a key that was last written before the store kept revisions. */
const NO_ENTRY: IndexEntry = { revisions: null, etcdRevisions: null, copy: undefined, size: undefined };

export interface ListedKey {
  readonly key: Uint8Array;
  readonly entry: IndexEntry;
}

/** Listed keys. The list `isCut` if it has ended before a further key, because it has read many bytes. */
export interface Batch<Key> {
  readonly keys: Key[];
  readonly isCut: boolean;
}

/** The revisions of the users' keys, and those keys in their order. */
export interface KeyIndex {
  /** Where the search for keys that the index lacks continues. Only at null may keys be listed and counted. */
  readonly scanPosition: Uint8Array | null;
  /** Continues that search, with a bounded amount of work. */
  extend?(): void;
  get(key: Uint8Array): IndexEntry | undefined;
  set(key: Uint8Array, value: Uint8Array, revisions: Revisions, etcdRevisions: Revisions | null): void;
  delete(key: Uint8Array): void;
  /** Deletes the entries of keys that exist, and hands each to `take`, until that returns false. */
  takeAll(keys: readonly Uint8Array[], take: (key: Uint8Array, entry: IndexEntry) => boolean): void;
  /** The first `count` keys of an interval, or with `reverse` the last ones in descending order. */
  list(interval: Interval, count: number, reverse: boolean): Batch<ListedKey>;
  /** Numbers whose sum is the number of keys in an interval. Each takes a bounded amount of work. */
  counts(interval: Interval): Iterable<number>;
}

/**
 * Takes the order of the keys from the state tree, so nothing needs to be built. A key has a record with its
 * revisions if it was written since the store keeps them. That record lies apart from the value: a proof
 * shows a value as it is stored, and a list of keys reads no page of a long value.
 */
export class TreeIndex implements KeyIndex {
  readonly scanPosition = null;
  readonly #writes: PendingWrites;
  readonly #records: OrderedMap;

  constructor(writes: PendingWrites, records: OrderedMap) {
    this.#writes = writes;
    this.#records = records;
  }

  get(key: Uint8Array): IndexEntry | undefined {
    const bytes = this.#records.get(key);
    return bytes && decodeIndexEntry(bytes);
  }

  set(key: Uint8Array, value: Uint8Array, revisions: Revisions, etcdRevisions: Revisions | null): void {
    this.#records.set(key, encodeIndexEntry(value, revisions, etcdRevisions));
  }

  delete(key: Uint8Array): void {
    this.#records.delete(key);
  }

  takeAll(keys: readonly Uint8Array[], take: (key: Uint8Array, entry: IndexEntry) => boolean): void {
    const taken: Uint8Array[] = [];
    for (const key of keys) {
      const entry = this.get(key);
      if (entry !== undefined) taken.push(key);
      if (!take(key, entry ?? NO_ENTRY)) break;
    }
    this.#records.takeAll(taken);
  }

  list(interval: Interval, count: number, reverse: boolean): Batch<ListedKey> {
    const recorded = this.#records
      .list(interval, count, reverse)
      .map(({ key, value }) => ({ key, entry: decodeIndexEntry(value) }));
    const last = recorded[count - 1];
    const span = last === undefined ? interval : spanTo(interval, last.key, reverse);
    if (recorded.some(hasLongValue) && this.#writes.count(span) === recorded.length)
      return { keys: recorded, isCut: false };
    return this.#withValues(this.#writes.walk(interval, reverse), recorded, count);
  }

  counts(interval: Interval): Iterable<number> {
    return [this.#writes.count(interval)];
  }

  /** Gives each walked key its value, and its record if it has one. */
  #withValues(
    next: () => Entry | undefined,
    recorded: readonly ListedKey[],
    count: number,
  ): Batch<ListedKey> {
    const keys: ListedKey[] = [];
    let paired = 0;
    let bytes = 0;
    while (keys.length < count) {
      const found = next();
      if (found === undefined) break;
      if (bytes >= DELETION_LIMITS.stepBytes) return { keys, isCut: true };
      const { key, value } = found;
      const record = recorded[paired];
      const hasRecord = record !== undefined && compareBytes(record.key, key) === 0;
      if (hasRecord) paired += 1;
      const { revisions, etcdRevisions } = hasRecord ? record.entry : NO_ENTRY;
      keys.push({ key, entry: { revisions, etcdRevisions, copy: value, size: value.length } });
      bytes += value.length;
      this.#writes.work.units += value.length / WORK.readBytesPerUnit;
    }
    return { keys, isCut: false };
  }
}

function hasLongValue({ entry: { copy, size } }: ListedKey): boolean {
  return copy === undefined && (size === undefined || size > SHORT_VALUE_BYTES_MAX);
}

/** The part of an interval that a list covers if it ends with the key `last`. */
function spanTo({ start, end }: Interval, last: Uint8Array, reverse: boolean): Interval {
  return reverse ? { start: last, end } : { start, end: joinBytes(last, [0]) };
}
