/** Numbers of nodes in one group. */
export const GROUP = 4_096;
/** All places are below: those of a file of 32 TiB. */
export const PLACES_END: number = 2 ** 41;

/**
 * The places of the nodes of one group, by their index in it. Index and place make one floating-point number, and these are kept ascending:
 * eight bytes for a node, which the garbage collector need not visit.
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

  /** By ascending index. */
  visit(visitor: (index: number, place: number) => void): void {
    for (const entry of this.#entries) {
      const index = Math.floor(entry / PLACES_END);
      visitor(index, entry - index * PLACES_END);
    }
  }

  /** Where the entry is; if there is none, the complement (`~`) of where it belongs. */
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
