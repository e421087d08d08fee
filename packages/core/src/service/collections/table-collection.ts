// A collection and its indexes under the rule `orderedCollections`: the methods of all rules with typed keys, and
// `insert`, `count` and `sum`.
import { checkOptionNames } from "../../kernel/options.ts";
import { numberOf, type Total } from "../../state-tree/ordered/totals.ts";
import type { CollectionPage, IndexKey, IndexRange, Range } from "../interface/collection-types.ts";
import { quoted } from "../storage/entries.ts";
import type { Json } from "../values/canonical-json.ts";
import { PlainDataError } from "../values/data-errors.ts";
import { WORK } from "../values/work.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import { duplicateKey, indexBuilding } from "./errors.ts";
import { CATALOG_NAME, type KeySet } from "./key-set.ts";
import { boundsOf, checkRange, rangeOfRows } from "./ranges.ts";
import { type LevelRules, StoredCollection } from "./stored-collection.ts";
import { currentRows, incompleteError, type StoredIndex } from "./stored-index.ts";
import type { Table } from "./table.ts";
import { givenKey, showKey, storedKey } from "./typed-keys.ts";

const BOUND_NAMES = { prefix: true, from: true, to: true } as const;
const INDEX_BOUND_NAMES = { equals: true, ...BOUND_NAMES } as const;

interface Parts {
  readonly table: Table;
  readonly values: CollectionChanges;
  readonly state: LevelRules;
}

/** The reads of ranges, which a collection and an index have in common. */
abstract class Listing<Given> {
  protected readonly parts: Parts;
  protected abstract readonly stored: StoredCollection | StoredIndex;

  constructor(parts: Parts) {
    this.parts = parts;
  }

  *entries(range?: Given): Generator<[IndexKey, Json]> {
    for (const entry of this.stored.entries(this.storedRange(range))) yield [this.given(entry[0]), entry[1]];
  }

  *keys(range?: Given): Generator<IndexKey> {
    for (const key of this.stored.keys(this.storedRange(range))) yield this.given(key);
  }

  page(range?: Given): CollectionPage<Json, IndexKey> {
    const page = this.stored.page(this.storedRange(range));
    return { ...page, entries: page.entries.map(([key, value]) => [this.given(key), value]) };
  }

  count(range?: Given): number {
    return this.#total(range, false).count;
  }

  sum(field: string, range?: Given): number {
    const { table, values } = this.parts;
    const { fields = [], isComplete } = table.layout?.sums ?? {};
    const at = fields.indexOf(field);
    if (at < 0)
      throw new Error(`${table.name} has no summed field ${quoted(String(field))}: declare it with withSums`);
    values.observer?.read(CATALOG_NAME);
    if (!isComplete) throw incompleteError(table, "the sum", field);
    values.open?.saveForLookup(table.name, null);
    values.work.units += WORK.summedField * fields.length;
    return numberOf(this.#total(range, true).sums[at]);
  }

  protected given(key: string): IndexKey {
    return givenKey(this.parts.table.rules, key);
  }

  /** The range as `stored` takes it. */
  protected abstract storedRange(range: Given | undefined): Range | undefined;

  /** Checks the range of a count or sum, and returns what it selects. */
  protected abstract select(range: Given | undefined, errorOf: (message: string) => Error): [KeySet, Range];

  #total(range: Given | undefined, withSums: boolean): Total {
    const { name } = this.parts.table;
    const method = withSums ? "sum" : "count";
    const [keys, bounds] = this.select(range, (message) => new Error(`a ${method} in ${name}: ${message}`));
    if (keys.hashedFrom === undefined) return keys.ordered.total(...boundsOf(bounds), withSums);
    const message = `${name} has no ${method} until its entries are stored in key order: try again later`;
    throw indexBuilding({ collection: name, index: method }, message);
  }
}

export class TableCollection extends Listing<Range<IndexKey>> {
  protected readonly stored: StoredCollection;

  constructor(table: Table, values: CollectionChanges, state: LevelRules) {
    super({ table, values, state });
    this.stored = new StoredCollection(table, values, state);
  }

  get size(): number {
    return this.stored.size;
  }

  get(key: unknown): Json | undefined {
    return this.stored.get(this.#keyOf(key));
  }

  has(key: unknown): boolean {
    return this.stored.has(this.#keyOf(key));
  }

  set(key: unknown, value: Json, options?: unknown): void {
    this.stored.set(this.#keyOf(key), value, options);
  }

  insert(key: unknown, value: Json, options?: unknown): void {
    const { name: collection } = this.parts.table;
    if (options !== undefined) throw new Error(`${collection}.insert takes no options`);
    const stored = this.#keyOf(key);
    if (this.stored.has(stored))
      throw duplicateKey({ collection }, `${collection} already has the key ${showKey(key)}`);
    this.stored.set(stored, value);
  }

  delete(key: unknown): boolean {
    return this.stored.delete(this.#keyOf(key));
  }

  index(name: string): TableIndex {
    return new TableIndex(this.parts, name, this.stored.index(name));
  }

  override page(range?: Range<IndexKey>): CollectionPage<Json, IndexKey> {
    const page = super.page(range);
    return page.more ? { ...page, next: this.given(page.next as string) } : page;
  }

  protected storedRange(range: Range<IndexKey> | undefined): Range | undefined {
    const { name, rules } = this.parts.table;
    const type = rules.table?.keyType;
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

  protected select(range: Range<IndexKey> | undefined, errorOf: (message: string) => Error): [KeySet, Range] {
    checkOptionNames(range, BOUND_NAMES, errorOf);
    const stored = this.storedRange(range) ?? {};
    checkRange(stored, errorOf);
    return [this.parts.table.keys, stored];
  }

  #keyOf(key: unknown): string {
    const { name, rules } = this.parts.table;
    const type = rules.table?.keyType;
    if (type !== undefined) return storedKey(name, type, key);
    if (typeof key !== "number" && !Array.isArray(key)) return key as string;
    throw new PlainDataError(
      `a key in ${name} is text: for numbers and lists, declare the collection with withKey`,
    );
  }
}

export class TableIndex extends Listing<IndexRange> {
  protected readonly stored: StoredIndex;
  readonly #name: string;

  constructor(parts: Parts, name: string, stored: StoredIndex) {
    super(parts);
    this.stored = stored;
    this.#name = name;
  }

  protected storedRange(range: IndexRange | undefined): Range | undefined {
    return range as Range | undefined;
  }

  protected select(range: IndexRange | undefined, errorOf: (message: string) => Error): [KeySet, Range] {
    const { table, values, state } = this.parts;
    checkOptionNames(range, INDEX_BOUND_NAMES, errorOf);
    values.observer?.read(CATALOG_NAME);
    return [currentRows(table, values, this.#name), rangeOfRows(range ?? {}, state.levelRules, errorOf)];
  }
}
