/** How many consecutive node numbers form one group. */
export const GROUP_SIZE = 4_096;
/** Exclusive upper bound of places, which corresponds to a file of 32 TiB. */
export const PLACES_END: number = 2 ** 41;

/**
 * The places of one group's nodes, by index within the group. Index and place are packed into one double in a
 * sorted array, so a node takes eight bytes that the garbage collector need not trace.
 */
export class PlaceGroup {
  readonly #entries: number[] = [];

  get size(): number {
    return this.#entries.length;
  }

  get(index: number): number | undefined {
    const at = this.#find(index);
    return at < 0 ? undefined : (this.#entries[at] as number) - index * PLACES_END;
  }

  set(index: number, place: number): void {
    const at = this.#find(index);
    const entry = index * PLACES_END + place;
    if (at >= 0) this.#entries[at] = entry;
    else if (~at === this.size) this.#entries.push(entry);
    else this.#entries.splice(~at, 0, entry);
  }

  delete(index: number): void {
    const at = this.#find(index);
    if (at >= 0) this.#entries.splice(at, 1);
  }

  /** Visits all entries in ascending order of index. */
  visit(visitor: (index: number, place: number) => void): void {
    for (const entry of this.#entries) {
      const index = Math.floor(entry / PLACES_END);
      visitor(index, entry - index * PLACES_END);
    }
  }

  /** Binary search: the entry's position, or the complement (`~`) of its insertion point if it is absent. */
  #find(index: number): number {
    let low = 0;
    let high = this.size;
    while (low < high) {
      const middle = (low + high) >> 1;
      const place = (this.#entries[middle] as number) - index * PLACES_END;
      if (place < 0) low = middle + 1;
      else if (place >= PLACES_END) high = middle;
      else return middle;
    }
    return ~low;
  }
}
