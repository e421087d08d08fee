import { checkOptionNames, type OptionNames } from "../kernel/options.ts";
import { sameBytes } from "../wire/reply.ts";
import { encodeUtf8, isWellFormed } from "../wire/utf8.ts";
import { decodeJson, type Json, PlainDataError } from "./canonical-json.ts";
import { CollectionChanges, type EntryMap } from "./collection-changes.ts";
import { freezeClass } from "./freeze-class.ts";
import type { HeldState, StateRules } from "./held-state.ts";
import { KeyIndex } from "./key-index.ts";
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from "./key-value.ts";
import { OpenValues } from "./open-values.ts";
import { PagedMap } from "./paged-map.ts";
import { encodeData } from "./plain-data.ts";
import type { PagedState } from "./service.ts";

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
}

/** Replies list these names, so a further name needs a new feature level. */
const RANGE_NAMES: OptionNames<Range> = { prefix: true, from: true, to: true, reverse: true };

/**
 * A map from text to plain data, which may be larger than memory. Keys are ordered as by `<`. A command may change a value in
 * place after `get` or `set`, as with a `Map`. Values are frozen in queries, after a command has read 16 MiB of values, and in clusters
 * below feature level 3.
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
}

/** Declares the type of the values of a collection. */
export interface CollectionOf<Value> {
  /** Exists only for type inference, and is never set. */
  readonly value?: Value;
}

/** Names a collection in a service's definition: `collections: { accounts: collection<Account>() }`. */
export function collection<Value>(): CollectionOf<Value>;
export function collection(options?: unknown): CollectionOf<unknown> {
  if (typeof options === "object" || typeof options === "function")
    throw new TypeError("collection() takes no options and no schema: write collection<Value>()");
  return {};
}

export type CollectionKinds = Readonly<Record<string, CollectionOf<unknown>>>;
/** The first argument of a service's functions: the collections by name. */
export type Collections<Kinds extends CollectionKinds> = {
  readonly [Name in keyof Kinds]: Collection<Kinds[Name] extends CollectionOf<infer Value> ? Value : never>;
};

/**
 * A state that consists of collections. The cost of a command or a checkpoint depends on the entries that
 * were touched, not on the size of the state.
 */
export class CollectionsState<State> implements HeldState<State> {
  readonly pages: PagedState;
  readonly #changes: CollectionChanges;
  readonly #collections: State;
  plainReferences: boolean;
  checksOptions: boolean;
  dropsUndefined: boolean;

