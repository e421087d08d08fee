import type {
  KeyFunction,
  KeyOfType,
  KeysFunction,
  KeyType,
  OrderedCollection,
} from "../interface/collection-types.ts";
import { countSize, countValue } from "../values/function-guard.ts";
import { checkSchema, type StandardSchema } from "../values/standard-schema.ts";
import { SIZE_STEPS } from "../values/work.ts";
import type { Declared } from "./table-rules.ts";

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

/** An index with options. */
export interface IndexDeclaration<Value, Key = string> {
  readonly key: KeyFunction<Value, Key>;
  /** Whether a write is refused with `DUPLICATE_KEY` if another entry has its key. Keys with a null may repeat. */
  readonly unique?: boolean;
}

/** An index that lists an entry under several keys: `{ keys: (claim) => [claim.insurer, claim.carrier] }`. */
export interface SeveralKeysDeclaration<Value, Key = string> {
  readonly keys: KeysFunction<Value, Key>;
  /** Whether a write is refused with `DUPLICATE_KEY` if another entry has one of its keys. */
  readonly unique?: boolean;
}

type AnyIndex<Value, Key> =
  KeyFunction<Value, Key> | IndexDeclaration<Value, Key> | SeveralKeysDeclaration<Value, Key>;

type IndexKeyOf<Index> = Index extends { readonly key: infer Of }
  ? IndexKeyOf<Of>
  : Index extends { readonly keys: (...given: never) => readonly (infer Key)[] | null | undefined }
    ? NonNullable<Key>
    : Index extends (...given: never) => infer Key
      ? NonNullable<Key>
      : never;

type NumberFields<Value> = unknown extends Value
  ? string
  : {
      [Name in keyof Value & string]: Value[Name] extends number | null | undefined ? Name : never;
    }[keyof Value & string];

/** The result of {@link collection}. */
export interface CollectionDeclaration<Value, Key = string, Summed = never> extends CollectionOf<Value> {
  /** Exists only for type inference, and is never set. */
  readonly types?: readonly [Key, Summed];
  /** Declares keys that are numbers or lists: `withKey(["string", "number"])`. */
  withKey<const Type extends KeyType>(type: Type): CollectionDeclaration<Value, KeyOfType<Type>, Summed>;
  /** Declares the fields that `sum` can add up, also over an index: `withSums("amount")`. */
  withSums<Field extends NumberFields<Value>>(
    ...fields: Field[]
  ): CollectionDeclaration<Value, Key, Summed | Field>;
  /**
   * Declares indexes by their key functions: `withIndexes({ byOwner: (note) => note.owner })`. A later
   * version keeps an index that gives every stored entry the same key, and builds any other anew. An upgrade
   * without a preparation keeps only an index with the same function object.
   */
  withIndexes<Functions extends Readonly<Record<string, AnyIndex<Value, Key>>>>(
    indexes: Functions,
  ): IndexedDeclaration<Value, Key, Summed, { [Name in keyof Functions]: IndexKeyOf<Functions[Name]> }>;
}

/** The result of `withIndexes`. */
export interface IndexedDeclaration<Value, Key, Summed, Keys> extends IndexedCollectionOf<Value, Keys> {
  /** Exists only for type inference, and is never set. */
  readonly types?: readonly [Key, Summed];
  /** As `withSums` before `withIndexes`. */
  withSums<Field extends NumberFields<Value>>(
    ...fields: Field[]
  ): IndexedDeclaration<Value, Key, Summed | Field, Keys>;
}

/** Names a collection in a service's definition: `collections: { accounts: collection<Account>() }`. */
export function collection<Value>(): CollectionDeclaration<Value>;
/**
 * Names a collection whose values have the output type of a Standard Schema. A write fails unless the schema
 * accepts the value as it is. An edit or upgrade is not put in force while stored entries do not fit.
 */
export function collection<Value>(schema: StandardSchema<unknown, Value>): CollectionDeclaration<Value>;
export function collection(schema?: unknown, ...others: unknown[]): CollectionDeclaration<unknown> {
  const hasSchema = typeof schema === "object" || typeof schema === "function";
  if (hasSchema) checkSchema(schema, "collection() takes no options: its argument");
  const ignored = hasSchema ? others : [schema, ...others];
  return declaration(hasSchema ? { schema } : {}, "collection", ignored);
}

/** `defineService` checks what was declared, because only the definition has the collection's name. */
function declaration(
  given: Declared,
  method: string,
  ignored: unknown[] = [],
): CollectionDeclaration<unknown> {
  countSize(SIZE_STEPS.definition);
  countValue([given.sums, given.indexes]);
  const declared = ignored.some((each) => each !== undefined) ? { ...given, misusedMethod: method } : given;
  return {
    ...declared,
    withKey: (type, ...others) =>
      declaration({ ...declared, keyType: type ?? null }, "withKey", others) as never,
    withSums: (...fields) =>
      declaration({ ...declared, sums: [...(declared.sums ?? []), ...fields] }, "withSums") as never,
    withIndexes: (added, ...others) => {
      const indexes = declared.indexes ? { ...declared.indexes, ...added } : added;
      return declaration({ ...declared, indexes }, "withIndexes", others) as never;
    },
  };
}

type TypesOf<Kind> = 0 extends 1 & Kind
  ? [string, never]
  : "types" extends keyof Kind
    ? Extract<Kind["types"], readonly unknown[]>
    : [string, never];

export type CollectionKinds = Readonly<Record<string, CollectionOf<unknown>>>;
/** The first argument of a service's functions: the collections by name. */
export type Collections<Kinds extends CollectionKinds> = {
  readonly [Name in keyof Kinds]: Ordered<Kinds[Name]>;
};

type ValueOf<Kind> = Kind extends CollectionOf<infer Value> ? Value : never;
type Ordered<Kind> = [Kind] extends [IndexedCollectionOf<infer Value, infer Keys>]
  ? OrderedCollection<Value, TypesOf<Kind>[0], TypesOf<Kind>[1], Keys>
  : OrderedCollection<ValueOf<Kind>, TypesOf<Kind>[0], TypesOf<Kind>[1]>;

type KeyIn<Held> = Held extends { keys(): Iterable<infer Key> } ? Key : string;
type ValueIn<Held> = Held extends { get(key: never): infer Value } ? Exclude<Value, undefined> : never;

/** The data of the previous version. A version that is edited in place has no types for it. */
// biome-ignore lint/suspicious/noExplicitAny: the author annotates the parameter.
export type Earlier<Old> = unknown extends Old ? any : Old;

/** For collections that two versions have: the function that returns the new value of one entry. */
export type ConvertEach<Old, State> = {
  readonly [Name in keyof State & keyof Earlier<Old>]?: (
    value: Name extends keyof Old ? ValueIn<Old[Name]> : Earlier<Old>,
    key: KeyIn<State[Name]>,
  ) => ValueIn<State[Name]>;
};

/**
 * For collections: the function that returns the value of an entry whose conversion has failed. It gets what
 * that conversion got.
 */
export type RepairEach<State> = {
  readonly [Name in keyof State]?: (value: unknown, key: KeyIn<State[Name]>) => ValueIn<State[Name]>;
};
