import { BoundedMap } from "@destiny/core/kernel/bounded-map";
import { digestOf } from "@destiny/crypto/hash/sha256";

/**
 * Caches finished and pending signature checks, as one header arrives in a proposal and again as evidence.
 */
export class VerifiedCache {
  readonly #verdicts: BoundedMap<string, Promise<boolean>>;

  constructor(sizeMax: number) {
    this.#verdicts = new BoundedMap(sizeMax);
  }

  /**
   * The verdict for a statement and its proof. Calls `verify` only on a miss; concurrent callers share the
   * call.
   */
  answer(about: readonly Uint8Array[], verify: () => Promise<boolean>): Promise<boolean> {
    const key = digestOf(...about);
    const found = this.#verdicts.get(key);
    if (found !== undefined) return found;
    const answer = verify();
    this.#verdicts.set(key, answer);
    return answer;
  }
}
