import { present } from "../../../kernel/invariant.ts";
import { encodeAmounts, splitAmounts } from "../../../state-tree/totals.ts";
import type { Derived, NextCollection, NextVersion } from "../../interface/preparation.ts";
import { functionGuard } from "../../values/function-guard.ts";
import type { Catalog } from "../catalog.ts";
import { isKeyList, listedKeyCount } from "../key-lists.ts";
import { builtIndexes, columnsOf, isScanned, type Layout, type NextLayout } from "../layout.ts";
import { COLLECTION_LIMITS } from "../limits.ts";
import type { StoredEntry } from "../stored-entry.ts";
import type { Table } from "../table.ts";
import { shownKey } from "../typed-keys.ts";
import { beginPreparation, freeColumn } from "./next-layout.ts";

/** One collection that is being prepared. */
interface Subject {
  readonly table: Table;
  readonly layout: Layout;
  readonly next: NextLayout;
  readonly declared: NextCollection;
  /** How many entries commands have added ahead of the scan since the last step. The scan visits as many more. */
  added: number;
}

/**
 * One step of a preparation: compares entries with the keys and amounts that the next version gives them, and
 * builds the indexes and sums that differ. The step is bounded by counts and bytes, so every replica does the same.
 */
export class PreparationStep {
  readonly #catalog: Catalog;
  #entries = 0;
  #bytes = 0;

  constructor(catalog: Catalog) {
    this.#catalog = catalog;
  }

  /** Returns whether the switch can follow. Must run inside a change of the state. */
  run(tables: ReadonlyMap<string, Table>, { collections, hasConvert }: NextVersion): boolean {
    const catalog = this.#catalog;
    if (catalog.prepared.length === 0) beginPreparation(catalog, collections);
    const subjects = catalog.prepared.map(([layout, next]) => ({
      layout,
      next,
      added: 0,
      table: present(tables.get(layout.name), "a table"),
      declared: present(collections.get(layout.name), "the version with which the preparation began"),
    }));
    const unsettled = subjects.filter(({ next }) => !next.isSettled);
    const caughtUp = unsettled.filter((subject) => this.#catchUp(subject));
    // The scans have limits of their own, so that writes to one collection do not stop the scan of another.
    this.#entries = 0;
    this.#bytes = 0;
    for (const subject of unsettled) {
      catalog.save();
      subject.next.isSettled = this.#scan(subject) && caughtUp.includes(subject) && this.#retryUnfit(subject);
    }
    return subjects.every(({ next }) => next.isSettled && (hasConvert || next.flaws.length === 0));
  }

  #isOver(factor = 1): boolean {
    const { stepEntriesMax, stepBytesMax } = COLLECTION_LIMITS;
    if (functionGuard().isStepFull?.() === true) return true;
    return this.#entries >= factor * stepEntriesMax || this.#bytes >= factor * stepBytesMax;
  }

