// What the catalog records about one collection.

/** An index as the catalog lists it. An index that is built anew gets a new id. */
export interface IndexRecord {
  readonly name: string;
  readonly id: number;
  readonly isUnique?: true;
  isComplete: boolean;
}

/** The key at which the next step continues. Empty before the first step. */
export interface Cursor {
  readonly key?: string;
}

/** What one version does to the entries of earlier generations. */
interface ConversionRecord {
  readonly generation: number;
  readonly version: string;
  /**
   * If present, no function runs. An entry that has failed gets the value that it had before the conversion
   * of the version named here.
   */
  readonly undoes?: string;
}

/** The record of a collection. */
export interface Layout {
  readonly name: string;
  /** Absent in the record of a hashed collection (`hashed-remains.ts`). */
  isOrdered?: true;
  /** Present in the record of a collection that is partly hashed. */
  readonly move?: unknown;
  /**
   * Grows with each upgrade that converts the entries or adds an index. An entry of an earlier generation is
   * *outdated*.
   */
  generation: number;
  /** An entry needs each of these conversions whose generation is above its own. */
  conversions: ConversionRecord[];
  indexes: IndexRecord[];
  /**
   * The number of entries when the generation began, how many of them are still outdated, and how many of
   * those have failed.
   */
  total: number;
  remaining: number;
  failed: number;
  /** Counts the passes of the background steps over the collection. */
  pass: number;
  /** Null between passes. */
  cursor: Cursor | null;
  /** After an upgrade that has kept indexes: the key from which steps have yet to check these indexes. */
  uncheckedFrom?: string;
  /** The type of the keys; absent for texts. */
  keyType?: string;
  /** Present once the collection has had summed fields. */
  sums?: {
    readonly fields: readonly string[];
    /** The position of each field among an entry's amounts; by default, its position in `fields`. */
    readonly columns?: readonly number[];
    isComplete: boolean;
  };
  /**
   * The layouts of binary rows, as `layoutTextOf` gives them. A row names its layout by the position, and the last is
   * for new rows. Absent at feature level 9.
   */
  rowLayouts?: readonly string[];
  /** The key from which steps have yet to rewrite the rows that feature level 9 has stored. */
  rewriteFrom?: string;
  /** Present while the collection is prepared for the next version. */
  next?: NextLayout;
}

/** The indexes and sums of the next version. Those that the running version shares have its id or column. */
export interface NextLayout {
  readonly indexes: IndexRecord[];
  readonly fields: readonly string[];
  readonly columns: number[];
  /** The key at which the scan continues; null after the last entry. */
  from: string | null;
  visited: number;
  /** Two sets that are stored like indexes: the keys that were added, or written behind the scan, and those of unfit entries. */
  readonly writtenId: number;
  readonly unfitId: number;
  /** Whether steps have seen every write. */
  isSettled: boolean;
  /** Why the first unfit entries do not fit. */
  flaws: string[];
}

/** Whether the scan of a preparation has passed a key. */
export function isScanned({ from }: NextLayout, key: string): boolean {
  return from === null || key < from;
}

/** The indexes that only the next version has. */
export function builtIndexes({ indexes, next }: Layout): IndexRecord[] {
  return next?.indexes.filter(({ id }) => !indexes.some((each) => each.id === id)) ?? [];
}

/** The position of each summed field among an entry's amounts. */
export function columnsOf(sums: Layout["sums"]): readonly number[] {
  return sums?.columns ?? sums?.fields.map((_, at) => at) ?? [];
}
