import { present } from "../../kernel/invariant.ts";
import { functionGuard } from "../values/function-guard.ts";
import { PREFIXES } from "./changes.ts";
import { discardHashedNodes } from "./hashed-remains.ts";
import { listedKeyCount } from "./key-lists.ts";
import type { Cursor, Layout } from "./layout.ts";
import { COLLECTION_LIMITS } from "./limits.ts";
import { firstOf } from "./ranges.ts";
import { continueCheck } from "./stale-indexes.ts";
import type { StoredEntry } from "./stored-entry.ts";
import type { Storage, Table } from "./table.ts";

/**
 * One step of the background work: brings outdated entries of one collection up to date, or else checks the indexes
 * that an upgrade has kept, or else deletes a part of a dropped index, or else rewrites rows of feature level 9. The step is bounded by counts and bytes, so
 * every replica does the same (docs/design.md#conversions).
 */
export class BackgroundStep {
  readonly #storage: Storage;
  readonly #onError: ((error: Error) => void) | undefined;
  #entries = 0;
  #bytes = 0;

  constructor(storage: Storage, onError?: (error: Error) => void) {
    this.#storage = storage;
    this.#onError = onError;
  }

  /** Must run inside a change of the state. */
  run(tables: ReadonlyMap<string, Table>): void {
    const { catalog } = this.#storage;
    catalog.save();
    // The smallest collection goes first, so that its indexes do not wait for a large collection.
    const [layout] = catalog.layouts
      .filter(({ cursor }) => cursor !== null)
      .sort((a, b) => a.total - b.total);
    const unchecked = catalog.layouts.find(({ uncheckedFrom }) => uncheckedFrom !== undefined);
    const dropped = catalog.discardable;
    const rewritten = catalog.layouts.find(({ rewriteFrom }) => rewriteFrom !== undefined);
    const tableOf = ({ name }: Layout): Table => present(tables.get(name), "a table");
    if (layout !== undefined) layout.cursor = this.#advance(tableOf(layout), layout);
    else if (unchecked !== undefined)
      continueCheck(catalog, tableOf(unchecked), unchecked, COLLECTION_LIMITS.stepEntriesMax);
    else if (dropped !== undefined) {
      if (this.#discard(dropped.id)) catalog.dropped.splice(catalog.dropped.indexOf(dropped), 1);
    } else if (rewritten !== undefined) this.#rewrite(tableOf(rewritten), rewritten);
  }

  /** Gives some entries the rows of the present feature level. No value or key changes, and no row grows. */
  #rewrite(table: Table, layout: Layout): void {
    const { rewriteFrom = "" } = layout;
    delete layout.rewriteFrom;
    // Such rows are plain JSON at both levels.
    if (table.rules.schema === undefined && layout.indexes.length === 0 && layout.generation === 0) return;
    for (const [key, entry] of table.entriesFrom(rewriteFrom)) {
      if (this.#isOver) {
        layout.rewriteFrom = key;
        return;
      }
      table.store(layout, { key, old: entry, next: entry });
      this.#entries += 1;
      this.#bytes += entry.json.length;
    }
  }

  /** Deletes a part of a dropped index. Returns whether all of it is deleted. */
  #discard(id: number): boolean {
    const { changes } = this.#storage;
    if (!discardHashedNodes(changes, id)) return false;
    const index = changes.keysWith(PREFIXES.ofIndex(id));
    const rows = [...firstOf(index.between(""), COLLECTION_LIMITS.stepEntriesMax)];
    for (const row of rows) index.remove(row);
    return rows.length < COLLECTION_LIMITS.stepEntriesMax;
  }

  get #isOver(): boolean {
    if (functionGuard().isStepFull?.() === true) return true;
    return this.#entries >= COLLECTION_LIMITS.stepEntriesMax || this.#bytes >= COLLECTION_LIMITS.stepBytesMax;
  }

  #advance(table: Table, layout: Layout): Cursor | null {
    if (layout.remaining === 0) return null;
    for (const [key, entry] of table.entriesFrom(layout.cursor?.key ?? "")) {
      if (this.#isOver) return layout.remaining === 0 ? null : { key };
      if (table.isDue(layout, entry)) this.#update(table, layout, key, entry);
      else this.#entries += 1;
      this.#bytes += entry.json.length;
    }
    return null;
  }

  #update(table: Table, layout: Layout, key: string, entry: StoredEntry): void {
    const { failed } = layout;
    const updated = table.update(layout, key, entry, this.#onError);
    this.#bytes += updated.json.length;
    this.#entries += listedKeyCount(updated);
    // The list of failed keys costs as much as an index.
    this.#entries +=
      1 + COLLECTION_LIMITS.indexWeight * (layout.indexes.length + Math.abs(layout.failed - failed));
  }
}
