import { createHmac } from "node:crypto";
import type { KeyAgreement } from "@destiny/core/wire/clients/feed-keys";
import { toDigest } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { type X25519Key, x25519KeyOf } from "./x25519.ts";

/** The size of the random bytes from which a key pair is made. */
export const AGREEMENT_SECRET_BYTES = 32;

const hmac = (key: Uint8Array, message: Uint8Array): Uint8Array =>
  createHmac("sha256", key).update(message).digest();

/**
 * Agrees on keys by X25519, and authenticates messages by HMAC-SHA-256. A feed's key is HKDF-Extract (RFC 5869)
 * of the shared secret, with the client's key and the feed's name as the salt. The key pair is computed at its
 * first use.
 */
export function keyAgreementOf(secret: Uint8Array): KeyAgreement {
  let own: X25519Key | undefined;
  const ownKey = (): X25519Key => {
    own ??= x25519KeyOf(secret);
    return own;
  };
  return {
    get publicKey() {
      return ownKey().publicKey;
    },
    macWith(publicKey, client, feed) {
      const shared = sharedSecret(ownKey(), publicKey);
      if (shared === null) return null;
      const key = hmac(new Writer(64).digest(client).digest(feed).finish(), shared);
      return (message) => toDigest(hmac(key, message));
    },
  };
}

function sharedSecret(own: X25519Key, publicKey: Uint8Array): Uint8Array | null {
  try {
    return own.secretWith(publicKey);
  } catch {
    return null;
  }
}
