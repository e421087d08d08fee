import { present } from "../../kernel/invariant.ts";
import type { CollectionPage, IndexRange, Range } from "../interface/collection-types.ts";
import type { ServiceRules } from "../interface/service-rules.ts";
import type { Json } from "../values/canonical-json.ts";
import { freezeClass } from "../values/freeze-class.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import { indexBuilding, indexIncomplete } from "./errors.ts";
import { keyInRow } from "./index-key.ts";
import { CATALOG_NAME, type KeySet } from "./key-set.ts";
import { checkIndexCursor, checkWithin, cursorOf } from "./page-cursor.ts";
import { keysIn, pageOf, rangeOfRows, type SizedEntry } from "./ranges.ts";
import type { Table } from "./table.ts";

/** An index as a service's functions get it. */
export class StoredIndex {
  readonly #name: string;
  readonly #table: Table;
  readonly #values: CollectionChanges;
  readonly #entryAt: (key: string) => SizedEntry;
  readonly #rules: ServiceRules;

  constructor(
    name: string,
    table: Table,
    values: CollectionChanges,
    { entryAt, rules }: { readonly entryAt: (key: string) => SizedEntry; readonly rules: ServiceRules },
  ) {
    this.#name = name;
    this.#table = table;
    this.#values = values;
    this.#entryAt = entryAt;
    this.#rules = rules;
    Object.freeze(this);
  }

  *entries(range?: IndexRange): Generator<[string, Json]> {
    for (const key of this.keys(range)) yield [key, this.#entryAt(key).value];
  }

  *keys(range: IndexRange = {}): Generator<string> {
    const rows = this.#rangeOfRows(range);
    // A loop that moves its entries ahead in the index would otherwise meet them again, and might never end.
    const yielded = new Set<string>();
    for (const row of this.#rowsIn(rows)) {
      const key = keyInRow(row);
      if (yielded.has(key)) continue;
      yielded.add(key);
      yield key;
      if (yielded.size === rows.limit) return;
    }
  }

  page(range: IndexRange = {}): CollectionPage<Json> {
    const errorOf = (message: string): Error => this.#rangeError(message);
    const rows = this.#rangeOfRows(range);
    const page = pageOf(this.#rowsIn(rows), (row) => this.#entryAt(keyInRow(row)), rows, errorOf);
    if (page.next === undefined || !this.#rules.boundCursors) return page;
    return { ...page, next: cursorOf(this.#identity(), rows, page.next) };
  }

  #rangeOfRows(range: IndexRange): Range {
    // The catalog says which rows belong to the index, and whether they are complete.
    this.#values.observer?.read(CATALOG_NAME);
    const errorOf = (message: string): Error => this.#rangeError(message);
    const rows = rangeOfRows(range, this.#rules, errorOf);
    if (this.#rules.boundCursors && typeof range.after === "string")
      checkIndexCursor(this.#identity(), rows, range.after, errorOf);
    if (typeof rows.after === "string") checkWithin(rows, rows.after, this.#rules, errorOf);
    return rows;
  }

  /** Changes when the index is built anew, because its keys may then have another meaning. */
  #identity(): string {
    const id = this.#table.layout?.indexes.find(({ name }) => name === this.#name)?.id;
    return `${this.#table.name}:${id}:${this.#name}`;
  }

  #rowsIn(range: Range): Iterable<string> {
    return keysIn(currentRows(this.#table, this.#values, this.#name), range);
  }

  #rangeError(message: string): Error {
    return new Error(`a range of the index ${this.#name} of ${this.#table.name}: ${message}`);
  }
}

freezeClass(StoredIndex);

/** The rows of an index, with the running command's changes. Throws if the index is incomplete. */
export function currentRows(table: Table, values: CollectionChanges, name: string): KeySet {
  // Values that the command has changed in place may have other keys by now.
  values.open?.saveForLookup(table.name, name);
  const index = present(
    table.layout?.indexes.find((each) => each.name === name),
    "a record of each index",
  );
  if (index.isComplete) return table.rows(index.id);
  throw incompleteError(table, "the index", name);
}

/** The refusal of a read of an index or a sum that lacks outdated entries. */
export function incompleteError(table: Table, kind: "the index" | "the sum", name: string): Error {
  const layout = present(table.layout, "a layout for a collection with indexes");
  const subject = `${kind} ${name} of ${table.name}`;
  const data = { collection: table.name, index: name };
  const [failure] = layout.cursor === null ? table.failures(1) : [];
  if (failure !== undefined)
    return indexIncomplete(
      data,
      `${subject} is incomplete until all failed entries are repaired: ${failure.error}`,
    );
  const done = `${layout.total - layout.remaining} of ${layout.total} entries are done`;
  return indexBuilding(data, `${subject} is being built, and ${done}: try again later`);
}
