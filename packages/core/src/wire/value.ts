import type { Digest } from "../kernel/ids.ts";

/** Computes SHA-256. The core contains no cryptography, so the driver supplies this function. */
export interface Hash {
  (bytes: Uint8Array): Digest;
  /**
   * Makes the values, if a value's digest is not simply the hash of its bytes. See `hashingRequestsOnce`.
   * `meaning` is the parsed form, if the caller has it.
   */
  readonly toValue?: (bytes: Uint8Array, meaning?: object) => Value;
}

/**
 * A value that an agreement protocol decides: opaque bytes and their digest. The layer above interprets the
 * bytes, and may cache the parsed form in `meaning`.
 */
export class Value {
  readonly bytes: Uint8Array;
  readonly digest: Digest;
  /** The parsed form, cached by the layer above; null until the bytes are first parsed. */
  meaning: object | null = null;

  private constructor(bytes: Uint8Array, digest: Digest) {
    this.bytes = bytes;
    this.digest = digest;
  }

  static of(bytes: Uint8Array, hash: Hash): Value {
    return hash.toValue?.(bytes) ?? new Value(bytes, hash(bytes));
  }

  /** A value whose digest the caller has computed or verified. */
  static withDigest(bytes: Uint8Array, digest: Digest): Value {
    return new Value(bytes, digest);
  }
}
