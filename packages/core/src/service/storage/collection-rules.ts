import type { IndexKey, KeyType } from "../interface/collection-types.ts";
import type { Json } from "../values/canonical-json.ts";
import type { StandardSchema } from "../values/standard-schema.ts";

/** A function of a user that gets one entry. */
export type EntryFunction = (value: Json, key: IndexKey) => unknown;

/** What one version does to each entry of a collection. */
export interface EntryConversion {
  readonly convert: EntryFunction | undefined;
  readonly repair: EntryFunction | undefined;
  /** That version's schema, which checks the results. */
  readonly schema?: StandardSchema | undefined;
}

/** How a version that `revertTo` has made takes back conversions of a collection. */
export interface Reversion {
  readonly version: string;
  /**
   * The version whose conversion gets the values as the earlier version reads them; null if that is not certain
   * for any.
   */
  readonly undoes: string | null;
}

/** What a version declares about a collection's keys, unique indexes and sums. */
export interface TableRules {
  /** Undefined for keys that are texts. */
  readonly keyType: KeyType | undefined;
  /** The names of the unique indexes. */
  readonly unique: ReadonlySet<string>;
  /** The names of the indexes whose function returns several keys. */
  readonly severalKeys: ReadonlySet<string>;
  /** The summed fields, sorted. */
  readonly sums: readonly string[];
  /** Why the version cannot store the collection. A stored program may have such a predecessor, so it must load. */
  readonly mistake?: string | undefined;
}

/** What a version declares about one collection. */
export interface CollectionRules extends TableRules {
  /** The key functions, sorted by the name of the index. */
  readonly indexes: ReadonlyMap<string, EntryFunction>;
  /** The conversions of this version and of the versions before it, by version. */
  readonly conversions: ReadonlyMap<string, EntryConversion>;
  readonly schema?: StandardSchema | undefined;
  readonly reversion?: Reversion | undefined;
}

/** The rules of a version's collections, by the name of the collection. */
export type LayoutRules = ReadonlyMap<string, CollectionRules>;
