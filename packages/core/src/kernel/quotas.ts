/**
 * Whether a client may hold `own` units of a resource of size `max`, of which all clients together then hold
 * `total`. A client may hold at most as much as stays free. One client therefore gets half of the resource, a
 * second client half of the rest, and so on.
 */
export function isWithinQuota(own: number, total: number, max: number): boolean {
  return own <= max - total;
}

/**
 * Divides places among holders by {@link isWithinQuota}. One holder can take `perHolderMax` places, a second
 * holder half as many, and so on. Callers for which `holderOf` gives the same name count as one holder.
 */
export class Quotas {
  readonly #placesMax: number;
  readonly #holderOf: (caller: string) => string;
  readonly #takenByHolder = new Map<string, number>();
  #taken = 0;

  constructor(perHolderMax: number, holderOf: (caller: string) => string = (caller) => caller) {
    this.#placesMax = 2 * perHolderMax;
    this.#holderOf = holderOf;
  }

  hasRoom(caller = "", places = 1): boolean {
    const own = this.#takenByHolder.get(this.#holderOf(caller)) ?? 0;
    // A holder without a place may take the last ones.
    return isWithinQuota(own === 0 ? 0 : own + places, this.#taken + places, this.#placesMax);
  }

  /** Takes places, and returns the function that frees them. That function must be called once. */
  take(caller = "", places = 1): () => void {
    const holder = this.#holderOf(caller);
    this.#add(holder, places);
    return () => this.#add(holder, -places);
  }

  #add(holder: string, places: number): void {
    const own = (this.#takenByHolder.get(holder) ?? 0) + places;
    if (own === 0) this.#takenByHolder.delete(holder);
    else this.#takenByHolder.set(holder, own);
    this.#taken += places;
  }
}
