import { DIGEST_BYTES, type Digest } from "@destiny/core/kernel/ids";
import { SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";

/** Some seconds' worth of requests. A power of two up to 2^16. */
const ENTRIES = 16_384;
/** The verdict, the request's digest, the signature. */
const ENTRY_BYTES = 1 + DIGEST_BYTES + SIGNATURE_BYTES;
const Verdict = { None: 0, Good: 1, Bad: 2 } as const;

/**
 * Whether the signatures of recent requests are good, so that repeating a batch costs nobody a verification. A request's digest covers
 * its client's key, and says which entry is the request's: a newer one takes the place of an older one. One array holds all, as objects
 * that live for seconds are what costs the garbage collector most.
 */
export class RequestVerdicts {
  readonly #entries: Uint8Array = new Uint8Array(ENTRIES * ENTRY_BYTES);

  /** Null if it is not known. */
  get(request: Digest, signature: Uint8Array): boolean | null {
    const entries = this.#entries;
    const at = placeOf(request);
    if (entries[at] === Verdict.None || signature.length !== SIGNATURE_BYTES) return null;
    for (let i = 0; i < DIGEST_BYTES; i += 1) if (entries[at + 1 + i] !== request.charCodeAt(i)) return null;
    for (let i = 0; i < SIGNATURE_BYTES; i += 1)
      if (entries[at + 1 + DIGEST_BYTES + i] !== signature[i]) return null;
    return entries[at] === Verdict.Good;
  }

  set(request: Digest, signature: Uint8Array, good: boolean): void {
    if (signature.length !== SIGNATURE_BYTES) return;
    const entries = this.#entries;
    const at = placeOf(request);
    entries[at] = good ? Verdict.Good : Verdict.Bad;
    for (let i = 0; i < DIGEST_BYTES; i += 1) entries[at + 1 + i] = request.charCodeAt(i);
    entries.set(signature, at + 1 + DIGEST_BYTES);
  }
}

function placeOf(request: Digest): number {
  return ((request.charCodeAt(0) | (request.charCodeAt(1) << 8)) % ENTRIES) * ENTRY_BYTES;
}