  /** Visits the entries in the order of their keys. Returns whether all are visited. */
  #scan(subject: Subject): boolean {
    const { table, next } = subject;
    if (next.from === null) return true;
    for (const key of table.keys.between(next.from)) {
      if (this.#isOver()) subject.added -= 1;
      if (subject.added < 0 || this.#isOver(COLLECTION_LIMITS.catchUpFactor)) return false;
      next.from = `${key}\0`;
      next.visited += 1;
      this.#visit(subject, key);
      if (next.from === "") return this.#scan(subject);
    }
    next.from = null;
    return true;
  }

  /** Visits the entries that commands have written behind the scan, and counts the others. Returns whether none is left. */
  #catchUp(subject: Subject): boolean {
    const { table, next } = subject;
    const written = table.rows(next.writtenId);
    for (const key of written.between("")) {
      if (this.#isOver(COLLECTION_LIMITS.catchUpFactor)) return false;
      written.remove(key);
      if (isScanned(next, key)) this.#visit(subject, key);
      else {
        subject.added += 1;
        this.#entries += 1;
      }
    }
    return true;
  }

  /** A duplicate also fits once the other entry has changed. Returns whether the flaws are up to date. */
  #retryUnfit(subject: Subject): boolean {
    const { table, next } = subject;
    const unfit = table.rows(next.unfitId);
    next.flaws = [];
    for (const key of unfit.between("")) {
      if (this.#isOver(COLLECTION_LIMITS.catchUpFactor) || next.flaws.length === COLLECTION_LIMITS.flawsShown)
        return next.flaws.length > 0 && next.from === null;
      const flaw = this.#prepare(subject, key);
      if (flaw === null) unfit.remove(key);
      else next.flaws.push(flaw);
    }
    return next.from === null;
  }

  #visit(subject: Subject, key: string): void {
    if (this.#prepare(subject, key) !== null) subject.table.note(subject.next.unfitId, key);
  }

  /** Gives an entry its rows and amounts for the next version. Returns why the entry does not fit, or null. */
  #prepare(subject: Subject, key: string): string | null {
    const { table, layout, next, declared } = subject;
    this.#entries += 1;
    if (!table.has(key)) return null;
    const old = table.entry(key);
    this.#bytes += old.json.length;
    const due = layout.conversions.filter(({ generation }) => generation > old.generation);
    const derived = declared.derive(key, old.json, due);
    if (typeof derived === "string") return derived;
    this.#separateChanged(subject, old, derived);
    const entry = withDerived(old, subject, derived);
    this.#entries += listedKeyCount(entry);
    const changed = next.indexes.filter(({ id }) => entry.indexKeys.get(id) !== old.indexKeys.get(id));
    if (changed.length === 0 && entry.amounts === old.amounts) return null;
    const duplicate = table.unique.holderOf(changed, { key, old, next: entry });
    if (duplicate !== undefined) {
      const both = [duplicate.key, key].map((each) => shownKey(table.rules, each)).join(" and ");
      return `the entries ${both} of ${table.name} have the same key in the unique index ${duplicate.index}`;
    }
    table.store(layout, { key, old, next: entry });
    const rows = entry.amounts === old.amounts ? changed.length : entry.indexKeys.size;
    this.#entries += COLLECTION_LIMITS.indexWeight * rows;
    this.#bytes += old.json.length;
    return null;
  }

  /** The versions share an index or a sum until one entry differs. It is then built from the first entry on. */
  #separateChanged({ layout, next }: Subject, entry: StoredEntry, { indexKeys, amounts }: Derived): void {
    const built = builtIndexes(layout);
    const used = columnsOf(layout.sums);
    const stored = splitAmounts(entry.amounts);
    for (const [at, index] of next.indexes.entries()) {
      if (built.includes(index) || indexKeys[at] === entry.indexKeys.get(index.id)) continue;
      next.indexes[at] = { ...index, id: this.#catalog.takeId() };
      next.from = "";
      next.visited = 0;
    }
    for (const [at, column] of next.columns.entries()) {
      if (!used.includes(column) || amounts[at] === stored[column]) continue;
      next.columns[at] = freeColumn(layout, next.columns);
      next.from = "";
      next.visited = 0;
    }
  }
}

function withDerived(entry: StoredEntry, { layout, next }: Subject, derived: Derived): StoredEntry {
  const { indexes, columns } = next;
  const indexKeys = new Map(entry.indexKeys);
  // The lists of abandoned preparations would add up until the row fits into no page.
  for (const [id, key] of indexKeys)
    if (isKeyList(key) && !layout.indexes.some((index) => index.id === id)) indexKeys.delete(id);
  for (const [at, { id }] of indexes.entries()) {
    const key = derived.indexKeys[at];
    if (key === undefined) indexKeys.delete(id);
    else indexKeys.set(id, key);
  }
  const amounts: (string | undefined)[] = splitAmounts(entry.amounts);
  for (const [at, column] of columns.entries()) amounts[column] = derived.amounts[at];
  return { ...entry, indexKeys, amounts: encodeAmounts(Array.from(amounts, (each) => each ?? 0)) };
}
