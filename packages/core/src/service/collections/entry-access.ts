import type { IndexKey, Range } from "../interface/collection-types.ts";
import type { Json } from "../values/canonical-json.ts";

/** An entry of a page. */
export interface SizedEntry {
  readonly keyBytes: number;
  readonly value: Json;
  /** The size of the value's JSON, unless the running command may have changed that value. */
  readonly valueBytes: number | undefined;
}

/**
 * How a service's functions reach the entries of one collection. Keys are as a service gives them, and ranges are
 * checked and have stored keys. A `Place` stands for an entry, or for a row of an index.
 */
export interface EntryAccess<Place = unknown> {
  get(key: unknown): Json | undefined;
  has(key: unknown): boolean;
  set(key: unknown, value: Json): void;
  /** Returns false, and changes nothing, if the key has an entry. */
  insert(key: unknown, value: Json): boolean;
  delete(key: unknown): boolean;
  /** The entries of a range, without regard to its limit. */
  entriesIn(range: Range): Iterable<Place>;
  /** The rows of a range of an index, without regard to its limit. The entries of the first `ahead` are read ahead. */
  rowsIn(id: number, range: Range, ahead: number): Iterable<Place>;
  /**
   * The entries of {@link rowsIn}, each once. A loop that moves its entries ahead in the index would otherwise meet
   * them again, and might never end.
   */
  entriesByIndex(id: number, range: Range, ahead: number): Iterable<Place>;
  entryOfRow(row: Place): Place;
  /** The stored key of an entry, or the text of a row. */
  textAt(place: Place): string;
  keyAt(entry: Place): IndexKey;
  valueAt(entry: Place): Json;
  sizedAt(entry: Place): SizedEntry;
}
