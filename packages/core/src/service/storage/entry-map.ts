import type { OrderedRange } from "../../state-tree/entries.ts";
import type { SortedEntries } from "../../state-tree/sorted-entries.ts";
import type { Total } from "../../state-tree/totals.ts";

/** The beginning of the names that are stored in the ordered tree. No name in the hashed tree begins like this. */
export const ORDERED_MARK = "#:";

/** The map that stores the encoded entries of all collections, by entry name. */
export interface EntryMap {
  /** As `Entries.get`. */
  get(name: string, isBrief?: boolean): Uint8Array | undefined;
  /** A view of a larger buffer is valid only during the call. */
  put(name: string, value: Uint8Array): void;
  delete(name: string): void;
  /** As `OrderedEntries.keys`. The bounds of this method and of `total` begin with {@link ORDERED_MARK}. */
  names(range: OrderedRange<string>): string[];
  /** As `Entries.readAhead`, for names of the ordered tree. */
  readAhead?(names: () => readonly string[]): void;
  /** The state tree, if the ordered names may be read and written there directly. It holds for one call. */
  sorted?(): SortedEntries | undefined;
  /** Without `withSums`, only the count need be right. */
  total(from: string, to: string, withSums: boolean): Total;
}

const { charCodeAt } = String.prototype;

/** Whether a name begins with {@link ORDERED_MARK}. */
export function isOrderedName(name: unknown): name is `${typeof ORDERED_MARK}${string}` {
  return typeof name === "string" && charCodeAt.call(name, 0) === 0x23 && charCodeAt.call(name, 1) === 0x3a;
}
