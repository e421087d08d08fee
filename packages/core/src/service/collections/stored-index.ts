import { present } from "../../kernel/invariant.ts";
import { numberOf, type Total } from "../../state-tree/totals.ts";
import type { CollectionPage, IndexKey, IndexRange, Range } from "../interface/collection-types.ts";
import { quoted } from "../storage/entries.ts";
import type { Json } from "../values/canonical-json.ts";
import { checkOptions } from "../values/counted-options.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countAccess, countValue } from "../values/function-guard.ts";
import { ACCESS_STEPS, WORK } from "../values/work.ts";
import type { Changes } from "./changes.ts";
import { DistinctEntries, hasOneKey } from "./distinct-entries.ts";
import type { EntryAccess } from "./entry-access.ts";
import { indexBuilding, indexIncomplete } from "./errors.ts";
import { COLLECTION_LIMITS } from "./limits.ts";
import { CURSOR_NAMES, checkIndexCursor, checkWithin, cursorOf, type ErrorOf } from "./page-cursor.ts";
import { boundsOf, limited, pageOf, rangeOfRows, type Span, spanOf } from "./ranges.ts";
import type { Table } from "./table.ts";

/** An index as a service's functions get it. */
export class StoredIndex {
  readonly #name: string;
  readonly #table: Table;
  readonly #changes: Changes;
  readonly #access: EntryAccess;

  constructor(name: string, table: Table, changes: Changes, access: EntryAccess) {
    this.#name = name;
    this.#table = table;
    this.#changes = changes;
    this.#access = access;
    Object.freeze(this);
  }

  *entries(range?: IndexRange): Generator<[IndexKey, Json]> {
    const access = this.#access;
    for (const entry of this.#entriesIn(range, true)) {
      const key = access.keyAt(entry);
      countAccess(ACCESS_STEPS.listedEntry);
      yield [key, access.valueAt(entry)];
    }
  }

  *keys(range: IndexRange = {}): Generator<IndexKey> {
    for (const entry of this.#entriesIn(range)) yield this.#access.keyAt(entry);
  }

  page(range: IndexRange = {}): CollectionPage<Json, IndexKey> {
    const access = this.#access;
    const rows = this.#rangeOfRows(range);
    const id = this.#completeId();
    const ahead = rows.limit ?? COLLECTION_LIMITS.pageEntries;
    const distinct = this.#distinctIn(id, rows);
    const places = distinct?.rows(ahead, true) ?? access.rowsIn(id, rows, ahead);
    const { entries, last, middle } = pageOf(access, { places, areRows: true }, rows, this.#rangeError);
    const end = last === undefined ? distinct?.stoppedAt : access.textAt(last);
    const cursorAt = (row: string): string => cursorOf(this.#identity(), rows, row);
    const page = end === undefined ? { entries, more: false } : { entries, more: true, next: cursorAt(end) };
    if (range.until === undefined) return page;
    const half = middle === undefined ? null : cursorAt(access.textAt(middle));
    return { ...page, span: spanOf(range, entries.length, half) };
  }

  count(range?: IndexRange): number {
    return totalOf(this.#table, "count", (errorOf) => this.#total(range, false, errorOf)).count;
  }

  sum(field: string, range?: IndexRange): number {
    return sumOf(this.#table, this.#changes, field, (errorOf) => this.#total(range, true, errorOf));
  }

  /** The rows that a range of a job selects. */
  span(range: IndexRange): Span {
    checkOptions(range, this.#table.rangeNames.indexBounds, this.#rangeError);
    const [from, to = null] = boundsOf(this.#rangeOfRows(range));
    return { indexId: this.#completeId(), from, to };
  }

  #total(range: IndexRange | undefined, withSums: boolean, errorOf: ErrorOf): Total {
    checkOptions(range, this.#table.rangeNames.indexBounds, errorOf);
    const rows = this.#rangeOfRows(range ?? {}, errorOf);
    const id = this.#completeId();
    const distinct = withSums || !hasOneKey(rows) ? this.#distinctIn(id, rows) : undefined;
    return distinct?.total(withSums) ?? this.#table.rows(id).total(...boundsOf(rows), withSums);
  }

  /** Undefined for an index with one key for each entry. */
  #distinctIn(id: number, rows: Range): DistinctEntries | undefined {
    const table = this.#table;
    return table.rules.severalKeys.has(this.#name)
      ? new DistinctEntries(table, this.#access, id, rows)
      : undefined;
  }

  #entriesIn(range: IndexRange = {}, withValues = false): Iterable<unknown> {
    const rows = this.#rangeOfRows(range);
    const ahead = withValues ? (rows.limit ?? Number.POSITIVE_INFINITY) : 0;
    const id = this.#completeId();
    const entries =
      this.#distinctIn(id, rows)?.entries(ahead) ?? this.#access.entriesByIndex(id, rows, ahead);
    return limited(entries, rows.limit);
  }

  #rangeOfRows(range: IndexRange, errorOf = this.#rangeError): Range {
    const rows = rangeOfRows(range, this.#table.rangeNames, errorOf);
    for (const name of CURSOR_NAMES) {
      const cursor = range[name];
      if (typeof cursor !== "string") continue;
      checkIndexCursor(this.#identity(), rows, [name, cursor], errorOf);
      checkWithin(rows, name, errorOf);
    }
    return rows;
  }

  /** Changes when the index is built anew, because its keys may then have another meaning. */
  #identity(): string {
    const id = this.#table.layout.indexes.find(({ name }) => name === this.#name)?.id;
    return `${this.#table.name}:${id}:${this.#name}`;
  }

  /** Brings the rows up to date with the running command, and returns their id. Throws if the index is incomplete. */
  #completeId(): number {
    // Values that the command has changed in place may have other keys by now.
    this.#changes.saveForLookup(this.#table.name, this.#name);
    const index = this.#table.layout.indexes.find(({ name }) => name === this.#name);
    const { id, isComplete } = present(index, "a record of each index");
    if (isComplete) return id;
    throw incompleteError(this.#table, "the index", this.#name);
  }

  readonly #rangeError: ErrorOf = (message) =>
    new Error(`a range of the index ${this.#name} of ${this.#table.name}: ${message}`);
}

freezeClass(StoredIndex);

/** Checks the range of a count or sum, and returns its totals. */
type Select = (errorOf: ErrorOf) => Total;

/** The sum of a field over a range of a collection or an index. */
export function sumOf(table: Table, changes: Changes, field: string, select: Select): number {
  const { fields = [], columns, isComplete } = table.layout.sums ?? {};
  const at = fields.indexOf(field);
  if (at < 0) {
    countValue(field);
    throw new Error(`${table.name} has no summed field ${quoted(String(field))}: declare it with withSums`);
  }
  if (!isComplete) throw incompleteError(table, "the sum", field);
  changes.saveForLookup(table.name, null);
  changes.work.units += WORK.summedField * fields.length;
  return numberOf(totalOf(table, "sum", select).sums[columns?.[at] ?? at]);
}

/** The totals of such a range. */
export function totalOf({ name }: Table, method: "count" | "sum", select: Select): Total {
  return select((message) => new Error(`a ${method} in ${name}: ${message}`));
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
