/**
 * Limits of indexes, pages and background steps. They affect results and state digests, so a change needs a
 * new feature level.
 */
export const COLLECTION_LIMITS = {
  /** The most indexes of one collection. */
  indexesMax: 16,
  /** The most summed fields of one collection. */
  sumsMax: 8,
  /** The most characters in the name of a collection. */
  nameLengthMax: 200,
  /** The longest key in an index, in bytes of JSON. */
  indexKeyBytesMax: 1_024,
  /** The most different keys of one entry in one index. */
  keysOfEntryMax: 1_000,
  /** Their size as they are stored: 32 KiB. A row with the keys of two versions' indexes must fit into a page. */
  keyListBytesMax: 32_768,
  /** How many bytes of rows a command may read and still change in place: 16 MiB. Later values are frozen. */
  openBytesMax: 16_777_216,
  /** The most layouts of one collection's rows. Values with further members are stored as JSON. */
  rowLayoutsMax: 64,
  /** The entries of a page, unless the range has a limit. */
  pageEntries: 100,
  pageEntriesMax: 1_000,
  /** A page ends before the entry with which its keys and values would exceed this size: 128 KiB. */
  pageBytesMax: 131_072,
  /** A page of an index with several keys also ends when it has passed over this much of repeated entries: 1 MiB. */
  pagePassedBytesMax: 1_048_576,
  /**
   * The most entries that one step converts. An entry counts `indexWeight` more for each index of its
   * collection, and one more for each key in an index with several keys.
   */
  stepEntriesMax: 1_000,
  indexWeight: 3,
  /** A step ends when it has read and written this much: 1 MiB. */
  stepBytesMax: 1_048_576,
  /** A step before a switch may be this many times larger for newly written entries, so that it overtakes commands. */
  catchUpFactor: 32,
  /** The unfit entries of one collection that a waiting upgrade lists. */
  flawsShown: 10,
  /**
   * An upgrade is refused if a conversion or a new index fails for all of this many first entries of a
   * collection.
   */
  sampleEntries: 16,
} as const;
