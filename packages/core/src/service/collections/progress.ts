// What operators learn of the background work: its progress, and why it cannot begin or continue.
import { ConfigurationError } from "../../kernel/configuration-error.ts";
import type { CollectionProgress } from "../interface/background-work.ts";
import { withOriginal } from "../values/original-error.ts";
import type { Catalog } from "./catalog.ts";
import { checkValue, storedData } from "./entry-functions.ts";
import { conversionFailed } from "./errors.ts";
import type { Layout } from "./layout.ts";
import { COLLECTION_LIMITS } from "./limits.ts";
import { firstOf } from "./ranges.ts";
import type { Table } from "./table.ts";

/** The failed entries of one collection that a status shows. */
const FAILURES_SHOWN = 3;
/** The entries of each collection that a replica checks against the schema when it has loaded a state. */
const SCHEMA_SAMPLE_ENTRIES = 1_000;

/** Reports the first unfit entry of a sample. A schema may have been edited while the replica was stopped. */
export function reportUnfitEntry(table: Table, report: (error: unknown) => void): void {
  if (table.rules.schema === undefined) return;
  for (const [key, { generation, json }] of firstOf(table.entriesFrom(""), SCHEMA_SAMPLE_ENTRIES)) {
    try {
      if (generation === table.layout.generation) checkValue(table.name, table.rules, key, storedData(json));
    } catch (error) {
      report(error);
      return;
    }
  }
}

/** The progress of each collection that has outdated entries or dropped indexes. */
export function progressOf(catalog: Catalog, tables: ReadonlyMap<string, Table>): CollectionProgress[] {
  const unfinished = catalog.layouts.filter(({ remaining }) => remaining > 0).map(({ name }) => name);
  const names = new Set([...unfinished, ...catalog.dropped.map(({ collection }) => collection)]);
  return [...names].map((collection) => {
    const {
      total = 0,
      remaining = 0,
      failed = 0,
      cursor = null,
      ...layout
    } = catalog.layoutOf(collection) ?? {};
    const dropping = catalog.dropped.filter((each) => each.collection === collection).map(({ name }) => name);
    return {
      collection,
      isRunning: cursor !== null || dropping.length > 0,
      total,
      remaining,
      failed,
      failures: failed === 0 ? [] : (tables.get(collection)?.failures(FAILURES_SHOWN) ?? []),
      ...namesIn(layout),
      // The notes of an abandoned preparation have no name.
      dropping: dropping.filter((name) => name !== ""),
    };
  });
}

function namesIn({
  sums,
  conversions = [],
  indexes = [],
}: Partial<Layout>): Pick<CollectionProgress, "versions" | "building" | "summing"> {
  return {
    ...(sums?.isComplete === false && sums.fields.length > 0 && { summing: sums.fields }),
    versions: [...new Set(conversions.map(({ version }) => version))],
    building: indexes.filter(({ isComplete }) => !isComplete).map(({ name }) => name),
  };
}

/** Throws a `ConfigurationError` if outdated entries need a conversion that the rules lack. */
export function checkProgram(tables: Iterable<Table>): void {
  for (const { name, layout, rules } of tables) {
    const missing = layout.conversions.find(
      ({ version, undoes }) => undoes === undefined && !rules.conversions.has(version),
    );
    if (missing === undefined) continue;
    throw new ConfigurationError(
      `entries of the collection ${name} still need convertEach or repairEach of version ${missing.version}, which this program lacks: ` +
        "keep that version and its previous one in the program until destiny status no longer lists the collection",
    );
  }
}

/**
 * Throws if the first entries of a collection are all outdated, and none of them can be brought up to date.
 */
export function checkSample(table: Table, layout: Layout): void {
  const failures: Error[] = [];
  for (const [key, entry] of table.entriesFrom("")) {
    const updated = entry.generation < layout.generation ? table.tryUpdate(layout, key, entry) : entry;
    if (!(updated instanceof Error)) return;
    if (failures.push(updated) === COLLECTION_LIMITS.sampleEntries) break;
  }
  const [first, ...others] = failures;
  if (first === undefined) return;
  const more = others.length === 0 ? "" : `; the next ${others.length} failed too`;
  throw withOriginal(new Error(first.message + more), first);
}

/**
 * Throws if `version` takes back a conversion, has no `repairEach`, and still cannot read one of the first
 * failed entries.
 */
export function checkReversion(table: Table, version: string): void {
  const { name, layout, rules } = table;
  if (rules.reversion?.version !== version || rules.conversions.get(version)?.repair || layout.failed === 0)
    return;
  try {
    for (const key of firstOf(table.failedKeys.between(""), COLLECTION_LIMITS.sampleEntries))
      table.checkReadable(key);
  } catch (error) {
    if (!conversionFailed.is(error)) throw error;
    throw new Error(
      `failed entries of ${name} would stay unreadable: set or delete them first, or give revertTo ` +
        `repairEach: { ${name}: (stored) => value }. ${error.message}`,
    );
  }
}
