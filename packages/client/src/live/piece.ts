import type { Digest } from "@destiny/core/kernel/ids";
import { joinedDigest } from "@destiny/core/wire/clients/joined-digest";
import { decodeOutcome, type Outcome } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";

/** The encoded outcome of one operation of a live query. It is hashed and decoded once, when that is needed. */
export class Piece {
  readonly bytes: Uint8Array;
  #digest: Digest | undefined;
  #outcome: Outcome | undefined;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get digest(): Digest {
    this.#digest ??= digestOf(this.bytes);
    return this.#digest;
  }

  /** Only for verified bytes. */
  get outcome(): Outcome {
    this.#outcome ??= decodeOutcome(this.bytes);
    return this.#outcome;
  }
}

/** Stands for an outcome that the client does not have. */
export const NO_PIECE: Piece = new Piece(new Uint8Array(0));

export function digestOfAll(pieces: readonly Piece[]): Digest {
  const digests = pieces.map(({ digest }) => digest);
  return joinedDigest(digests, digestOf);
}
