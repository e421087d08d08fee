import { present } from "../../../kernel/invariant.ts";
import { decodeUtf8, utf8Length } from "../../../wire/utf8.ts";
import type { IndexKey, Range } from "../../interface/collection-types.ts";
import type { ValueOwner } from "../../storage/lookups.ts";
import { type Json, parseStored } from "../../values/canonical-json.ts";
import { type CheckedData, dataOfParsed, isSameData } from "../../values/checked-data.ts";
import { freezeClass } from "../../values/freeze-class.ts";
import { countAccess } from "../../values/function-guard.ts";
import { ACCESS_STEPS } from "../../values/work.ts";
import type { EntryAccess, SizedEntry } from "../entry-access.ts";
import { readValue, valueJson } from "../entry-functions.ts";
import { keyInRow } from "../index-key.ts";
import { boundsOf, keysIn } from "../ranges.ts";
import { readOnly } from "../read-only.ts";
import { checkNewKey, givenKey, storedKey, textKeyOf } from "../typed-keys.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import type { OpenValue } from "./open-values.ts";
import type { OnBatch } from "./ordered-keys.ts";
import type { TextTable } from "./text-table.ts";

/** Reads and writes the values of one collection by the texts of their keys. Each access is part of a call's count. */
export class TextAccess implements EntryAccess<string> {
  readonly #table: TextTable;
  readonly #values: CollectionChanges;
  readonly #owner: ValueOwner<OpenValue>;

  constructor(table: TextTable, values: CollectionChanges) {
    this.#table = table;
    this.#values = values;
    this.#owner = {
      name: table.name,
      save: (open) => this.#save(open),
      checkSkipped: ({ key, value, data }, lookedUp) => table.checkSkipped(key, value, data, lookedUp),
    };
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

  set(key: unknown, value: Json): void {
    this.#write(this.#storedKey(key), value);
  }

  insert(given: unknown, value: Json): boolean {
    const key = this.#storedKey(given);
    if (this.#table.has(key)) return false;
    this.#write(key, value);
    return true;
  }

  #write(key: string, value: Json): void {
    const entryName = this.#table.prefix + key;
    const data = readValue(this.#table, key, value);
    const json = valueJson(this.#table.name, data);
    const old = this.#values.open?.use(entryName);
    const isNew = !this.#values.has(entryName);
    if (isNew) checkNewKey(this.#table.name, key);
    this.#table.write(key, { json, data }, isNew ? "new" : "replaced");
    this.#values.open?.set(this.#opened(key, entryName, value, data), old);
  }

  delete(given: unknown): boolean {
    this.#values.checkWritable();
    const key = this.#storedKey(given);
    const entryName = this.#table.prefix + key;
    if (!this.#values.has(entryName)) return false;
    const old = this.#values.open?.use(entryName);
    this.#table.delete(key);
    this.#values.open?.delete(old);
    return true;
  }

  entriesIn(range: Range): Iterable<string> {
    return keysIn(this.#table.keys, range);
  }

  rowsIn(id: number, range: Range, ahead: number): Iterable<string> {
    const [start, end] = boundsOf(range);
    const onBatch = ahead === 0 ? undefined : this.#entriesAhead(ahead);
    return this.#table.rows(id).between(start, end, Boolean(range.reverse), onBatch);
  }

  /** Reads ahead the entries of the first `limit` rows. Neighbouring rows have their entries on different pages. */
  #entriesAhead(limit: number): OnBatch {
    const { prefix } = this.#table;
    let left = limit;
    return (names, start) => {
      this.#values.readAhead(() => names.slice(0, left).map((name) => prefix + keyInRow(name.slice(start))));
      left = Math.max(0, left - names.length);
    };
  }

  *entriesByIndex(id: number, range: Range, ahead: number): Generator<string> {
    const yielded = new Set<string>();
    for (const row of this.rowsIn(id, range, ahead)) {
      const key = keyInRow(row);
      if (yielded.has(key)) continue;
      yielded.add(key);
      yield key;
    }
  }

  entryOfRow(row: string): string {
    return keyInRow(row);
  }

  textAt(place: string): string {
    return place;
  }

  keyAt(key: string): IndexKey {
    return givenKey(this.#table.rules, key);
  }

  valueAt(key: string): Json {
    return this.#valueAt(key) as Json;
  }

  sizedAt(key: string): SizedEntry {
    const keyBytes = utf8Length(key);
    if (this.#values.open !== null) return { keyBytes, value: this.valueAt(key), valueBytes: undefined };
    const bytes = present(this.#table.read(key), "an entry for each key");
    return { keyBytes, value: readOnly(parseStored(decodeUtf8(bytes))), valueBytes: bytes.length };
  }

  #opened(key: string, name: string, value: Json, data: CheckedData): OpenValue {
    return { owner: this.#owner, key, name, value, data };
  }

  #save(open: OpenValue): void {
    countAccess(ACCESS_STEPS.collection);
    const data = readValue(this.#table, open.key, open.value);
    if (!isSameData(data, open.data))
      this.#table.write(open.key, { json: valueJson(this.#table.name, data), data }, "in place");
    open.data = data;
  }

  #storedKey(key: unknown): string {
    const { name, rules } = this.#table;
    return rules.keyType === undefined ? textKeyOf(name, key) : storedKey(name, rules.keyType, key);
  }
}
freezeClass(TextAccess);
