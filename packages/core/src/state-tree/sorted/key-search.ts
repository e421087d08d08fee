import type { SortedBranch } from "./sorted-branch.ts";
import { readU16, type SortedPage } from "./sorted-page.ts";
import { Span } from "./span.ts";

/**
 * The search for one key, from the root down to a page. Neighbouring keys have long common beginnings, so the
 * search keeps track of the bytes that it need not compare again.
 */
export class KeySearch {
  readonly key: Span = new Span();
  /** Whether the last page or branch that was searched has the key. */
  isFound = false;
  /** How many first bytes the key shares with the nearest lower and the nearest higher key seen so far. */
  #sharedBelow = 0;
  #sharedAbove = 0;

  /** Returns to the root. */
  restart(): this {
    this.#sharedBelow = 0;
    this.#sharedAbove = 0;
    return this;
  }

  /** The slot of the child to which the key belongs. The search must continue in that child. */
  childIn(branch: SortedBranch): number {
    const slot = this.slotIn(branch.table, 1);
    return this.isFound ? slot : slot - 1;
  }

  /** The first slot from `first` on whose key is not lower than the searched key. */
  slotIn(page: SortedPage, first: number): number {
    const { bytes: key, start: keyStart, length } = this.key;
    const { offset, count } = page;
    const bytes = page.bytes as Uint8Array;
    const starts = offset + page.length - 2 - 2 * count;
    let below = this.#sharedBelow;
    let above = this.#sharedAbove;
    let low = first;
    let high = count;
    let order = 1;
    while (low < high && order !== 0) {
      const middle = (low + high) >> 1;
      const start = offset + readU16(bytes, starts + 2 * middle) + 2;
      const otherLength = readU16(bytes, start - 2);
      const most = Math.min(length, otherLength);
      let shared = Math.min(below, above);
      while (shared < most && key[keyStart + shared] === bytes[start + shared]) shared += 1;
      order =
        shared < most
          ? (key[keyStart + shared] as number) - (bytes[start + shared] as number)
          : length - otherLength;
      if (order < 0) {
        high = middle;
        above = shared;
      } else {
        low = middle + Math.sign(order);
        below = shared;
      }
    }
    this.#sharedBelow = below;
    this.#sharedAbove = above;
    this.isFound = order === 0;
    return low;
  }
}
