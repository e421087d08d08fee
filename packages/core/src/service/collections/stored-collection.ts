import { present } from "../../kernel/invariant.ts";
import { decodeUtf8, exceedsBytes, isWellFormed, utf8Length } from "../../wire/utf8.ts";
import type { CollectionPage, Range } from "../interface/collection-types.ts";
import type { ServiceRules } from "../interface/service-rules.ts";
import { KEY_BYTES_MAX, quoted } from "../storage/entries.ts";
import type { StateRules } from "../storage/held-state.ts";
import type { LookedUp, OpenValue, ValueOwner } from "../storage/lookups.ts";
import { type Json, PlainDataError, parseStored } from "../values/canonical-json.ts";
import { type CheckedData, dataOfParsed, isSameData } from "../values/checked-data.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countAccess } from "../values/function-guard.ts";
import { ACCESS_STEPS } from "../values/work.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import { freeze, readValue, valueJson } from "./entry-functions.ts";
import { checkKeyCursor, checkWithin } from "./page-cursor.ts";
import { checkRange, firstOf, keysIn, pageOf, type SizedEntry } from "./ranges.ts";
import { readOnly } from "./read-only.ts";
import { StoredIndex } from "./stored-index.ts";
import type { Table } from "./table.ts";
import { shownKey } from "./typed-keys.ts";

/** The rules of a collection that depend on the feature level. */
export interface LevelRules {
  /** Without `checkedOptions`, ranges ignore `after` and `limit`, as the logs of earlier versions need. */
  readonly rules: StateRules;
  readonly levelRules: ServiceRules;
}

/** The methods of a collection. A service's functions get it through `handles.ts`. */
export class StoredCollection {
  readonly #table: Table;
  readonly #values: CollectionChanges;
  readonly #state: LevelRules;
  readonly #owner: ValueOwner;

  constructor(table: Table, values: CollectionChanges, state: LevelRules) {
    this.#table = table;
    this.#values = values;
    this.#state = state;
    this.#owner = {
      name: table.name,
      save: (open) => this.#save(open),
      checkSkipped: (open, lookedUp) => this.#checkSkipped(open, lookedUp),
    };
    Object.freeze(this);
  }

  get size(): number {
    return this.#table.keys.size;
  }

  get(key: string): Json | undefined {
    const entryName = this.#entryNameOf(key);
    const { open } = this.#values;
    const known = open?.use(entryName);
    if (known !== undefined) return known.value;
    const bytes = this.#table.read(key, entryName);
    if (bytes === undefined) return undefined;
    const value = parseStored(decodeUtf8(bytes));
    if (typeof value !== "object" || open === null || !open.countRead(bytes.length))
      return this.#fixed(value);
    return open.add(this.#opened(key, entryName, value, dataOfParsed(value)));
  }

  has(key: string): boolean {
    return this.#table.has(key, this.#entryNameOf(key));
  }

  set(key: string, value: Json, options?: unknown): void {
    if (options !== undefined && this.#state.rules.checkedOptions)
      throw new Error(`${this.#table.name}.set takes no options`);
    const entryName = this.#entryNameOf(key);
    const data = this.#read(key, value);
    const json = valueJson(this.#table.name, data);
    const old = this.#values.open?.use(entryName);
    const isNew = !this.#table.has(key, entryName);
    if (isNew) this.#checkKey(key);
    this.#table.write(key, { json, data }, isNew ? "new" : "replaced", entryName);
    this.#values.open?.set(this.#opened(key, entryName, value, data), old);
  }

  delete(key: string): boolean {
    this.#values.checkWritable();
    const entryName = this.#entryNameOf(key);
    if (!this.#table.has(key, entryName)) return false;
    const old = this.#values.open?.use(entryName);
    this.#table.delete(key);
    this.#values.open?.delete(old);
    return true;
  }

  *entries(range?: Range): Generator<[string, Json]> {
    for (const key of this.keys(range)) yield [key, this.get(key) as Json];
  }

  keys(range: Range = {}): Generator<string> {
    if (!this.#state.rules.checkedOptions) {
      const { prefix, from, to, reverse } = range;
      return keysIn(this.#table.keys, { prefix, from, to, reverse } as Range);
    }
    checkRange(range, (message) => this.#rangeError(message));
    const keys = keysIn(this.#table.keys, range);
    return range.limit === undefined ? keys : firstOf(keys, range.limit);
  }

  page(range: Range = {}): CollectionPage<Json> {
    if (!this.#state.levelRules.largeCollections)
      throw new Error(`${this.#table.name}.page needs a cluster of feature level 4: run destiny upgrade`);
    const errorOf = (message: string): Error => this.#rangeError(message);
    checkRange(range, errorOf);
    if (this.#state.levelRules.boundCursors) checkKeyCursor(range, (key) => this.has(key), errorOf);
    if (range.after) checkWithin(range, range.after, this.#state.levelRules, errorOf);
    return pageOf(keysIn(this.#table.keys, range), this.#entryAt, range, errorOf);
  }

  index(name: string): StoredIndex {
    const { name: collection, rules } = this.#table;
    if (rules.indexes.has(name))
      return new StoredIndex(name, this.#table, this.#values, {
        entryAt: this.#entryAt,
        rules: this.#state.levelRules,
      });
    const declared =
      rules.indexes.size === 0
        ? "declare it with withIndexes"
        : `it has ${[...rules.indexes.keys()].join(", ")}`;
    throw new Error(`${collection} has no index ${quoted(String(name))}: ${declared}`);
  }

  readonly #entryAt = (key: string): SizedEntry => {
    countAccess(ACCESS_STEPS.listedEntry);
    if (this.#values.open !== null) return { key, value: this.get(key) as Json, storedBytes: undefined };
    const bytes = present(this.#table.read(key), "an entry for each key");
    return { key, value: this.#fixed(parseStored(decodeUtf8(bytes))), storedBytes: bytes.length };
  };

  #fixed(value: Json): Json {
    return this.#state.levelRules.ordinaryObjects ? readOnly(value) : freeze(value);
  }

  #opened(key: string, name: string, value: Json, data: CheckedData): OpenValue {
    return { owner: this.#owner, key, name, value, data };
  }

  #rangeError(message: string): Error {
    return new Error(`a range of ${this.#table.name}: ${message}`);
  }

  #read(key: string, value: Json): CheckedData {
    return readValue(this.#table, key, value, this.#state.rules.undefinedMembers);
  }

  #save(open: OpenValue): void {
    countAccess(ACCESS_STEPS.collection);
    const data = this.#read(open.key, open.value);
    if (!isSameData(data, open.data))
      this.#table.write(open.key, { json: valueJson(this.#table.name, data), data }, "in place", open.name);
    open.data = data;
  }

  #checkSkipped({ key, value, data: before }: OpenValue, lookedUp: readonly LookedUp[]): void {
    const table = this.#table;
    const data = this.#read(key, value);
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

  /** The name of a key's entry in the map that all collections share. */
  #entryNameOf(key: string): string {
    if (typeof key !== "string")
      throw new PlainDataError(`a key in ${this.#table.name} is text, not ${typeof key}`);
    return this.#table.prefix + key;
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
// The iterators of a collection inherit from this generator.
freezeClass(firstOf);
