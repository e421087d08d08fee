import type { Collection, IndexedCollection, KeyFunction } from "../interface/collection-types.ts";
import { checkSchema, type StandardSchema } from "../values/standard-schema.ts";

/** Declares the type of the values of a collection. */
export interface CollectionOf<Value> {
  /** Exists only for type inference, and is never set. */
  readonly value?: Value;
}

/** Declares a collection with indexes. */
export interface IndexedCollectionOf<Value, Keys> extends CollectionOf<Value> {
  /** The key function of each index. */
  readonly indexes: {
    readonly [Name in keyof Keys]: (value: never, key: string) => Keys[Name] | null | undefined;
  };
}

/** The result of {@link collection}. */
export interface CollectionDeclaration<Value> extends CollectionOf<Value> {
  /**
   * Declares indexes by their key functions: `withIndexes({ byOwner: (note) => note.owner })`. A later
   * version keeps an index if it declares the same function object and does not convert the entries.
   * Otherwise the index is built anew. From feature level 4.
   */
  withIndexes<Functions extends Readonly<Record<string, KeyFunction<Value>>>>(
    indexes: Functions,
  ): IndexedCollectionOf<Value, { [Name in keyof Functions]: NonNullable<ReturnType<Functions[Name]>> }>;
}

/** Names a collection in a service's definition: `collections: { accounts: collection<Account>() }`. */
export function collection<Value>(): CollectionDeclaration<Value>;
/**
 * Names a collection whose values have the output type of a Standard Schema. A write fails unless the schema
 * accepts the value as it is. An edit or upgrade is not put in force while stored entries do not fit.
 */
export function collection<Value>(schema: StandardSchema<unknown, Value>): CollectionDeclaration<Value>;
export function collection(schema?: unknown): CollectionDeclaration<unknown> {
  const hasSchema = typeof schema === "object" || typeof schema === "function";
  if (hasSchema) checkSchema(schema, "collection() takes no options: its argument");
  const declared = hasSchema ? { schema } : {};
  return { ...declared, withIndexes: (indexes) => ({ ...declared, indexes }) as never };
}

export type CollectionKinds = Readonly<Record<string, CollectionOf<unknown>>>;
/** The first argument of a service's functions: the collections by name. */
export type Collections<Kinds extends CollectionKinds> = {
  readonly [Name in keyof Kinds]: Kinds[Name] extends IndexedCollectionOf<infer Value, infer Keys>
    ? IndexedCollection<Value, Keys>
    : Collection<Kinds[Name] extends CollectionOf<infer Value> ? Value : never>;
};

type ValueIn<Held> = Held extends { get(key: string): infer Value } ? Exclude<Value, undefined> : never;

/** For collections that two versions have: the function that returns the new value of one entry. */
export type ConvertEach<Old, State> = {
  readonly [Name in keyof State & keyof Old]?: (
    value: ValueIn<Old[Name]>,
    key: string,
  ) => ValueIn<State[Name]>;
};

/**
 * For collections: the function that returns the value of an entry whose conversion has failed. It gets what
 * that conversion got.
 */
export type RepairEach<State> = {
  readonly [Name in keyof State]?: (value: unknown, key: string) => ValueIn<State[Name]>;
};
