import { present } from "../../kernel/invariant.ts";
import { decodeUtf8, exceedsBytes, isWellFormed, utf8Length } from "../../wire/utf8.ts";
import type { CollectionPage, IndexKey, Range } from "../interface/collection-types.ts";
import { KEY_BYTES_MAX, quoted } from "../storage/entries.ts";
import type { LookedUp, OpenValue, ValueOwner } from "../storage/lookups.ts";
import { type Json, PlainDataError, parseStored } from "../values/canonical-json.ts";
import { type CheckedData, dataOfParsed, isSameData } from "../values/checked-data.ts";
import { checkOptions } from "../values/counted-options.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countAccess, countValue } from "../values/function-guard.ts";
import { ACCESS_STEPS } from "../values/work.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import { readValue, valueJson } from "./entry-functions.ts";
import { duplicateKey } from "./errors.ts";
import type { OrderedKeys } from "./ordered-keys.ts";
import { checkKeyCursor, checkWithin, type ErrorOf } from "./page-cursor.ts";
import { BOUND_NAMES, checkRange, firstOf, keysIn, pageOf, type SizedEntry } from "./ranges.ts";
import { readOnly } from "./read-only.ts";
import { StoredIndex, sumOf, totalOf } from "./stored-index.ts";
import type { Table } from "./table.ts";
import { givenKey, givenPage, showKey, shownKey, storedKey } from "./typed-keys.ts";

/** The methods of a collection. A service's functions get it through `handles.ts`. */
export class StoredCollection {
  readonly #table: Table;
  readonly #values: CollectionChanges;
  readonly #owner: ValueOwner;

