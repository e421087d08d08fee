import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";

/** As in `node:crypto`, for bytes. */
export function createHmac(_: "sha256", key: Uint8Array): ReturnType<typeof hmac.create> {
  return hmac.create(sha256, key);
}

/** As in `node:crypto`. */
export function randomBytes(length: number): Uint8Array {
  return crypto.getRandomValues(new Uint8Array(length));
}

/** As in `node:crypto`: a whole number below `limit`. */
export function randomInt(limit: number): number {
  const [drawn = 0] = crypto.getRandomValues(new Uint32Array(1));
  return Math.floor((drawn / 2 ** 32) * limit);
}

/** As in `node:os`: what runs here runs in one thread. */
export function availableParallelism(): number {
  return 1;
}
