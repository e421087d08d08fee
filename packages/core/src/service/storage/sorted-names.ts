import type { OrderedRange } from "../../state-tree/entries.ts";
import { isOrderedName } from "./entry-map.ts";

/** The ordered names among some names in memory. */
export class SortedNames {
  readonly #names: string[];

  constructor(names: readonly string[]) {
    this.#names = names.filter(isOrderedName).sort();
  }

  /** Adds or removes a name. */
  set(name: string, isListed: boolean): void {
    if (!isOrderedName(name)) return;
    const at = this.countBelow(name);
    if (isListed === (this.#names[at] === name)) return;
    if (isListed) this.#names.splice(at, 0, name);
    else this.#names.splice(at, 1);
  }

  between(from: string, to: string): string[] {
    return this.#names.slice(this.countBelow(from), this.countBelow(to));
  }

  list({ from, to, reverse, limit }: OrderedRange<string>): string[] {
    const start = this.countBelow(from);
    const end = this.countBelow(to);
    if (reverse) return this.#names.slice(Math.max(start, end - limit), end).reverse();
    return this.#names.slice(start, Math.min(end, start + limit));
  }

  countBelow(name: string): number {
    let low = 0;
    for (let high = this.#names.length; low < high;) {
      const middle = (low + high) >> 1;
      if ((this.#names[middle] as string) < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
