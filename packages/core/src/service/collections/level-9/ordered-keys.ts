import type { OrderedRange } from "../../../state-tree/entries.ts";
import { NO_SUMS, type Total } from "../../../state-tree/totals.ts";
import { type KeyRange, type StateObserver, seenDownTo, seenUpTo } from "../../interface/state-observer.ts";
import { ORDERED_MARK } from "../../storage/entry-map.ts";
import { freezeClass } from "../../values/freeze-class.ts";
import { endOfPrefix, type KeySet } from "../changes.ts";

// The names of the entries that collections store. A collection's name has no colon and no number sign.
//   an entry         NAME:KEY
//   a failed key     NAME#!KEY
//   an index's row   ##ID#ROW
//   the catalog      ##, in the hashed tree

/** An iteration reads few keys at first, because many loops end early. */
const BATCH = { first: 4, most: 64 };

/** Is told the names of the next keys of an iteration, and the length of their prefix. */
export type OnBatch = (names: readonly string[], start: number) => void;

/** What the keys need of `CollectionChanges`. */
interface NamedChanges {
  readonly observer: StateObserver | undefined;
  has(name: string): boolean;
  set(name: string, value: string): void;
  delete(name: string): void;
  names(range: OrderedRange<string>, recorded?: KeyRange): string[];
  total(from: string, to: string, withSums: boolean, recorded?: KeyRange): Total;
  size(prefix: string, end: string, recorded?: KeyRange): number;
  resize(prefix: string, added: number): void;
}

/** The keys of a collection, its failed keys, or the rows of an index: all names with one prefix in the ordered tree. */
export class OrderedKeys implements KeySet {
  readonly prefix: string;
  /** The lowest name above all names with the prefix. */
  readonly #end: string;
  readonly #changes: NamedChanges;
  /** Counts changes, so that an iterator can detect a change during the iteration. */
  #version = 0;

  constructor(changes: NamedChanges, prefix: string) {
    this.#changes = changes;
    this.prefix = ORDERED_MARK + prefix;
    this.#end = endOfPrefix(this.prefix);
  }

  get size(): number {
    const seen = this.#changes.observer?.readRange(this.prefix, "", undefined);
    return this.#changes.size(this.prefix, this.#end, seen);
  }

  has(key: string): boolean {
    return this.#changes.has(this.prefix + key);
  }

  /** Adds a key, which must not be in the set yet. */
  add(key: string, amounts = ""): void {
    this.#changes.set(this.prefix + key, amounts);
    this.noteChange(key, 1);
  }

  setAmounts(key: string, amounts: string): void {
    this.#changes.set(this.prefix + key, amounts);
    this.noteChange(key, 0);
  }

  /** Removes a key, which must be in the set. */
  remove(key: string): void {
    this.#changes.delete(this.prefix + key);
    this.noteChange(key, -1);
  }

  /** For a caller that has itself added a key (1), removed it (-1), or given it other amounts (0). */
  noteChange(key: string, added: number): void {
    this.#changes.observer?.wroteKey(this.prefix, key);
    this.#changes.resize(this.prefix, added);
    this.#version += Math.abs(added);
  }

  total(from: string, to: string | undefined, withSums: boolean): Total {
    if (to !== undefined && to <= from) return { count: 0, sums: NO_SUMS };
    if (from === "" && to === undefined && !withSums) return { count: this.size, sums: NO_SUMS };
    const seen = this.#changes.observer?.readRange(this.prefix, from, to);
    return this.#changes.total(this.prefix + from, this.#endAt(to), withSums, seen);
  }

  /** Yields the keys in `[from, to)`. Changes are visible for keys that the iteration has not reached yet. */
  *between(from: string, to?: string, reverse = false, onBatch?: OnBatch): Generator<string> {
    const seen = this.#changes.observer?.readRange(this.prefix, from, to);
    const note = reverse ? seenDownTo : seenUpTo;
    const range = { from: this.prefix + from, to: this.#endAt(to), reverse, limit: BATCH.first };
    for (;;) {
      const names = this.#changes.names(range, seen);
      onBatch?.(names, this.prefix.length);
      const version = this.#version;
      let count = 0;
      for (; count < names.length && version === this.#version; count += 1)
        yield note(seen, (names[count] as string).slice(this.prefix.length));
      if (version === this.#version && count < range.limit) break;
      if (reverse) range.to = names[count - 1] as string;
      else range.from = `${names[count - 1]}\0`;
      range.limit = Math.min(BATCH.most, 3 * count);
    }
    if (seen !== undefined) Object.assign(seen, { from, to });
  }

  #endAt(to: string | undefined): string {
    return to === undefined ? this.#end : this.prefix + to;
  }
}

// The iterators of a collection inherit from these generators.
freezeClass(OrderedKeys);
