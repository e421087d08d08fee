import type { Digest } from "../../../kernel/ids.ts";
import { LIVE_LIMITS } from "./limits.ts";

/** Counts bytes against the limits for one key and for all keys. */
export class LiveMemory {
  readonly #byKey = new Map<Digest, number>();
  #total = 0;

  /** Returns false, and counts nothing, if there is no room. */
  take(key: Digest, bytes: number): boolean {
    const own = (this.#byKey.get(key) ?? 0) + bytes;
    if (own > LIVE_LIMITS.keyBytesMax || this.#total + bytes > LIVE_LIMITS.bytesMax) return false;
    this.#byKey.set(key, own);
    this.#total += bytes;
    return true;
  }

  free(key: Digest, bytes: number): void {
    const own = (this.#byKey.get(key) ?? 0) - bytes;
    if (own > 0) this.#byKey.set(key, own);
    else this.#byKey.delete(key);
    this.#total -= bytes;
  }
}
