/** Selects the entries to iterate over. An empty range selects all entries. */
export interface Range {
  /** Only keys that begin with this text. */
  readonly prefix?: string;
  /** Inclusive lower bound of the keys. */
  readonly from?: string;
  /** Exclusive upper bound of the keys. */
  readonly to?: string;
  /** Whether to iterate in descending order. */
  readonly reverse?: boolean;
  /**
   * Only keys that follow this key in the direction of the iteration: the `next` of the previous page. From
   * feature level 4.
   */
  readonly after?: string | null | undefined;
  /** The most entries. A page has 100 unless given, and at most 1,000. From feature level 4. */
  readonly limit?: number | undefined;
}

/**
 * A map from text to plain data, which may be larger than memory. Keys are ordered as by `<`. A command may
 * change a value in place after `get` or `set`, as with a `Map`. Values are frozen in queries, after a
 * command has read 16 MiB of values, and in clusters below feature level 3.
 */
export interface Collection<Value> {
  /** How many keys there are. */
  readonly size: number;
  get(key: string): Value | undefined;
  has(key: string): boolean;
  /** Throws if the key has more than 1,024 bytes of UTF-8, or the value more than 262,080 bytes of JSON. */
  set(key: string, value: Readonly<Value>): void;
  /** Removes a key, and returns whether the key existed. */
  delete(key: string): boolean;
  /**
   * Iterates over keys and values in the order of the keys. Changes during the iteration are visible for keys
   * that the iteration has not reached yet.
   */
  entries(range?: Range): IterableIterator<[string, Value]>;
  /** Like {@link entries}, but yields only the keys. */
  keys(range?: Range): IterableIterator<string>;
  /** The first entries of a range, and where the next page begins. From feature level 4. */
  page(range?: Range): CollectionPage<Value>;
}

/**
 * Some entries of a range. A page ends before its limit when its entries have 128 KiB, so that the page fits
 * into a result.
 */
export interface CollectionPage<Value> {
  readonly entries: [string, Value][];
  /** Whether the range has further entries. */
  readonly more: boolean;
  /** If there are further entries, the `after` of the next page. */
  readonly next?: string;
}

type KeyPart = string | number | boolean;

/**
 * The key under which an index lists an entry. Booleans precede numbers, which precede texts. A list is one
 * key of several parts, and is ordered by its first part, then by its second, and so on.
 */
export type IndexKey = KeyPart | readonly [KeyPart, ...KeyPart[]];

/**
 * Computes an entry's key in an index from the entry alone. The index leaves the entry out if the result is
 * null or undefined.
 */
export type KeyFunction<Value> = (value: Value, key: string) => IndexKey | null | undefined;

/** A key, or the first parts of a key of several parts. */
type KeyStart<Key> = Key extends readonly [...infer First, unknown] ? Readonly<Key> | KeyStart<First> : Key;

/** Selects entries by their keys in an index. */
export interface IndexRange<Key = IndexKey> extends Pick<Range, "reverse" | "limit"> {
  /** Only entries with this key. */
  readonly equals?: Readonly<Key>;
  /** A text with which the key begins, or a list of the key's first parts. */
  readonly prefix?: string | (Key extends readonly unknown[] ? KeyStart<Key> : never) | undefined;
  /** Inclusive lower bound of the keys. */
  readonly from?: KeyStart<Key> | undefined;
  /** Exclusive upper bound of the keys. */
  readonly to?: KeyStart<Key> | undefined;
  /** The `next` of the previous page of this index, range and direction. */
  readonly after?: string | null | undefined;
}

/**
 * The entries of a collection, ordered by their keys in an index and then by their own keys. A lookup sees
 * the changes that its command has made before, and yields each entry once. It throws while the index is
 * being built.
 */
export interface CollectionIndex<Value, Key = IndexKey> {
  /** Iterates over the entries' own keys and their values. */
  entries(range?: IndexRange<Key>): IterableIterator<[string, Value]>;
  /** Like {@link entries}, but yields only the entries' own keys. */
  keys(range?: IndexRange<Key>): IterableIterator<string>;
  /** The first entries of a range, and where the next page begins. */
  page(range?: IndexRange<Key>): CollectionPage<Value>;
}

/** A collection with indexes. `Keys` maps the name of each index to the type of its keys. */
export interface IndexedCollection<Value, Keys> extends Collection<Value> {
  index<Name extends keyof Keys & string>(name: Name): CollectionIndex<Value, Keys[Name]>;
}
