import { present } from "../../kernel/invariant.ts";
import { numberOf, type Total } from "../../state-tree/totals.ts";
import type { CollectionPage, IndexKey, IndexRange, Range } from "../interface/collection-types.ts";
import { quoted } from "../storage/entries.ts";
import type { Json } from "../values/canonical-json.ts";
import { checkOptions } from "../values/counted-options.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countValue } from "../values/function-guard.ts";
import { WORK } from "../values/work.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import { indexBuilding, indexIncomplete } from "./errors.ts";
import { keyInRow } from "./index-key.ts";
import { COLLECTION_LIMITS } from "./limits.ts";
import type { OnBatch, OrderedKeys } from "./ordered-keys.ts";
import { checkIndexCursor, checkWithin, cursorOf, type ErrorOf } from "./page-cursor.ts";
import { BOUND_NAMES, boundsOf, keysIn, pageOf, rangeOfRows, type SizedEntry } from "./ranges.ts";
import type { Table } from "./table.ts";
import { givenKey, givenPage } from "./typed-keys.ts";

/** An index as a service's functions get it. */
export class StoredIndex {
  readonly #name: string;
  readonly #table: Table;
  readonly #values: CollectionChanges;
  readonly #entryAt: (key: string) => SizedEntry;

  constructor(name: string, table: Table, values: CollectionChanges, entryAt: (key: string) => SizedEntry) {
    this.#name = name;
    this.#table = table;
    this.#values = values;
    this.#entryAt = entryAt;
    Object.freeze(this);
  }

  *entries(range?: IndexRange): Generator<[IndexKey, Json]> {
    for (const key of this.#storedKeys(range, true))
      yield [givenKey(this.#table.rules, key), this.#entryAt(key).value];
  }

  *keys(range: IndexRange = {}): Generator<IndexKey> {
    for (const key of this.#storedKeys(range)) yield givenKey(this.#table.rules, key);
  }

  page(range: IndexRange = {}): CollectionPage<Json, IndexKey> {
    const rows = this.#rangeOfRows(range);
    const entryAt = (row: string): SizedEntry => this.#entryAt(keyInRow(row));
    const onBatch = this.#entriesAhead(rows.limit ?? COLLECTION_LIMITS.pageEntries);
    const page = givenPage(
      this.#table.rules,
      pageOf(keysIn(this.#rows(), rows, onBatch), entryAt, rows, this.#rangeError),
    );
    if (!page.more) return page;
    return { ...page, next: cursorOf(this.#identity(), rows, page.next as string) };
  }

  count(range?: IndexRange): number {
    return totalOf(this.#table, "count", (errorOf) => this.#select(range, errorOf)).count;
  }

  sum(field: string, range?: IndexRange): number {
    return sumOf(this.#table, this.#values, field, (errorOf) => this.#select(range, errorOf));
  }

  #select(range: IndexRange | undefined, errorOf: ErrorOf): [OrderedKeys, Range] {
    checkOptions(range, { equals: true, ...BOUND_NAMES }, errorOf);
    const rows = this.#rangeOfRows(range ?? {}, errorOf);
    return [this.#rows(), rows];
  }

  /** Reads ahead the entries of the first `limit` rows. Neighbouring rows have their entries on different pages. */
  #entriesAhead(limit = Number.POSITIVE_INFINITY): OnBatch {
    const { prefix } = this.#table;
    let left = limit;
    return (names, start) => {
      this.#values.readAhead(() => names.slice(0, left).map((name) => prefix + keyInRow(name.slice(start))));
      left = Math.max(0, left - names.length);
    };
  }

  *#storedKeys(range: IndexRange = {}, withEntries = false): Generator<string> {
    const rows = this.#rangeOfRows(range);
    // A loop that moves its entries ahead in the index would otherwise meet them again, and might never end.
    const yielded = new Set<string>();
    for (const row of keysIn(this.#rows(), rows, withEntries ? this.#entriesAhead(rows.limit) : undefined)) {
      const key = keyInRow(row);
      if (yielded.has(key)) continue;
      yielded.add(key);
      yield key;
      if (yielded.size === rows.limit) return;
    }
  }

  #rangeOfRows(range: IndexRange, errorOf = this.#rangeError): Range {
    const rows = rangeOfRows(range, errorOf);
    if (typeof range.after === "string") checkIndexCursor(this.#identity(), rows, range.after, errorOf);
    if (typeof rows.after === "string") checkWithin(rows, rows.after, errorOf);
    return rows;
  }

  /** Changes when the index is built anew, because its keys may then have another meaning. */
  #identity(): string {
    const id = this.#table.layout.indexes.find(({ name }) => name === this.#name)?.id;
    return `${this.#table.name}:${id}:${this.#name}`;
  }

  /** The rows, with the running command's changes. Throws if the index is incomplete. */
  #rows(): OrderedKeys {
    // Values that the command has changed in place may have other keys by now.
    this.#values.open?.saveForLookup(this.#table.name, this.#name);
    const index = this.#table.layout.indexes.find(({ name }) => name === this.#name);
    const { id, isComplete } = present(index, "a record of each index");
    if (isComplete) return this.#table.rows(id);
    throw incompleteError(this.#table, "the index", this.#name);
  }

  readonly #rangeError: ErrorOf = (message) =>
    new Error(`a range of the index ${this.#name} of ${this.#table.name}: ${message}`);
}

freezeClass(StoredIndex);

/** Checks the range of a count or sum, and returns what it selects. */
type Select = (errorOf: ErrorOf) => [OrderedKeys, Range];

/** The sum of a field over a range of a collection or an index. */
export function sumOf(table: Table, values: CollectionChanges, field: string, select: Select): number {
  const { fields = [], columns, isComplete } = table.layout.sums ?? {};
  const at = fields.indexOf(field);
  if (at < 0) {
    countValue(field);
    throw new Error(`${table.name} has no summed field ${quoted(String(field))}: declare it with withSums`);
  }
  if (!isComplete) throw incompleteError(table, "the sum", field);
  values.open?.saveForLookup(table.name, null);
  values.work.units += WORK.summedField * fields.length;
  return numberOf(totalOf(table, "sum", select).sums[columns?.[at] ?? at]);
}

/** The totals that the ordered tree keeps for such a range. */
export function totalOf({ name }: Table, method: "count" | "sum", select: Select): Total {
  const [keys, bounds] = select((message) => new Error(`a ${method} in ${name}: ${message}`));
  return keys.total(...boundsOf(bounds), method === "sum");
}

/** The refusal of a read of an index or a sum that lacks outdated entries. */
function incompleteError(table: Table, kind: "the index" | "the sum", name: string): Error {
  const { layout } = table;
  const subject = `${kind} ${name} of ${table.name}`;
  const data = { collection: table.name, index: name };
  const [failure] = layout.cursor === null ? table.failures(1) : [];
  if (failure !== undefined) {
    const cause = table.hidesFailures ? "the replicas' logs name them" : failure.error;
    return indexIncomplete(data, `${subject} is incomplete until all failed entries are repaired: ${cause}`);
  }
  const done = `${layout.total - layout.remaining} of ${layout.total} entries are done`;
  return indexBuilding(data, `${subject} is being built, and ${done}: try again later`);
}
