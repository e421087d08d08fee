import { endOf, FIRST, HEAD_BYTES, keyLength } from "../page-bytes.ts";
import { PAGE_BYTES_MAX } from "../page-fit.ts";

const OFFSETS = new Int32Array(PAGE_BYTES_MAX / HEAD_BYTES + 1);

type Children = readonly { readonly bound: string }[];

/**
 * The search for one key, from a branch down to a page. Neighbouring keys have long common beginnings. All keys
 * between two others begin with what those two have in common, so the search compares only the rest.
 */
export class KeySearch {
  readonly key: Uint8Array;
  /** How many first bytes the key shares with the nearest lower and the nearest higher key seen so far. */
  #sharedBelow = 0;
  #sharedAbove = 0;

  constructor(key: Uint8Array) {
    this.key = key;
  }

  /** The index of the child to which the key belongs. The search must continue in that child. */
  childIn(children: Children): number {
    const { key } = this;
    let low = 0;
    for (let high = children.length; high - low > 1; ) {
      const middle = (low + high) >> 1;
      const { bound } = children[middle] as Children[0];
      const end = Math.min(key.length, bound.length);
      let at = Math.min(this.#sharedBelow, this.#sharedAbove);
      while (at < end && key[at] === bound.charCodeAt(at)) at += 1;
      const order = at < end ? (key[at] as number) - bound.charCodeAt(at) : key.length - bound.length;
      if (this.#precedes(order, at)) high = middle;
      else low = middle;
    }
    return low;
  }

  /** As `findEntry`. */
  entryIn(page: Uint8Array): number {
    let count = 0;
    for (let at = FIRST; at < page.length; at = endOf(page, at)) OFFSETS[count++] = at;
    OFFSETS[count] = page.length;
    let low = 0;
    for (let high = count; low < high; ) {
      const middle = (low + high) >> 1;
      const order = this.#compare(page, OFFSETS[middle] as number);
      if (order === 0) return OFFSETS[middle] as number;
      if (order < 0) high = middle;
      else low = middle + 1;
    }
    return ~(OFFSETS[low] as number);
  }

  /** The offset of the first entry whose key is not below the key. */
  offsetIn(page: Uint8Array): number {
    const found = this.entryIn(page);
    return found < 0 ? ~found : found;
  }

  #compare(page: Uint8Array, entry: number): number {
    const { key } = this;
    const start = entry + HEAD_BYTES;
    const length = keyLength(page, entry);
    const end = Math.min(key.length, length);
    let at = Math.min(this.#sharedBelow, this.#sharedAbove);
    while (at < end && key[at] === page[start + at]) at += 1;
    const order = at < end ? (key[at] as number) - (page[start + at] as number) : key.length - length;
    this.#precedes(order, at);
    return order;
  }

  /** Notes the outcome of a comparison, and returns whether the key is the lower one. */
  #precedes(order: number, shared: number): boolean {
    if (order < 0) this.#sharedAbove = shared;
    else this.#sharedBelow = shared;
    return order < 0;
  }
}

/** The index of the child to which a key belongs. */
export function childFor(children: Children, key: Uint8Array): number {
  return new KeySearch(key).childIn(children);
}
