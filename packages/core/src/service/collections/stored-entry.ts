/**
 * Why an entry could not be brought up to date, and in which pass of the background steps over its
 * collection.
 */
export type Failure = readonly [pass: number, text: string];

/** An entry of a collection, whatever the form of its row. */
export interface StoredEntry {
  /** The generation of the collection in which the entry was written; 0 by default. */
  readonly generation: number;
  /** The entry's encoded key in each index that lists the entry, or its list of keys, by the id of the index. */
  readonly indexKeys: ReadonlyMap<number, string>;
  readonly failure?: Failure | undefined;
  readonly json: Uint8Array;
  /** The summed fields as the ordered tree reads them, which precede the header. Each row of the entry has a copy. */
  readonly amounts?: string;
}

/** What indexes and sums need of an entry, and the size of the entry. */
export interface IndexedEntry extends Required<Pick<StoredEntry, "indexKeys" | "amounts">> {
  readonly bytes: number;
}

/** A write of one entry. `next` is undefined for a deletion. */
export interface EntryWrite {
  readonly key: string;
  readonly old: StoredEntry | undefined;
  readonly next: StoredEntry | undefined;
}

export const NO_KEYS: StoredEntry["indexKeys"] = new Map();
