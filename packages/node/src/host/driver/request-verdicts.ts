import { DIGEST_BYTES, type Digest } from "@destiny/core/kernel/ids";
import { SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";

/** Cache size, enough for a few seconds of requests. Must be a power of two, at most 2^16. */
const ENTRY_COUNT = 16_384;
/** The verdict, the request's digest, the signature. */
const ENTRY_BYTES = 1 + DIGEST_BYTES + SIGNATURE_BYTES;
const Verdict = { None: 0, Good: 1, Bad: 2 } as const;

/**
 * A direct-mapped cache of signature verdicts for recent requests, so that a repeated batch is not verified
 * again. The request's digest, which covers the client's key, selects the entry; a newer request overwrites
 * an older one. All entries share one array, because objects that live for seconds are the most expensive for
 * the garbage collector.
 */
export class RequestVerdicts {
  readonly #entries: Uint8Array = new Uint8Array(ENTRY_COUNT * ENTRY_BYTES);

  /** Whether the signature is valid; null if no verdict is cached. */
  get(request: Digest, signature: Uint8Array): boolean | null {
    const entries = this.#entries;
    const at = entryOffsetOf(request);
    if (entries[at] === Verdict.None || signature.length !== SIGNATURE_BYTES) return null;
    for (let i = 0; i < DIGEST_BYTES; i += 1) if (entries[at + 1 + i] !== request.charCodeAt(i)) return null;
    for (let i = 0; i < SIGNATURE_BYTES; i += 1)
      if (entries[at + 1 + DIGEST_BYTES + i] !== signature[i]) return null;
    return entries[at] === Verdict.Good;
  }

  set(request: Digest, signature: Uint8Array, good: boolean): void {
    if (signature.length !== SIGNATURE_BYTES) return;
    const entries = this.#entries;
    const at = entryOffsetOf(request);
    entries[at] = good ? Verdict.Good : Verdict.Bad;
    for (let i = 0; i < DIGEST_BYTES; i += 1) entries[at + 1 + i] = request.charCodeAt(i);
    entries.set(signature, at + 1 + DIGEST_BYTES);
  }
}

function entryOffsetOf(request: Digest): number {
  return ((request.charCodeAt(0) | (request.charCodeAt(1) << 8)) % ENTRY_COUNT) * ENTRY_BYTES;
}
