/** Selects the entries to iterate over. An empty range selects all entries. */
export interface Range<Key = string> {
  /** Only keys that begin with this text, or with these parts. */
  readonly prefix?: Exclude<KeyStart<Key>, number>;
  /** For keys that are lists: whole first parts, and then the beginning of a text. `["acme", "Mü"]` finds `["acme", "Müller"]`. */
  readonly startsWith?: Beginning<Key> | undefined;
  /** Inclusive lower bound of the keys. */
  readonly from?: KeyStart<Key>;
  /** Exclusive upper bound of the keys. */
  readonly to?: KeyStart<Key>;
  /** Whether to iterate in descending order. */
  readonly reverse?: boolean;
  /**
   * Only keys that follow this key in the direction of the iteration: the `next` of the previous page.
   */
  readonly after?: Readonly<Key> | null | undefined;
  /**
   * Only keys up to this one, including it, in the direction of the iteration: the `next` of a page. Null sets no end.
   */
  readonly until?: Readonly<Key> | null | undefined;
  /** The most entries. A page has 100 unless given, and at most 1,000. */
  readonly limit?: number | undefined;
}

/**
 * A map from keys to plain data, which may be larger than memory. Texts are ordered as by `<`. A command may
 * change a value in place after `get` or `set`, as with a `Map`. Values are frozen in queries, and after a
 * command has read 16 MiB of values.
 */
export interface Collection<Value, Key = string> {
  /** How many keys there are. */
  readonly size: number;
  get(key: Readonly<Key>): Value | undefined;
  has(key: Readonly<Key>): boolean;
  /** Throws if the key has more than 1,024 bytes of UTF-8, or the value more than 262,080 bytes of JSON. */
  set(key: Readonly<Key>, value: Readonly<Value>): void;
  /** Removes a key, and returns whether the key existed. */
  delete(key: Readonly<Key>): boolean;
  /**
   * Iterates over keys and values in the order of the keys. Changes during the iteration are visible for keys
   * that the iteration has not reached yet.
   */
  entries(range?: Range<Key>): IterableIterator<[Key, Value]>;
  /** Like {@link entries}, but yields only the keys. */
  keys(range?: Range<Key>): IterableIterator<Key>;
  /** The first entries of a range, and where the next page begins. */
  page(range?: Range<Key>): CollectionPage<Value, Key>;
}

/** A range without the members for paging. */
type Bounds<Of> = Omit<Of, "reverse" | "after" | "until" | "limit">;

/**
 * Some entries of a range. A page ends before its limit when its entries have 128 KiB, so that the page fits
 * into a result.
 */
export interface CollectionPage<Value, Key = string, Next = Key> {
  readonly entries: [Key, Value][];
  /** Whether the range has further entries. */
  readonly more: boolean;
  /** If there are further entries, the `after` of the next page. */
  readonly next?: Next;
  /** Present if the range has `until`, even as null. A query for a live list must return it unchanged. */
  readonly span?: PageSpan<Next>;
}

/** What a live list needs to check, divide and merge its pages, whatever the query has made of their entries. */
export interface PageSpan<Cursor> {
  /** The cursors of the page's range. */
  readonly after: Cursor | null;
  readonly until: Cursor | null;
  /** The number of entries that the collection has given. */
  readonly size: number;
  /** The cursor after half of them, if there are at least two. */
  readonly middle: Cursor | null;
}

type KeyPart = string | number | boolean;
type PartTypes = { string: string; number: number; boolean: boolean };

/** What `withKey` takes: the type of a collection's keys, or the type of each of their parts. */
export type KeyType = "string" | "number" | readonly [keyof PartTypes, ...(keyof PartTypes)[]];

/** The keys of a {@link KeyType}. */
export type KeyOfType<Type> = Type extends keyof PartTypes
  ? PartTypes[Type]
  : { -readonly [At in keyof Type]: KeyOfType<Type[At]> };

/**
 * The key under which an index lists an entry. Booleans precede numbers, which precede texts. A list is one
 * key of several parts, and is ordered by its first part, then by its second, and so on. A
 * part of a list may be null, which precedes all other parts.
 */
export type IndexKey = KeyPart | readonly [KeyPart | null, ...(KeyPart | null)[]];

/**
 * Computes an entry's key in an index from the entry alone. The index leaves the entry out if the result is
 * null or undefined.
 */
