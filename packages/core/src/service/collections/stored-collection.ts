import { present } from "../../kernel/invariant.ts";
import { decodeUtf8, exceedsBytes, isWellFormed, utf8Length } from "../../wire/utf8.ts";
import type { CollectionPage, Range } from "../interface/collection-types.ts";
import type { ServiceRules } from "../interface/service-rules.ts";
import { KeyIndex } from "../released/hashed-index/key-index.ts";
import { watchedValue } from "../released/watched-value.ts";
import { KEY_BYTES_MAX, quoted } from "../storage/entries.ts";
import type { StateRules } from "../storage/held-state.ts";
import { type Json, PlainDataError, parseStored } from "../values/canonical-json.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countAccess } from "../values/function-guard.ts";
import { ACCESS_STEPS } from "../values/work.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import { freeze, valueText } from "./entry-functions.ts";
import type { OpenValues } from "./open-values.ts";
import { checkKeyCursor, checkWithin } from "./page-cursor.ts";
import { checkRange, firstOf, keysIn, pageOf, type SizedEntry } from "./ranges.ts";
import { readOnly } from "./read-only.ts";
import { StoredIndex } from "./stored-index.ts";
import type { Table } from "./table.ts";

/** The rules of a collection that depend on the feature level. */
export interface LevelRules {
  /** Without `checkedOptions`, ranges ignore `after` and `limit`, as the logs of earlier versions need. */
  readonly rules: StateRules;
  readonly levelRules: ServiceRules;
}

/** The methods of a collection. From feature level 6, a service's functions get it through `handles.ts`. */
export class StoredCollection {
  readonly #table: Table;
  readonly #values: CollectionChanges;
  readonly #state: LevelRules;

  constructor(table: Table, values: CollectionChanges, state: LevelRules) {
    this.#table = table;
    this.#values = values;
    this.#state = state;
    Object.freeze(this);
  }

  get size(): number {
    return this.#table.keys.size;
  }

  get(key: string): Json | undefined {
    const entryName = this.#entryNameOf(key);
    const { open } = this.#values;
    const known = open?.get(entryName);
    if (known !== undefined) return known;
    const bytes = this.#table.read(key, entryName);
    if (bytes === undefined) return undefined;
    const json = decodeUtf8(bytes);
    const value = parseStored(json);
    if (typeof value !== "object" || open === null || !open.countRead(bytes.length))
      return this.#fixed(value);
    const save = this.#saverOf(key, entryName, value, json);
    if (open.isWatched) return this.#openWatched(open, entryName, value, save);
    open.set(entryName, value, save);
    return value;
  }

  has(key: string): boolean {
    return this.#table.has(key, this.#entryNameOf(key));
  }

  set(key: string, value: Json, options?: unknown): void {
    if (options !== undefined && this.#state.rules.checkedOptions)
      throw new Error(`${this.#table.name}.set takes no options`);
    const entryName = this.#entryNameOf(key);
    const json = valueText(this.#table.name, key, value, this.#state.rules.undefinedMembers);
    const isNew = !this.#table.has(key, entryName);
    if (isNew) this.#checkKey(key);
    this.#table.write(key, json, isNew ? "new" : "replaced", entryName);
    this.#values.open?.set(entryName, value, this.#saverOf(key, entryName, value, json));
  }

  delete(key: string): boolean {
    this.#values.checkWritable();
    const entryName = this.#entryNameOf(key);
    if (!this.#table.has(key, entryName)) return false;
    this.#table.delete(key);
    this.#values.open?.delete(entryName);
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

  #openWatched(open: OpenValues, entryName: string, value: Json, save: () => void): Json {
    let isChanged = false;
    const watched = watchedValue(value, () => {
      if (this.#values.open === open) isChanged = true;
      else this.#values.noteLateChange(entryName);
    });
    open.set(entryName, watched, () => isChanged && save());
    return watched;
  }

  #rangeError(message: string): Error {
    return new Error(`a range of ${this.#table.name}: ${message}`);
  }

  /** The function that writes a value if the value was changed in place since it was last written. */
  #saverOf(key: string, entryName: string, value: Json, written: string): () => void {
    let before = written;
    return () => {
      countAccess(ACCESS_STEPS.collection + before.length * ACCESS_STEPS.comparedCharacter);
      const json = valueText(this.#table.name, key, value, this.#state.rules.undefinedMembers);
      if (json !== before) this.#table.write(key, json, "in place", entryName);
      before = json;
    };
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
// The iterators of a collection inherit from these generators.
freezeClass(KeyIndex);
freezeClass(firstOf);