  constructor(table: Table, values: CollectionChanges) {
    this.#table = table;
    this.#values = values;
    this.#owner = {
      name: table.name,
      save: (open) => this.#save(open),
      checkSkipped: (open, lookedUp) => this.#checkSkipped(open, lookedUp),
    };
  }

  get size(): number {
    return this.#table.keys.size;
  }

  get(key: unknown): Json | undefined {
    return this.#valueAt(this.#storedKey(key));
  }

  #valueAt(key: string): Json | undefined {
    const entryName = this.#table.prefix + key;
    const { open } = this.#values;
    const known = open?.use(entryName);
    if (known !== undefined) return known.value;
    const bytes = this.#table.read(key, entryName);
    if (bytes === undefined) return undefined;
    const value = parseStored(decodeUtf8(bytes));
    if (typeof value !== "object" || open === null || !open.countRead(bytes.length)) return readOnly(value);
    return open.add(this.#opened(key, entryName, value, dataOfParsed(value)));
  }

  has(key: unknown): boolean {
    return this.#table.has(this.#storedKey(key));
  }

  set(key: unknown, value: Json, options?: unknown): void {
    if (options !== undefined) throw new Error(`${this.#table.name}.set takes no options`);
    this.#write(this.#storedKey(key), value);
  }

  insert(given: unknown, value: Json, options?: unknown): void {
    const { name: collection } = this.#table;
    if (options !== undefined) throw new Error(`${collection}.insert takes no options`);
    const key = this.#storedKey(given);
    if (this.#table.has(key))
      throw duplicateKey({ collection }, `${collection} already has the key ${showKey(given)}`);
    this.#write(key, value);
  }

  #write(key: string, value: Json): void {
    const entryName = this.#table.prefix + key;
    const data = readValue(this.#table, key, value);
    const json = valueJson(this.#table.name, data);
    const old = this.#values.open?.use(entryName);
    const isNew = !this.#table.has(key, entryName);
    if (isNew) this.#checkKey(key);
    this.#table.write(key, { json, data }, isNew ? "new" : "replaced", entryName);
    this.#values.open?.set(this.#opened(key, entryName, value, data), old);
  }

  delete(given: unknown): boolean {
    this.#values.checkWritable();
    const key = this.#storedKey(given);
    const entryName = this.#table.prefix + key;
    if (!this.#table.has(key, entryName)) return false;
    const old = this.#values.open?.use(entryName);
    this.#table.delete(key);
    this.#values.open?.delete(old);
    return true;
  }

  *entries(range: Range<IndexKey> = {}): Generator<[IndexKey, Json]> {
    for (const key of checkedKeys(this.#table, this.#storedRange(range)))
      yield [givenKey(this.#table.rules, key), this.#valueAt(key) as Json];
  }

  *keys(range: Range<IndexKey> = {}): Generator<IndexKey> {
    for (const key of checkedKeys(this.#table, this.#storedRange(range)))
      yield givenKey(this.#table.rules, key);
  }

  page(given: Range<IndexKey> = {}): CollectionPage<Json, IndexKey> {
    const table = this.#table;
    const range = this.#storedRange(given);
    const errorOf = rangeErrorOf(table);
    checkRange(range, errorOf);
    checkKeyCursor(range, (key) => table.has(key), errorOf);
    if (range.after) checkWithin(range, range.after, errorOf);
    const page = givenPage(table.rules, pageOf(keysIn(table.keys, range), this.#entryAt, range, errorOf));
    return page.more ? { ...page, next: givenKey(table.rules, page.next as string) } : page;
  }

  count(range?: Range<IndexKey>): number {
    return totalOf(this.#table, "count", (errorOf) => this.#select(range, errorOf)).count;
  }

  sum(field: string, range?: Range<IndexKey>): number {
    return sumOf(this.#table, this.#values, field, (errorOf) => this.#select(range, errorOf));
  }

  index(name: string): StoredIndex {
    const { name: collection, rules } = this.#table;
    if (rules.indexes.has(name)) return new StoredIndex(name, this.#table, this.#values, this.#entryAt);
    countValue(name);
    const declared =
      rules.indexes.size === 0
        ? "declare it with withIndexes"
        : `it has ${[...rules.indexes.keys()].join(", ")}`;
    throw new Error(`${collection} has no index ${quoted(String(name))}: ${declared}`);
  }

  readonly #entryAt = (key: string): SizedEntry => {
    countAccess(ACCESS_STEPS.listedEntry);
    if (this.#values.open !== null) return { key, value: this.#valueAt(key) as Json, storedBytes: undefined };
    const bytes = present(this.#table.read(key), "an entry for each key");
    return { key, value: readOnly(parseStored(decodeUtf8(bytes))), storedBytes: bytes.length };
  };

  #opened(key: string, name: string, value: Json, data: CheckedData): OpenValue {
    return { owner: this.#owner, key, name, value, data };
  }

  #save(open: OpenValue): void {
    countAccess(ACCESS_STEPS.collection);
    const data = readValue(this.#table, open.key, open.value);
    if (!isSameData(data, open.data))
      this.#table.write(open.key, { json: valueJson(this.#table.name, data), data }, "in place", open.name);
    open.data = data;
  }

  #checkSkipped({ key, value, data: before }: OpenValue, lookedUp: readonly LookedUp[]): void {
    const table = this.#table;
    const data = readValue(this.#table, key, value);
    if (isSameData(data, before)) return;
    const missed = lookedUp.find(
      (each) => table.shownBy(each, key, data) !== table.shownBy(each, key, before),
    );
    if (missed === undefined) return;
    const reader = missed === null ? "a sum" : `a lookup in the index ${missed}`;
    throw new Error(
      `${reader} may have missed a change in place of the entry ${shownKey(table.rules, key)} of ${table.name}: ` +
        "in a command with this many lookups, get the entry again directly before the change",
    );
  }

  #storedKey(key: unknown): string {
    const { name, rules } = this.#table;
    if (rules.keyType !== undefined) return storedKey(name, rules.keyType, key);
    if (typeof key === "string") return key;
    const couldBeTyped = typeof key === "number" || Array.isArray(key);
    const advice = ": for numbers and lists, declare the collection with withKey";
    throw new PlainDataError(`a key in ${name} is text${couldBeTyped ? advice : `, not ${typeof key}`}`);
  }

  #storedRange(range: Range<IndexKey>): Range {
    const { name, rules } = this.#table;
    const type = rules.keyType;
    if (type === undefined || typeof range !== "object" || range === null || Array.isArray(range))
      return range as Range;
    const stored: Record<string, unknown> = { ...range };
    if (type === "number" && range.prefix !== undefined)
      throw new Error(`a range of ${name}: a number has no prefix, so give from and to`);
    for (const bound of ["prefix", "from", "to"] as const)
      if (range[bound] !== undefined) stored[bound] = storedKey(name, type, range[bound], type !== "number");
    if (range.after !== undefined && range.after !== null)
      stored["after"] = storedKey(name, type, range.after);
    return stored;
  }

  #select(range: Range<IndexKey> | undefined, errorOf: ErrorOf): [OrderedKeys, Range] {
    checkOptions(range, BOUND_NAMES, errorOf);
    const stored = this.#storedRange(range ?? {});
    checkRange(stored, errorOf);
    return [this.#table.keys, stored];
  }

  #checkKey(key: string): void {
    if (!isWellFormed(key)) throw new PlainDataError("a key with half of a surrogate pair is not plain data");
    if (exceedsBytes(key, KEY_BYTES_MAX))
      throw new Error(
        `a key in ${this.#table.name} has ${utf8Length(key)} bytes, and may have ${KEY_BYTES_MAX}`,
      );
  }
}

freezeClass(StoredCollection);

/** Checks a range, and returns its stored keys. */
function checkedKeys(table: Table, range: Range): Generator<string> {
  checkRange(range, rangeErrorOf(table));
  const keys = keysIn(table.keys, range);
  return range.limit === undefined ? keys : firstOf(keys, range.limit);
}

function rangeErrorOf({ name }: Table): ErrorOf {
  return (message) => new Error(`a range of ${name}: ${message}`);
}
