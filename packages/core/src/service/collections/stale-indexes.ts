// An index is stale if its key function gives some entry another key than the one that is stored with the
// entry (docs/design.md#conversions).

import { functionGuard } from "../values/function-guard.ts";
import type { Catalog } from "./catalog.ts";
import { convertEntry, indexKeysOf, storedData } from "./entry-functions.ts";
import { conversionFailed, indexKeyFailed } from "./errors.ts";
import { listedKeyCount } from "./key-lists.ts";
import type { IndexRecord, Layout } from "./layout.ts";
import { COLLECTION_LIMITS } from "./limits.ts";
import { firstOf } from "./ranges.ts";
import type { StoredEntry } from "./stored-entry.ts";
import type { Table } from "./table.ts";

/** The indexes that are stale in the first entries. Leaves out the entries that steps have yet to check. */
export function findStaleIndexes(table: Table, countOf: (size: number) => number): IndexRecord[] {
  const { layout } = table;
  if (layout.indexes.length === 0) return [];
  const [end] = layout.uncheckedFrom === undefined ? [] : table.keys.between(layout.uncheckedFrom);
  const stale = new Set<IndexRecord>();
  for (const [key, entry] of firstOf(table.entriesFrom(""), countOf(table.keys.size))) {
    if (key === end || stale.size === layout.indexes.length) break;
    for (const index of staleIn(table, layout, key, entry)) stale.add(index);
  }
  return [...stale];
}

/**
 * Begins the check of the indexes that an upgrade keeps. Two versions may share a key function that was
 * edited for the later one. Must run inside a change of the state.
 */
export function beginCheck(catalog: Catalog, table: Table, layout: Layout): void {
  if (!layout.indexes.some(({ isComplete }) => isComplete || !catalog.hasNewGeneration(layout))) return;
  layout.uncheckedFrom = "";
  continueCheck(catalog, table, layout, COLLECTION_LIMITS.sampleEntries);
}

/** Checks the next entries, and rebuilds the stale indexes. Must run inside a change of the state. */
export function continueCheck(catalog: Catalog, table: Table, layout: Layout, entriesMax: number): void {
  const entries = table.entriesFrom(layout.uncheckedFrom ?? "");
  const stale = new Set<number>();
  let count = 0;
  let bytes = 0;
  delete layout.uncheckedFrom;
  for (const [key, entry] of entries) {
    if (
      count >= entriesMax ||
      bytes >= COLLECTION_LIMITS.stepBytesMax ||
      functionGuard().isStepFull?.() === true
    ) {
      layout.uncheckedFrom = key;
      break;
    }
    for (const { id } of staleIn(table, layout, key, entry)) stale.add(id);
    count += 1 + listedKeyCount(entry);
    bytes += entry.json.length * layout.indexes.length;
  }
  catalog.rebuild(layout, stale);
  catalog.save();
}

function staleIn(table: Table, layout: Layout, key: string, entry: StoredEntry): IndexRecord[] {
  const isMended =
    entry.failure?.[0] === layout.pass && !(table.tryUpdate(layout, key, entry) instanceof Error);
  // A prepared index has the keys of the converted value.
  const isUnconverted = layout.conversions.some(
    ({ generation, version }) =>
      generation > entry.generation && table.rules.conversions.get(version)?.convert,
  );
  const jsonOf = (): Uint8Array =>
    isUnconverted ? convertEntry(layout, table.rules, key, entry) : entry.json;
  return layout.indexes.filter((index) => {
    // Steps give an outdated entry its keys in the incomplete indexes, unless the entry has failed.
    if (!index.isComplete && entry.generation < layout.generation) return isMended;
    try {
      const keys = indexKeysOf(
        { name: layout.name, indexes: [index] },
        table.rules,
        key,
        storedData(jsonOf()),
      );
      return keys.get(index.id) !== entry.indexKeys.get(index.id);
    } catch (error) {
      if (indexKeyFailed.is(error)) return true;
      if (conversionFailed.is(error)) return false;
      throw error;
    }
  });
}
