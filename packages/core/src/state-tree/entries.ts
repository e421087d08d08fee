import type { Hash } from "../wire/value.ts";
import type { SortedEntries } from "./sorted-entries.ts";
import type { Total } from "./totals.ts";

/** A key and its value. Both are views into the page's bytes. */
export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The entries of one page, as views, and the position after that page; null after the last page. */
export interface ScannedPage {
  readonly entries: readonly Entry[];
  readonly next: Uint8Array | null;
}

/** A map from bytes to bytes. */
export interface Entries {
  /**
   * Returns a view of the value, which is valid until this key changes. With `isBrief`, the view is valid only
   * until any key changes or the command ends, and the value is not copied.
   */
  get(key: Uint8Array, isBrief?: boolean): Uint8Array | undefined;
  /** Sets a value, and says whether the key had one. The bytes are copied. */
  put(key: Uint8Array, value: Uint8Array): boolean;
  /** Removes a key, and says whether it was there. */
  delete(key: Uint8Array): boolean;
  /**
   * Hints that these keys are used next. `keys` is called only while this replica's reads wait for the disk, so
   * it must not throw, count work, or have any other effect.
   */
  readAhead?(keys: () => readonly Uint8Array[]): void;
  /** All entries, in unspecified order. */
  entries(): Iterable<Entry>;
  /** Present if the entries are a part of a state tree. */
  readonly tree?: TreeView | undefined;
  /** For the entries of a service: a second map, for collections. A map that wraps another must forward it. */
  readonly ordered?: OrderedEntries | undefined;
  /**
   * The whole state tree, in which these entries have the byte of their part before each key. Undefined at feature
   * level 9, and until the data has moved. A map that wraps another must forward it.
   */
  readonly sorted?: (() => SortedEntries | undefined) | undefined;
}

/** Is called before each write to a map. `value` is undefined for a deletion. */
export type WriteWatcher = (key: Uint8Array, value: Uint8Array | undefined) => void;

/** The first or last `limit` keys from `from` up to, but not including, `to`. */
export interface OrderedRange<Key = Uint8Array> {
  readonly from: Key;
  readonly to: Key;
  readonly reverse: boolean;
  readonly limit: number;
}

/** A map in the order of its keys' bytes. All views that it returns are brief. */
export interface OrderedEntries extends Pick<Entries, "get" | "put" | "delete" | "readAhead"> {
  keys(range: OrderedRange): Uint8Array[];
  /** The total from `from` up to, but not including, `to`, which must not be lower. Reads two pages. */
  total(from: Uint8Array, to: Uint8Array, withSums?: boolean): Total;
}

/** The operations on one part of a state tree in addition to those of a map. */
export interface TreeView {
  readonly hash: Hash;
  /**
   * A number that changes when a restart or a state transfer replaces the entries, or the quota undoes a
   * command. It may differ between replicas.
   */
  generation(): number;
  /**
   * Reads one page of entries, in an order that is equal at all replicas. A scan starts at the empty
   * position. It finds every key that exists during the whole scan, and may find a key twice if entries
   * change between two pages.
   */
  scan(position: Uint8Array): ScannedPage;
}
