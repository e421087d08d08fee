import { NO_SUMS, type Total } from "../../state-tree/ordered/totals.ts";
import { seenDownTo, seenUpTo } from "../interface/state-observer.ts";
import { ORDERED_MARK } from "../storage/entry-map.ts";
import { freezeClass } from "../values/freeze-class.ts";
import type { CollectionChanges } from "./collection-changes.ts";

/** An iteration reads few keys at first, because many loops end early. */
const BATCH = { first: 4, most: 64 };

/** Is told the names of the next keys of an iteration, and the length of their prefix. */
export type OnBatch = (names: readonly string[], start: number) => void;

/** The keys of a collection or the rows of an index in the ordered tree: all names with one prefix. */
export class OrderedKeys {
  readonly prefix: string;
  /** The lowest name above all names with the prefix. */
  readonly #end: string;
  readonly #changes: CollectionChanges;
  /** Counts changes, so that an iterator can detect a change during the iteration. */
  #version = 0;

  constructor(changes: CollectionChanges, prefix: string) {
    this.#changes = changes;
    this.prefix = ORDERED_MARK + prefix;
    this.#end = this.prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  }

  get size(): number {
    const seen = this.#changes.observer?.readRange(this.prefix, "", undefined);
    return this.#changes.size(this.prefix, this.#end, seen);
  }

  /** To be called when a key is added (1) or removed (-1), or gets other amounts (0). */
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
  *between(from: string, to: string | undefined, reverse: boolean, onBatch?: OnBatch): Generator<string> {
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
