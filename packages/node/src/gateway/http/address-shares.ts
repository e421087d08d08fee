import { isWithinShare } from "@destiny/core/kernel/fair-share";
import { sourceOf } from "@destiny/system/network/source";

/**
 * Shares a resource, such as places for streams, among the callers' addresses, because users of a gateway have no keys. One address
 * can take `perAddressMax` places, a second address half as many, and so on.
 */
export class AddressShares {
  readonly #placesMax: number;
  readonly #takenBySource = new Map<string, number>();
  #taken = 0;

  constructor(perAddressMax: number) {
    this.#placesMax = 2 * perAddressMax;
  }

  hasRoom(address = "", places = 1): boolean {
    const own = this.#takenBySource.get(sourceOf(address)) ?? 0;
    // An address without a place may take the last ones.
    return isWithinShare(own === 0 ? 0 : own + places, this.#taken + places, this.#placesMax);
  }

  /** Takes places, and returns the function that frees them. That function must be called once. */
  take(address = "", places = 1): () => void {
    const source = sourceOf(address);
    this.#add(source, places);
    return () => this.#add(source, -places);
  }

  #add(source: string, places: number): void {
    const own = (this.#takenBySource.get(source) ?? 0) + places;
    if (own === 0) this.#takenBySource.delete(source);
    else this.#takenBySource.set(source, own);
    this.#taken += places;
  }
}
