import type { Primitives } from "@destiny/crypto/signatures/primitives";
import { ed25519 } from "@noble/curves/ed25519.js";
import { sha512 } from "@noble/hashes/sha2.js";

const { Point } = ed25519;
const POINT_BYTES = 32;

/** There is none in browsers. */
export function sodiumPrimitives(): undefined {
  return undefined;
}

/** Ed25519 in JavaScript, by the same equation as everywhere. */
export function nodePrimitives(): Primitives {
  return {
    name: "node",
    publicKey: (seed) => ed25519.getPublicKey(seed),
    signer: (seed) => (message) => ed25519.sign(message, seed),
    verify(publicKey, message, signature) {
      const r = signature.subarray(0, POINT_BYTES);
      const s = toInteger(signature.subarray(POINT_BYTES));
      if (s >= Point.Fn.ORDER) return false;
      try {
        const hasher = sha512.create().update(r).update(publicKey).update(message);
        const h = toInteger(hasher.digest()) % Point.Fn.ORDER;
        const expected = Point.BASE.multiplyUnsafe(s).subtract(Point.fromBytes(publicKey).multiplyUnsafe(h));
        return expected.toBytes().every((byte, i) => byte === r[i]);
      } catch {
        return false; // noble throws for bytes that are no point
      }
    },
    sha512: (digest, bytes) => digest.set(sha512(bytes)),
  };
}

/** Little-endian. */
function toInteger(bytes: Uint8Array): bigint {
  return bytes.reduceRight((value, byte) => (value << 8n) | BigInt(byte), 0n);
}
