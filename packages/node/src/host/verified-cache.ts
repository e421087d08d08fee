import { BoundedMap } from "@destiny/core/kernel/bounded-map";
import { digestOf } from "@destiny/crypto/hash/sha256";

/** Signatures looked at, or being looked at: a header comes as a proposal and again as evidence. */
export class VerifiedCache {
  readonly #known: BoundedMap<string, Promise<boolean>>;

  constructor(sizeMax: number) {
    this.#known = new BoundedMap(sizeMax);
  }

  /** The answer for a statement and its proof: from memory, or from `verify`, asked once however many wait for it. */
  answer(about: readonly Uint8Array[], verify: () => Promise<boolean>): Promise<boolean> {
    const key = digestOf(...about);
    const found = this.#known.get(key);
    if (found !== undefined) return found;
    const answer = verify();
    this.#known.set(key, answer);
    return answer;
  }
}
