import type { Total } from "../../state-tree/totals.ts";
import type { CollectionPage, IndexKey, KeyType, Range } from "../interface/collection-types.ts";
import { quoted } from "../storage/entries.ts";
import type { Json } from "../values/canonical-json.ts";
import { checkOptions } from "../values/counted-options.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countValue } from "../values/function-guard.ts";
import type { Changes } from "./changes.ts";
import type { EntryAccess } from "./entry-access.ts";
import { causeOf, duplicateKey } from "./errors.ts";
import { encodeBeginning } from "./index-key.ts";
import { CURSOR_NAMES, type CursorName, checkKeyCursors, type ErrorOf } from "./page-cursor.ts";
import { boundsOf, checkRange, limited, pageOf, type Span, spanOf } from "./ranges.ts";
import { StoredIndex, sumOf, totalOf } from "./stored-index.ts";
import type { Table } from "./table.ts";
import { showKey, storedKey } from "./typed-keys.ts";

/** The methods of a collection. A service's functions get it through `handles.ts`. */
export class StoredCollection {
  readonly #table: Table;
  readonly #changes: Changes;
  readonly #access: EntryAccess;

  constructor(table: Table, changes: Changes, access: EntryAccess) {
    this.#table = table;
    this.#changes = changes;
    this.#access = access;
  }

  get size(): number {
    return this.#table.keys.size;
  }

  get(key: unknown): Json | undefined {
    return this.#access.get(key);
  }

  has(key: unknown): boolean {
    return this.#access.has(key);
  }

  set(key: unknown, value: Json, options?: unknown): void {
    if (options !== undefined) throw new Error(`${this.#table.name}.set takes no options`);
    this.#access.set(key, value);
  }

  insert(key: unknown, value: Json, options?: unknown): void {
    const { name: collection } = this.#table;
    if (options !== undefined) throw new Error(`${collection}.insert takes no options`);
    if (!this.#access.insert(key, value))
      throw duplicateKey({ collection }, `${collection} already has the key ${showKey(key)}`);
  }

  delete(key: unknown): boolean {
    return this.#access.delete(key);
  }

  *entries(range: Range<IndexKey> = {}): Generator<[IndexKey, Json]> {
    const access = this.#access;
    for (const entry of this.#entriesIn(range)) yield [access.keyAt(entry), access.valueAt(entry)];
  }

  *keys(range: Range<IndexKey> = {}): Generator<IndexKey> {
    for (const entry of this.#entriesIn(range)) yield this.#access.keyAt(entry);
  }

  page(given: Range<IndexKey> = {}): CollectionPage<Json, IndexKey> {
    const access = this.#access;
    const range = this.#storedRange(given);
    const errorOf = this.#rangeError;
    checkRange(range, this.#table.rangeNames, errorOf);
    checkKeyCursors(range, (key) => this.#table.has(key), errorOf);
    const { entries, last, middle } = pageOf(
      access,
      { places: access.entriesIn(range), areRows: false },
      range,
      errorOf,
    );
    const page =
      last === undefined ? { entries, more: false } : { entries, more: true, next: access.keyAt(last) };
    if (range.until === undefined) return page;
    return {
      ...page,
      span: spanOf(given, entries.length, middle === undefined ? null : access.keyAt(middle)),
    };
  }

  count(range?: Range<IndexKey>): number {
    return totalOf(this.#table, "count", (errorOf) => this.#total(range, false, errorOf)).count;
  }

  sum(field: string, range?: Range<IndexKey>): number {
    return sumOf(this.#table, this.#changes, field, (errorOf) => this.#total(range, true, errorOf));
  }

  /** The keys that a range of a job selects. */
  span(range: Range<IndexKey>): Span {
    const [from, to = null] = this.#boundsOf(range, this.#rangeError);
    return { indexId: null, from, to };
  }

  index(name: string): StoredIndex {
    const { name: collection, rules } = this.#table;
    if (rules.indexes.has(name)) return new StoredIndex(name, this.#table, this.#changes, this.#access);
    countValue(name);
    const declared =
      rules.indexes.size === 0
        ? "declare it with withIndexes"
        : `it has ${[...rules.indexes.keys()].join(", ")}`;
    throw new Error(`${collection} has no index ${quoted(String(name))}: ${declared}`);
  }

  #entriesIn(given: Range<IndexKey>): Iterable<unknown> {
    const range = this.#storedRange(given);
    checkRange(range, this.#table.rangeNames, this.#rangeError);
    return limited(this.#access.entriesIn(range), range.limit);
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
    for (const cursor of this.#cursorsIn(range)) stored[cursor] = storedKey(name, type, range[cursor]);
    if (range.startsWith !== undefined && type !== "number" && "startsWith" in this.#table.rangeNames.range)
      Object.assign(stored, { prefix: this.#beginningOf(range, type), startsWith: undefined });
    return stored;
  }

  /** A name that the feature level lacks is refused later, with the other options. */
  #cursorsIn(range: Range<IndexKey>): CursorName[] {
    const known = this.#table.rangeNames.range;
    return CURSOR_NAMES.filter((name) => name in known && range[name] !== undefined && range[name] !== null);
  }

  #beginningOf({ prefix, startsWith }: Range<IndexKey>, type: KeyType): string {
    if (prefix !== undefined) throw this.#rangeError("give startsWith or prefix, not both");
    try {
      return encodeBeginning(startsWith, (parts) => storedKey(this.#table.name, type, parts, true));
    } catch (error) {
      throw this.#rangeError(`startsWith: ${causeOf(error)}`);
    }
  }

  #total(range: Range<IndexKey> | undefined, withSums: boolean, errorOf: ErrorOf): Total {
    return this.#table.keys.total(...this.#boundsOf(range, errorOf), withSums);
  }

  #boundsOf(range: Range<IndexKey> | undefined, errorOf: ErrorOf): [string, string | undefined] {
    checkOptions(range, this.#table.rangeNames.bounds, errorOf);
    const stored = this.#storedRange(range ?? {});
    checkRange(stored, this.#table.rangeNames, errorOf);
    return boundsOf(stored);
  }

  readonly #rangeError: ErrorOf = (message) => new Error(`a range of ${this.#table.name}: ${message}`);
}
freezeClass(StoredCollection);
