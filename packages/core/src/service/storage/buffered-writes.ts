import type { OrderedRange } from "../../state-tree/entries.ts";
import { addTo, amountsIn, NO_SUMS, type Total } from "../../state-tree/totals.ts";
import type { EntryMap } from "./entry-map.ts";
import { SortedNames } from "./sorted-names.ts";

/** A map as it would be after some writes. The map itself must not change meanwhile. */
export class BufferedWrites {
  /** Null marks a deletion. */
  readonly writes: Map<string, Uint8Array | null> = new Map();
  #visited = 0;
  readonly #base: Pick<EntryMap, "get" | "names" | "total">;
  // Most commands read no range, so the following members are made when they are first needed.
  #kept: SortedNames | undefined;
  #all: SortedNames | undefined;
  /** The names that were written since the last read of a range. */
  readonly #unsorted: string[] = [];
  /** What each write adds to a total. */
  #differences: Map<string, Total> | undefined;
  /**
   * By the direction and the start of a range: a later start, before which all stored names are written. A loop
   * that deletes the first entry again and again would otherwise pass over all its earlier deletions.
   */
  #starts: Map<string, string> | undefined;

  constructor(base: Pick<EntryMap, "get" | "names" | "total">) {
    this.#base = base;
  }

  get(name: string, isBrief?: boolean): Uint8Array | undefined {
    const written = this.writes.get(name);
    if (written === undefined) return this.#base.get(name, isBrief);
    return written ?? undefined;
  }

  /** Keeps the value without copying it. */
  set(name: string, value: Uint8Array | null): void {
    this.writes.set(name, value);
    if (this.#kept ?? this.#all) this.#unsorted.push(name);
    this.#differences?.delete(name);
  }

  names(range: OrderedRange<string>): string[] {
    this.#sortWritten();
    this.#kept ??= new SortedNames([...this.writes.keys()].filter((name) => this.writes.get(name) !== null));
    const kept = this.#kept.list(range);
    const names = this.#unwritten(range);
    this.#visited += kept.length;
    if (kept.length > 0) {
      names.push(...kept);
      names.sort();
      if (range.reverse) names.reverse();
    }
    return names.slice(0, range.limit);
  }

  total(from: string, to: string, withSums: boolean): Total {
    this.#sortWritten();
    this.#all ??= new SortedNames([...this.writes.keys()]);
    const total = this.#base.total(from, to, withSums);
    for (const name of this.#all.between(from, to)) {
      const { count, sums } = this.#differenceOf(name);
      addTo(total, count, sums);
      this.#visited += 1;
    }
    return total;
  }

  /** How many names the reads of ranges have visited since the last call. Long bounds count as several. */
  takeVisited(): number {
    const visited = this.#visited;
    this.#visited = 0;
    return visited;
  }

  #sortWritten(): void {
    for (const name of this.#unsorted.splice(0)) {
      this.#kept?.set(name, this.writes.get(name) !== null);
      this.#all?.set(name, true);
      // An insertion moves the later names.
      this.#visited += this.writes.size >> 9;
    }
  }

  /** The first stored names of a range that have no write: at least as many as its limit, or all. */
  #unwritten(range: OrderedRange<string>): string[] {
    const { from, to, reverse, limit } = range;
    const origin = reverse ? `-${to}` : from;
    const found: string[] = [];
    let start = this.#starts?.get(origin) ?? (reverse ? to : from);
    for (;;) {
      const names = this.#base.names(startingAt(start, range));
      this.#visited += names.length + ((from.length + to.length) >> 6);
      found.push(...names.filter((name) => !this.writes.has(name)));
      if (names.length < limit || found.length >= limit) return found;
      start = reverse ? (names.at(-1) as string) : `${names.at(-1)}\0`;
      if (found.length === 0) this.#starts = (this.#starts ?? new Map()).set(origin, start);
    }
  }

  #differenceOf(name: string): Total {
    this.#differences ??= new Map();
    const known = this.#differences.get(name);
    if (known !== undefined) return known;
    const difference = { count: 0, sums: NO_SUMS };
    const before = this.#base.get(name, true);
    const after = this.get(name);
    if (before !== undefined) addTo(difference, 1, amountsIn(before), -1);
    if (after !== undefined) addTo(difference, 1, amountsIn(after));
    this.#differences.set(name, difference);
    return difference;
  }
}

function startingAt(start: string, { from, to, reverse, limit }: OrderedRange<string>): OrderedRange<string> {
  return reverse ? { from, to: start, reverse, limit } : { from: start, to, reverse, limit };
}

/** A map whose writes stay in a buffer. */
export function bufferedMap(buffer: BufferedWrites): EntryMap {
  return {
    get: (name) => buffer.get(name),
    put: (name, value) => buffer.set(name, new Uint8Array(value)),
    delete: (name) => buffer.set(name, null),
    names: (range) => buffer.names(range),
    total: (from, to, withSums) => buffer.total(from, to, withSums),
  };
}