  /**
   * A conversion between versions passes `entries`, which then store the collections in place of this state's
   * own map.
   */
  constructor(
    names: readonly string[],
    { plainReferences, checksOptions, dropsUndefined }: StateRules,
    initial?: (collections: State) => void,
    entries?: EntryMap,
  ) {
    this.plainReferences = plainReferences;
    this.checksOptions = checksOptions;
    this.dropsUndefined = dropsUndefined;
    const map = new PagedMap();
    this.pages = map;
    this.#changes = new CollectionChanges(entries ?? map);
    const collections = names.map((name) => [name, new StoredCollection(name, this.#changes, this)]);
    this.#collections = Object.freeze(Object.fromEntries(collections)) as State;
    if (initial !== undefined) this.change(initial);
  }

  change<Result>(run: (collections: State) => Result): Result {
    return this.#changes.change(() => run(this.#collections), this.plainReferences ? new OpenValues() : null);
  }

  read<Result>(run: (collections: State) => Result): Result {
    return run(this.#collections);
  }
}

class StoredCollection implements Collection<Json> {
  readonly #name: string;
  readonly #values: CollectionChanges;
  readonly #index: KeyIndex;
  readonly #rules: StateRules;

  constructor(name: string, values: CollectionChanges, rules: StateRules) {
    if (/[:#]/.test(name) || !isWellFormed(name))
      throw new TypeError(`a collection cannot be called ${name}: leave out colons and number signs`);
    this.#name = name;
    this.#values = values;
    this.#rules = rules;
    this.#index = new KeyIndex(values, `${name}#`);
    Object.freeze(this);
  }

  get size(): number {
    return this.#index.size;
  }

  get(key: string): Json | undefined {
    const entryName = this.#entryNameOf(key);
    const { open } = this.#values;
    const known = open?.get(entryName);
    if (known !== undefined) return known;
    const bytes = this.#values.bytes(entryName);
    if (bytes === undefined) return undefined;
    const value = decodeJson(bytes);
    if (typeof value !== "object" || open === null || !open.countRead(bytes.length)) return freeze(value);
    const before = new Uint8Array(bytes);
    open.set(entryName, value, () => this.#save(key, value, before));
    return value;
  }

  has(key: string): boolean {
    return this.#values.has(this.#entryNameOf(key));
  }

  set(key: string, value: Json, options?: unknown): void {
    if (options !== undefined && this.#rules.checksOptions)
      throw new Error(`${this.#name}.set takes no options`);
    const entryName = this.#entryNameOf(key);
    const bytes = this.#encode(key, value);
    const isNew = !this.#values.has(entryName);
    if (isNew) this.#checkKey(key);
    this.#values.set(entryName, bytes);
    this.#values.open?.set(entryName, value, () => this.#save(key, value, bytes));
    if (isNew) this.#index.add(key);
  }

  delete(key: string): boolean {
    this.#values.checkWritable();
    const entryName = this.#entryNameOf(key);
    if (!this.#values.has(entryName)) return false;
    this.#values.delete(entryName);
    this.#values.open?.delete(entryName);
    this.#index.remove(key);
    return true;
  }

  *entries(range?: Range): Generator<[string, Json]> {
    for (const key of this.keys(range)) yield [key, this.get(key) as Json];
  }

  keys(range: Range = {}): Generator<string> {
    if (this.#rules.checksOptions)
      checkRange(range, (message) => new Error(`a range of ${this.#name}: ${message}`));
    return this.#keysIn(range);
  }

  #keysIn({ prefix = "", from = "", to, reverse = false }: Range): Generator<string> {
    const start = from < prefix ? prefix : from;
    const after = afterPrefix(prefix);
    const end = to === undefined || (after !== undefined && after < to) ? after : to;
    return reverse ? this.#index.descending(start, end) : this.#index.ascending(start, end);
  }

  #encode(key: string, value: Json): Uint8Array {
    const bytes = encodeData(value, [this.#name, key], this.#rules.dropsUndefined);
    if (bytes.length > VALUE_BYTES_MAX) {
      throw new Error(
        `a value in ${this.#name} has ${bytes.length} bytes of JSON, and may have ${VALUE_BYTES_MAX}`,
      );
    }
    return bytes;
  }

  #save(key: string, value: Json, before: Uint8Array): void {
    const bytes = this.#encode(key, value);
    if (!sameBytes(bytes, before)) this.#values.set(this.#entryNameOf(key), bytes);
  }

  /** The name of a key's entry in the map that all collections share. */
  #entryNameOf(key: string): string {
    if (typeof key !== "string")
      throw new PlainDataError(`a key in ${this.#name} is text, not ${typeof key}`);
    return `${this.#name}:${key}`;
  }

  #checkKey(key: string): void {
    if (!isWellFormed(key)) throw new PlainDataError("a key with half of a surrogate pair is not plain data");
    const { length } = encodeUtf8(key);
    if (length > KEY_BYTES_MAX)
      throw new Error(`a key in ${this.#name} has ${length} bytes, and may have ${KEY_BYTES_MAX}`);
  }
}

freezeClass(StoredCollection);
// The iterators of a collection inherit from the generators of the index.
freezeClass(KeyIndex);

function checkRange(range: Range, errorOf: (message: string) => Error): void {
  checkOptionNames(range, RANGE_NAMES, errorOf);
  for (const name of ["prefix", "from", "to", "reverse"] as const) {
    const type = name === "reverse" ? "boolean" : "string";
    if (range[name] !== undefined && typeof range[name] !== type) throw errorOf(`${name} must be a ${type}`);
  }
}

/** The smallest string above all strings that begin with `prefix`; undefined if there is none. */
function afterPrefix(prefix: string): string | undefined {
  const kept = prefix.replace(/\uffff+$/, "");
  if (kept === "") return undefined;
  return kept.slice(0, -1) + String.fromCharCode(kept.charCodeAt(kept.length - 1) + 1);
}

/** Freezes a value deeply, so that a change that would not be saved throws instead of being lost. */
function freeze<Value extends Json | undefined>(value: Value): Value {
  if (typeof value !== "object" || value === null) return value;
  for (const member of Object.values(value)) freeze(member as Json);
  return Object.freeze(value);
}
