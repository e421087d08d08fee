import { CATALOG_NAME, endOfPrefix, PREFIXES } from "../collections/changes.ts";
import { RowReader } from "../collections/rows/row-reader.ts";
import type { StoredEntry } from "../collections/stored-entry.ts";
import type { CollectionMap } from "../storage/collection-map.ts";
import { type EntryMap, isOrderedName, ORDERED_MARK } from "../storage/entry-map.ts";
import type { Inspection } from "./entry-inspector.ts";

const BATCH_KEYS = 200;
/** With more written entries than this to look at again, a scan is given up. */
const WAITING_MAX = 100_000;

/**
 * Visits all entries of some collections while commands go on, and again each entry that a command writes.
 * A scan changes nothing, so each replica runs it at its own pace.
 */
export class EntryScan {
  readonly #map: CollectionMap;
  readonly #collections: ReadonlySet<string>;
  readonly #generation: number;
  readonly #batches: Iterator<string[]>;
  readonly #total: number;
  /** The names of the entries to visit next. */
  readonly #waiting = new Set<string>();
  /** For each index: whether it would lose an entry, and would list none so far. */
  readonly #losses = new Map<string, boolean>();
  #found = 0;
  /** Undefined after a write of the catalog, which may have added a layout. */
  #rows: RowReader | undefined;

  constructor(map: CollectionMap, collections: readonly string[]) {
    this.#map = map;
    this.#collections = new Set(collections);
    this.#generation = map.generation;
    this.#total = collections.reduce((sum, name) => sum + map.total(...boundsOf(name), false).count, 0);
    this.#batches = this.#inKeyOrder();
    map.onChange = this.#onChange;
  }

  /** False if the scan has missed changes. A new scan must then begin. */
  get isValid(): boolean {
    return this.#map.onChange === this.#onChange && this.#map.generation === this.#generation;
  }

  /** The progress in steps of 10 %. */
  get progress(): string {
    const tenths = Math.min(9, Math.floor((10 * this.#found) / Math.max(1, this.#total)));
    return `${10 * tenths} % of ${this.#total}`;
  }

  /** After the last entry: a sentence for each index that lists entries and would list none. */
  get emptiedIndexes(): string[] {
    return [...this.#losses]
      .filter(([, lost]) => lost)
      .map(
        ([index]) => `${index} would lose all its entries: convert the entries, or give the index a new name`,
      );
  }

  end(): void {
    if (this.#map.onChange === this.#onChange) this.#map.onChange = undefined;
  }

  /** The name of the entry to visit, which stays the same until `pass`; null at the end. */
  next(): string | null {
    if (this.#waiting.size === 0) {
      const { done, value } = this.#batches.next();
      if (done === true) return null;
      this.#found += value.length;
      for (const name of value) this.#waiting.add(name);
    }
    return this.#waiting.values().next().value as string;
  }

  /** The value in `entries` of an entry that {@link next} has named. */
  read(entries: EntryMap, name: string): StoredEntry | undefined {
    const row = entries.get(ORDERED_MARK + name);
    this.#rows ??= new RowReader(this.#map.get(CATALOG_NAME));
    return row && this.#rows.decode(collectionIn(name), row);
  }

  /** Notes that an entry fits. */
  pass(name: string, { listed = [], lost = [] }: Inspection): void {
    this.#waiting.delete(name);
    const subjectOf = (index: string): string => `the index ${index} of ${collectionIn(name)}`;
    for (const index of listed.map(subjectOf)) this.#losses.set(index, false);
    for (const index of lost.map(subjectOf)) if (!this.#losses.has(index)) this.#losses.set(index, true);
  }

  readonly #onChange = (name: string | Uint8Array): void => {
    if (name === CATALOG_NAME) this.#rows = undefined;
    const key = isOrderedName(name) ? name.slice(ORDERED_MARK.length) : name;
    if (typeof key !== "string" || !this.#collections.has(collectionIn(key))) return;
    if (this.#waiting.add(key).size > WAITING_MAX) this.end();
  };

  *#inKeyOrder(): Generator<string[]> {
    for (const name of this.#collections) {
      const [first, to] = boundsOf(name);
      for (let from = first; ;) {
        const names = this.#map.names({ from, to, reverse: false, limit: BATCH_KEYS });
        if (names.length === 0) break;
        from = `${names.at(-1)}\0`;
        yield names.map((each) => each.slice(ORDERED_MARK.length));
      }
    }
  }
}

function boundsOf(collection: string): [from: string, to: string] {
  const prefix = ORDERED_MARK + PREFIXES.ofEntries(collection);
  return [prefix, endOfPrefix(prefix)];
}

/** The collection in the name of an entry. The name of any other record gives no collection's name. */
export function collectionIn(name: string): string {
  const end = name.indexOf(":");
  return end < 0 ? "#" : name.slice(0, end);
}
