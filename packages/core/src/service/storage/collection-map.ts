import { ConfigurationError } from "../../kernel/configuration-error.ts";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import type { Entries, OrderedEntries, OrderedRange } from "../../state-tree/entries.ts";
import type { SortedEntries } from "../../state-tree/sorted-entries.ts";
import { keyOfText, textOfKey } from "../../state-tree/text-keys.ts";
import { addTo, amountsIn, NO_SUMS, type Total } from "../../state-tree/totals.ts";
import { type EntryMap, isOrderedName, ORDERED_MARK } from "./entry-map.ts";
import { PagedMap } from "./paged-map.ts";
import { SortedNames } from "./sorted-names.ts";

const ALL_NAMES = { from: ORDERED_MARK, to: "$", reverse: false, limit: Number.POSITIVE_INFINITY };
const keyOf = (name: string): Uint8Array => keyOfText(name, ORDERED_MARK.length);

/**
 * The entries of a service's collections. In a replica, the ordered names go to the ordered tree, without their
 * mark. Before `moveInto`, and so in `testService`, all entries are in memory.
 */
export class CollectionMap extends PagedMap implements EntryMap {
  /** The level by whose rules the entries are stored. */
  featureLevel: number = NEWEST_FEATURE_LEVEL;
  #sorted: SortedNames | undefined;

  /** Whoever is told of changes by their names must see each write. */
  sorted(): SortedEntries | undefined {
    return this.onChange === undefined ? this.entries?.sorted?.() : undefined;
  }

  /** Whether the entries lie in a state tree that does not give direct access yet. */
  get awaitsMove(): boolean {
    return this.entries?.sorted !== undefined && this.entries.sorted() === undefined;
  }

  override get(name: string | Uint8Array, isBrief?: boolean): Uint8Array | undefined {
    if (this.entries === null || !isOrderedName(name)) return super.get(name, isBrief);
    const value = this.#tree().get(keyOf(name));
    return isBrief === true ? value : value?.slice();
  }

  override put(name: string | Uint8Array, value: Uint8Array): boolean {
    if (!isOrderedName(name)) return super.put(name, value);
    this.#sorted?.set(name, true);
    if (this.entries === null) return super.put(name, value);
    this.onChange?.(name);
    return this.#tree().put(keyOf(name), value);
  }

  override delete(name: string | Uint8Array): boolean {
    if (!isOrderedName(name)) return super.delete(name);
    this.#sorted?.set(name, false);
    return this.entries === null ? super.delete(name) : this.#tree().delete(keyOf(name));
  }

  names(range: OrderedRange<string>): string[] {
    if (this.entries === null) return this.#inMemory().list(range);
    const { from, to, reverse, limit } = range;
    const keys = this.#tree().keys({ from: keyOf(from).slice(), to: keyOf(to), reverse, limit });
    return keys.map((key) => ORDERED_MARK + textOfKey(key));
  }

  readAhead(names: () => readonly string[]): void {
    this.entries?.ordered?.readAhead?.(() => names().map((name) => keyOf(name).slice()));
  }

  total(from: string, to: string, withSums: boolean): Total {
    if (this.entries !== null) return this.#tree().total(keyOf(from).slice(), keyOf(to), withSums);
    const names = this.#inMemory();
    const total = { count: names.countBelow(to) - names.countBelow(from), sums: NO_SUMS };
    for (const name of withSums ? names.between(from, to) : [])
      addTo(total, 0, amountsIn(this.get(name) as Uint8Array));
    return total;
  }

  override load(pages: readonly Uint8Array[]): void {
    super.load(pages);
    this.#sorted = undefined;
  }

  /** The shape of the ordered tree depends on the order of the writes, so the entries move in their own order. */
  override moveInto(entries: Entries): void {
    const names = this.#inMemory().list(ALL_NAMES);
    this.#sorted = undefined;
    for (const name of names) {
      orderedIn(entries).put(keyOf(name), super.get(name) as Uint8Array);
      super.delete(name);
    }
    super.moveInto(entries);
  }

  protected override *movedEntries(entries: Entries): Generator<readonly [string, Uint8Array]> {
    yield* super.movedEntries(entries);
    const keys = entries.ordered?.keys({ ...ALL_NAMES, from: new Uint8Array(0), to: Uint8Array.of(0xff) });
    for (const name of (keys ?? []).map((key) => ORDERED_MARK + textOfKey(key)))
      yield [name, this.get(name) as Uint8Array];
  }

  #inMemory(): SortedNames {
    this.#sorted ??= new SortedNames(this.keysInMemory());
    return this.#sorted;
  }

  #tree(): OrderedEntries {
    return orderedIn(this.entries as Entries);
  }
}

function orderedIn({ ordered }: Entries): OrderedEntries {
  if (ordered !== undefined) return ordered;
  throw new ConfigurationError("the entries given to moveInto need their member ordered");
}
