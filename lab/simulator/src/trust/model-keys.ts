import { hash } from "node:crypto";
import { compareBytes } from "@destiny/core/kernel/bytes";
import type { Digest } from "@destiny/core/kernel/ids";
import { fromDigest } from "@destiny/core/wire/reader";

const SIGNATURE_BYTES = 64;

/**
 * Replaces Ed25519 by a keyed hash of a signature's length. This object can sign as any party, so only the
 * world holds it. A party gets a {@link ModelKeys.signer}.
 */
export class ModelKeys {
  readonly #secret: Uint8Array;

  constructor(secret: string) {
    this.#secret = hash("sha256", secret, "buffer");
  }

  /** The public key of the party with this name. It looks as random as a real key. */
  publicKey(party: number | string): Digest {
    return hash("sha256", Buffer.concat([this.#secret, Buffer.from(`public key ${party}`)]), "binary");
  }

  /** Returns a function that signs with one party's key. */
  signer(key: Digest): (bytes: Uint8Array) => Uint8Array {
    return (bytes) => this.#sign(key, bytes);
  }

  verify(key: Digest, bytes: Uint8Array, signature: Uint8Array): boolean {
    return compareBytes(this.#sign(key, bytes), signature) === 0;
  }

  #sign(key: Digest, bytes: Uint8Array): Uint8Array {
    const signature = new Uint8Array(SIGNATURE_BYTES);
    signature.set(hash("sha256", Buffer.concat([this.#secret, fromDigest(key), bytes]), "buffer"));
    return signature;
  }
}
