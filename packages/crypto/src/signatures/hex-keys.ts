// Ed25519 keys and signatures as the files of a cluster hold them: in hexadecimal text.
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { type Ed25519Key, openEd25519 } from "./ed25519.ts";

/** A public key and a signature by that key, both in hex. */
export interface HexSignature {
  readonly key: string;
  readonly signature: string;
}

/** The signing key of a seed in hex. */
export function openHexSeed(seed: string): Ed25519Key {
  return openEd25519().keyFromSeed(fromHex(seed));
}

/** The public key of a seed, in hex. */
export function publicKeyOf(seed: Uint8Array): string {
  return toHex(openEd25519().publicKeyFromSeed(seed));
}

/** Signs a message with the key of a seed. */
export function signInHex(seed: Uint8Array, message: Uint8Array): HexSignature {
  const key = openEd25519().keyFromSeed(seed);
  return { key: toHex(key.publicKey), signature: toHex(key.sign(message)) };
}

/** Whether the signature is the key's signature of the message. The caller must have validated the digits. */
export function isValidHexSignature({ key, signature }: HexSignature, message: Uint8Array): boolean {
  return openEd25519().verify({ publicKey: fromHex(key), signature: fromHex(signature), message });
}
