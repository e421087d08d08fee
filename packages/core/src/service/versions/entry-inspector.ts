import { Catalog } from "../collections/catalog.ts";
import {
  amountsOf,
  checkValue,
  convertEntry,
  indexKeysOf,
  storedData,
} from "../collections/entry-functions.ts";
import { causeOf } from "../collections/errors.ts";
import { OpenChanges } from "../collections/open/open-changes.ts";
import type { StoredEntry } from "../collections/stored-entry.ts";
import type { LayoutRules } from "../storage/collection-rules.ts";
import type { EntryMap } from "../storage/entry-map.ts";

/** What the next version would make of one entry. */
export interface Inspection {
  /** Why the entry would not fit, in a sentence that names the entry. */
  readonly flaw?: string;
  /** The indexes that would list the entry. */
  readonly listed?: readonly string[];
  /** The indexes that list the entry, and would no longer do so. */
  readonly lost?: readonly string[];
}

/** Runs the next version's conversions, schema and key functions on a stored entry. Reads no store. */
export type EntryInspector = (collection: string, key: string, entry: StoredEntry) => Inspection;

/** The collections of one version. */
interface Side {
  readonly entries: EntryMap;
  readonly rules: LayoutRules;
}

/** `next` has the entries as the trial of a conversion has left them. */
export function entryInspector(running: Side, next: Side): EntryInspector {
  const before = catalogOf(running);
  const after = catalogOf(next);
  return (name, key, entry) => {
    const layout = after.layoutOf(name);
    const rules = next.rules.get(name);
    // The status names a failed entry already, and that entry must not block the version that repairs others.
    if (rules === undefined || layout === undefined || entry.failure !== undefined) return {};
    try {
      const json = convertEntry(layout, rules, key, entry);
      const data = storedData(json);
      checkValue(name, rules, key, data);
      amountsOf(layout, rules, key, data);
      const keys = indexKeysOf(layout, rules, key, data);
      const listed = layout.indexes.filter(({ id }) => keys.has(id)).map((index) => index.name);
      const lost = (before.layoutOf(name)?.indexes ?? [])
        .filter(({ id }) => entry.indexKeys.has(id))
        .map((index) => index.name)
        .filter((index) => rules.indexes.has(index) && !listed.includes(index));
      return { listed, lost };
    } catch (error) {
      return { flaw: causeOf(error) };
    }
  };
}

function catalogOf({ entries, rules }: Side): Catalog {
  const catalog = new Catalog(new OpenChanges(entries), rules);
  catalog.load();
  return catalog;
}
