import type { OrderedRange } from "../../state-tree/entries.ts";
import { isOrderedName } from "./entry-map.ts";

/** An insertion moves the later names of its block. A move into collections inserts millions. */
const BLOCK_NAMES = 1_024;

/** The place of a name: its block, and its index there. */
type Place = readonly [block: number, at: number];

/** The ordered names among some names in memory. */
export class SortedNames {
  /** Only a sole block may be empty. */
  readonly #blocks: string[][] = [];
  readonly #blockNames: number;

  constructor(names: readonly string[], blockNames: number = BLOCK_NAMES) {
    const sorted = names.filter(isOrderedName).sort();
    this.#blockNames = blockNames;
    for (let at = 0; at === 0 || at < sorted.length; at += blockNames)
      this.#blocks.push(sorted.slice(at, at + blockNames));
  }

  /** Adds or removes a name. */
  set(name: string, isListed: boolean): void {
    if (!isOrderedName(name)) return;
    const [block, at] = this.#placeOf(name);
    const names = this.#block(block);
    if (isListed === (names[at] === name)) return;
    if (isListed) names.splice(at, 0, name);
    else names.splice(at, 1);
    if (names.length > 2 * this.#blockNames)
      this.#blocks.splice(block + 1, 0, names.splice(this.#blockNames));
    else if (names.length === 0 && this.#blocks.length > 1) this.#blocks.splice(block, 1);
  }

  between(from: string, to: string): string[] {
    return this.list({ from, to, reverse: false, limit: Number.POSITIVE_INFINITY });
  }

  list({ from, to, reverse, limit }: OrderedRange<string>): string[] {
    const [first, start] = this.#placeOf(from);
    const [last, end] = this.#placeOf(to);
    const found: string[] = [];
    for (let step = 0; step <= last - first && found.length < limit; step += 1) {
      const block = reverse ? last - step : first + step;
      const names = this.#block(block);
      const bounds = [block === first ? start : 0, block === last ? end : names.length] as const;
      found.push(...partOf(names, bounds, reverse, limit - found.length));
    }
    return found;
  }

  countBelow(name: string): number {
    const [block, at] = this.#placeOf(name);
    let count = at;
    for (let each = 0; each < block; each += 1) count += this.#block(each).length;
    return count;
  }

  #placeOf(name: string): Place {
    const block = countWhile(this.#blocks.length - 1, (at) => (this.#block(at).at(-1) as string) < name);
    const names = this.#block(block);
    return [block, countWhile(names.length, (at) => (names[at] as string) < name)];
  }

  #block(index: number): string[] {
    return this.#blocks[index] as string[];
  }
}

function partOf(
  names: string[],
  [start, end]: readonly [number, number],
  reverse: boolean,
  limit: number,
): string[] {
  if (reverse) return names.slice(Math.max(start, end - limit), end).reverse();
  return names.slice(start, Math.min(end, start + limit));
}

/** A binary search for the first index below `length` at which `holds` is false. */
function countWhile(length: number, holds: (index: number) => boolean): number {
  let low = 0;
  for (let high = length; low < high;) {
    const middle = (low + high) >> 1;
    if (holds(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
