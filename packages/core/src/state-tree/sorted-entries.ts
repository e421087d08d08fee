import type { Total } from "./totals.ts";

/**
 * What a search has found: an entry, or the gap in which its key would lie. The entry's key lies in `bytes` from
 * `keyStart` to `valueStart`, and its value from there to `end`. Those bytes are valid until the next write or the end
 * of the command, also if the cache evicts their page. For a gap, all three offsets are 0.
 */
export interface Position {
  readonly isFound: boolean;
  readonly bytes: Uint8Array;
  readonly keyStart: number;
  readonly valueStart: number;
  readonly end: number;
}

/** An entry in the caller's memory. Its key lies from `keyStart` to `valueStart`, and its value from there to `end`. */
export type EntryBytes = Omit<Position, "isFound">;

/**
 * Entries in the order of their keys' bytes, for callers that must not make a view or search twice. The first byte
 * of a key names its part of the state, and a caller keeps to its own part.
 */
export interface SortedEntries {
  /** Searches the key that lies in `bytes` from `start` to `end`. */
  find(bytes: Uint8Array, start: number, end: number): Position;
  /** The next entry above a position, or with `reverse` below it; null at the end. No write may lie between. */
  step(from: Position, reverse: boolean): Position | null;
  /**
   * Sets an entry, whose bytes are copied and must not be those of a position. `at` is what a search of its key has
   * given in this command. If writes have moved that place since, the key is searched again.
   */
  put(entry: EntryBytes, at: Position): void;
  /** As {@link put}, and ignores the entry's value. A key that is absent changes nothing. */
  delete(entry: EntryBytes, at: Position): void;
  /** The total from `from` up to, but not including, `to`, which must not be lower. Reads two pages. */
  total(from: Uint8Array, to: Uint8Array, withSums: boolean): Total;
}
