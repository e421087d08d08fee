// The keys that authenticate the messages of feeds (docs/design.md#live-queries).

import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { fromDigest, Reader } from "../reader.ts";
import { encodeUtf8 } from "../utf8.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";

/** The size of a public key of X25519. */
export const AGREEMENT_KEY_BYTES = 32;
const OFFER_PREFIX = encodeUtf8("destiny feed key");
const NOBODY: Digest = "\0".repeat(DIGEST_BYTES);

/** Computes the code that authenticates a message. */
export type Mac = (message: Uint8Array) => Digest;

/** One side's key pair for agreeing on the keys of feeds. */
export interface KeyAgreement {
  readonly publicKey: Uint8Array;
  /**
   * Both sides get the same function for the same feed of the same client's key. Any other client can open a feed
   * with that name and public key, and choose its queries. Null if the other's key is unusable.
   */
  macWith(publicKey: Uint8Array, client: Digest, feed: Digest): Mac | null;
}

/** The digest that a replica signs like a vouch, to offer pushes with this key. No vouch hashes so few bytes. */
export function offerDigest(publicKey: Uint8Array, hash: Hash): Digest {
  return hash(new Writer(64).raw(OFFER_PREFIX).raw(publicKey).finish());
}

/**
 * The name of a feed, to which both sides add something new. A gateway that repeats a request or an offer therefore
 * gets a feed with another key, and cannot mix the pushes of two feeds.
 */
export function feedNameOf(request: Uint8Array, serial: number, hash: Hash): Digest {
  return hash(new Writer(request.length + 6).u48(serial).raw(request).finish());
}

/** A number of 48 bits for each serial number, which only the owner of the key pair can predict. */
export function secretNumber(own: KeyAgreement, serial: number): number {
  const mac = own.macWith(own.publicKey, NOBODY, NOBODY) as Mac;
  return new Reader(fromDigest(mac(new Writer(6).u48(serial).finish()))).u48();
}

/** Authenticates the messages of one side of a feed, and their order. Nobody can repeat or drop one unnoticed. */
export class MessageChain {
  /** The number of messages so far. */
  count = 0;
  readonly #mac: Mac;
  readonly #sender: number;

  constructor(mac: Mac, sender: "client" | "replica") {
    this.#mac = mac;
    this.#sender = Number(sender === "replica");
  }

  /** Appends the code of the next message. */
  sign(message: Uint8Array): Uint8Array {
    const code = this.#nextCode(message);
    return Writer.pooled(message.length + DIGEST_BYTES)
      .raw(message)
      .digest(code)
      .finish();
  }

  /** The message without its code. Null unless it is the sender's next. */
  verify(signed: Uint8Array): Uint8Array | null {
    if (signed.length < DIGEST_BYTES) return null;
    const message = signed.subarray(0, -DIGEST_BYTES);
    return new Reader(signed.subarray(-DIGEST_BYTES)).digest() === this.#nextCode(message) ? message : null;
  }

  #nextCode(message: Uint8Array): Digest {
    this.count += 1;
    const out = Writer.pooled(7 + message.length).u8(this.#sender);
    return this.#mac(out.u48(this.count).raw(message).finish());
  }
}