export type KeyFunction<Value, Key = string> = (value: Value, key: Key) => IndexKey | null | undefined;

/** Computes all keys of an entry in an index. Equal keys count once, and null and undefined are left out. */
export type KeysFunction<Value, Key = string> = (
  value: Value,
  key: Key,
) => readonly (IndexKey | null | undefined)[] | null | undefined;

/** A key, or the first parts of a key of several parts. */
type KeyStart<Key> = Key extends readonly [...infer First, unknown] ? Readonly<Key> | KeyStart<First> : Key;

/** The first parts of a key of several parts, up to one that is a text. */
type Beginning<Key> = Key extends readonly [...infer First, infer Last]
  ? ([Extract<Last, string>] extends [never] ? never : readonly [...First, string]) | Beginning<First>
  : Key extends readonly [unknown, ...infer Others]
    ? readonly [...Others, string]
    : never;

/** Selects entries by their keys in an index. */
export interface IndexRange<Key = IndexKey> extends Pick<Range, "reverse" | "limit"> {
  /** Only entries with this key. */
  readonly equals?: Readonly<Key>;
  /** A text with which the key begins, or a list of the key's first parts. */
  readonly prefix?: string | (Key extends readonly unknown[] ? KeyStart<Key> : never) | undefined;
  /** Whole first parts of the key, and then the beginning of a text. `["acme", "Mü"]` finds `["acme", "Müller"]`. */
  readonly startsWith?: Beginning<Key> | undefined;
  /** Inclusive lower bound of the keys. */
  readonly from?: KeyStart<Key> | undefined;
  /** Exclusive upper bound of the keys. */
  readonly to?: KeyStart<Key> | undefined;
  /** The `next` of the previous page of this index, range and direction. */
  readonly after?: string | null | undefined;
  /** Such a `next`, at which the range ends. Null sets no end. */
  readonly until?: string | null | undefined;
}

/**
 * The entries of a collection, ordered by their keys in an index and then by their own keys. A lookup sees
 * the changes that its command has made before, and yields each entry once, also if the entry has several keys in
 * the range. It throws while the index is being built.
 */
export interface CollectionIndex<Value, Key = IndexKey, Own = string> {
  /** Iterates over the entries' own keys and their values. */
  entries(range?: IndexRange<Key>): IterableIterator<[Own, Value]>;
  /** Like {@link entries}, but yields only the entries' own keys. */
  keys(range?: IndexRange<Key>): IterableIterator<Own>;
  /** The first entries of a range, and where the next page begins. */
  page(range?: IndexRange<Key>): CollectionPage<Value, Own, string>;
}

/** A collection with indexes. `Keys` maps the name of each index to the type of its keys. */
export interface IndexedCollection<Value, Keys, Own = string> extends Collection<Value, Own> {
  index<Name extends keyof Keys & string>(name: Name): CollectionIndex<Value, Keys[Name], Own>;
}

/**
 * A collection with all its methods. It is a type of its own, because tests build objects
 * of the other types. `Summed` are the names of the summed fields.
 */
export interface OrderedCollection<Value, Key = string, Summed = never, Keys = unknown>
  extends IndexedCollection<Value, Keys, Key> {
  /** Like `set`, but refuses with `DUPLICATE_KEY` if the key exists. */
  insert(key: Readonly<Key>, value: Readonly<Value>): void;
  /** The number of entries in a range. Reads no entries. */
  count(range?: Bounds<Range<Key>>): number;
  /** The sum over a range of a field that `withSums` has declared. Reads no entries. */
  sum(field: Summed, range?: Bounds<Range<Key>>): number;
  index<Name extends keyof Keys & string>(name: Name): OrderedIndex<Value, Keys[Name], Key, Summed>;
}

/** An index with all its methods. */
export interface OrderedIndex<Value, Key = IndexKey, Own = string, Summed = never>
  extends CollectionIndex<Value, Key, Own> {
  /** The number of entries in a range. Only an index with `keys` goes through the range, unless that has `equals`. */
  count(range?: Bounds<IndexRange<Key>>): number;
  /** The sum over a range of a field that `withSums` has declared. Only an index with `keys` reads the entries. */
  sum(field: Summed, range?: Bounds<IndexRange<Key>>): number;
}
