import type { OrderedRange } from "./entries.ts";

/** An insertion moves the later items of its block. A move into collections inserts millions. */
const BLOCK_ITEMS = 1_024;

/** The place of an item: its block, and its index there. */
type Place = readonly [block: number, at: number];

/** A sorted set in memory. */
export class SortedList<Item> {
  /** Only a sole block may be empty. */
  readonly #blocks: Item[][] = [];
  readonly #blockItems: number;
  readonly #compare: (one: Item, other: Item) => number;

  /** Sorts `items` in place. */
  constructor(items: Item[], compare: (one: Item, other: Item) => number, blockItems: number = BLOCK_ITEMS) {
    const sorted = items.sort(compare);
    this.#compare = compare;
    this.#blockItems = blockItems;
    for (let at = 0; at === 0 || at < sorted.length; at += blockItems)
      this.#blocks.push(sorted.slice(at, at + blockItems));
  }

  /** Adds or removes an item. */
  set(item: Item, isListed: boolean): void {
    const [block, at] = this.#placeOf(item);
    const items = this.#block(block);
    if (isListed === this.#isAt(items, at, item)) return;
    if (isListed) items.splice(at, 0, item);
    else items.splice(at, 1);
    if (items.length > 2 * this.#blockItems)
      this.#blocks.splice(block + 1, 0, items.splice(this.#blockItems));
    else if (items.length === 0 && this.#blocks.length > 1) this.#blocks.splice(block, 1);
  }

  /** Without `to`, up to the last item. */
  between(from: Item, to: Item | undefined): Item[] {
    return this.list({ from, to, reverse: false, limit: Number.POSITIVE_INFINITY });
  }

  list({
    from,
    to,
    reverse,
    limit,
  }: Omit<OrderedRange<Item>, "to"> & { readonly to: Item | undefined }): Item[] {
    const [first, start] = this.#placeOf(from);
    const [last, end] = to === undefined ? this.#endPlace : this.#placeOf(to);
    const found: Item[] = [];
    for (let step = 0; step <= last - first && found.length < limit; step += 1) {
      const block = reverse ? last - step : first + step;
      const items = this.#block(block);
      const bounds = [block === first ? start : 0, block === last ? end : items.length] as const;
      found.push(...partOf(items, bounds, reverse, limit - found.length));
    }
    return found;
  }

  /** The nearest item above a bound, or with `reverse` below it. An ascending search may include the bound. */
  neighbour(bound: Item, reverse: boolean, isIncluded: boolean): Item | undefined {
    const [block, at] = this.#placeOf(bound);
    const items = this.#block(block);
    if (reverse) return at > 0 ? items[at - 1] : this.#blocks[block - 1]?.at(-1);
    const next = !isIncluded && this.#isAt(items, at, bound) ? at + 1 : at;
    return next < items.length ? items[next] : this.#blocks[block + 1]?.[0];
  }

  #isAt(items: readonly Item[], at: number, item: Item): boolean {
    return at < items.length && this.#compare(items[at] as Item, item) === 0;
  }

  get #endPlace(): Place {
    const last = this.#blocks.length - 1;
    return [last, this.#block(last).length];
  }

  countBelow(item: Item): number {
    const [block, at] = this.#placeOf(item);
    let count = at;
    for (let each = 0; each < block; each += 1) count += this.#block(each).length;
    return count;
  }

  #placeOf(item: Item): Place {
    const block = countWhile(
      this.#blocks.length - 1,
      (at) => this.#compare(this.#block(at).at(-1) as Item, item) < 0,
    );
    const items = this.#block(block);
    return [block, countWhile(items.length, (at) => this.#compare(items[at] as Item, item) < 0)];
  }

  #block(index: number): Item[] {
    return this.#blocks[index] as Item[];
  }
}

function partOf<Item>(
  items: Item[],
  [start, end]: readonly [number, number],
  reverse: boolean,
  limit: number,
): Item[] {
  if (reverse) return items.slice(Math.max(start, end - limit), end).reverse();
  return items.slice(start, Math.min(end, start + limit));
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
