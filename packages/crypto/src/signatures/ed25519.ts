import { invariant } from "@destiny/core/kernel/invariant";
import { withPreparedKeys } from "./prepared-keys.ts";
import { nodePrimitives, type Primitives, sodiumPrimitives } from "./primitives.ts";

/** Length of a seed, from which a key pair is made. */
export const SEED_BYTES = 32;
export const PUBLIC_KEY_BYTES = 32;
/** Length of a signature: R and S. */
export const SIGNATURE_BYTES = 64;

/** A signature to verify. */
export interface Signed {
  readonly publicKey: Uint8Array;
  readonly message: Uint8Array;
  readonly signature: Uint8Array;
}

/** An Ed25519 key pair. Signing is deterministic (RFC 8032). */
export interface Ed25519Key {
  readonly publicKey: Uint8Array;
  sign(message: Uint8Array): Uint8Array;
}

/** Ed25519 on top of one library. All libraries accept exactly the same signatures. */
export interface Ed25519 {
  readonly library: "sodium" | "node";
  /** The key pair of a seed of 32 bytes. */
  keyFromSeed(seed: Uint8Array): Ed25519Key;
  publicKeyFromSeed(seed: Uint8Array): Uint8Array;
  /**
   * Verifies a signature by libsodium's rules (see {@link isSoundPoint}), in 7 to 50 us. Never throws for
   * malformed bytes.
   */
  verify(signed: Signed): boolean;
}

/**
 * The y-coordinates of the points of order 1, 2, 4 and 8, little-endian and without the sign bit, including
 * non-canonical encodings.
 */
const SMALL_ORDER_POINTS: ReadonlySet<string> = new Set(
  [
    "0000000000000000000000000000000000000000000000000000000000000000",
    "0100000000000000000000000000000000000000000000000000000000000000",
    "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
    "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a",
    "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
    "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
    "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
  ].map((hex) => Buffer.from(hex, "hex").toString("latin1")),
);

/**
 * Whether 32 bytes encode a canonical y-coordinate (below p) that is not that of a small-order point. With a
 * small-order key or R, one signature can be valid for many messages. The check applies to public keys and to
 * the R of signatures, with every library.
 */
export function isSoundPoint(bytes: Uint8Array): boolean {
  return bytes.length === PUBLIC_KEY_BYTES && beginsWithSoundPoint(bytes);
}

function beginsWithSoundPoint(bytes: Uint8Array): boolean {
  // Fast path without a copy: the first byte rules out all small-order points, and all numbers from p on.
  const first = bytes[0] ?? 0;
  if (first > 1 && first !== 0x26 && first !== 0xc7 && first < 0xec) return true;
  if (!isBelowPrime(bytes)) return false;
  const unsigned = Uint8Array.from(bytes.subarray(0, PUBLIC_KEY_BYTES));
  unsigned[31] = (unsigned[31] ?? 0) & 0x7f;
  return !SMALL_ORDER_POINTS.has(Buffer.from(unsigned.buffer).toString("latin1"));
}

/** Shared by the whole process, so that all users share the precomputed key tables. */
let fastestPrimitives: Primitives | undefined;

/** Ed25519 over the given library; the fastest that is installed if none is given. */
export function openEd25519(primitives: Primitives = openFastest()): Ed25519 {
  return {
    library: primitives.name,
    keyFromSeed(seed) {
      invariant(seed.length === SEED_BYTES, "a seed of 32 bytes");
      return { publicKey: primitives.publicKey(seed), sign: primitives.signer(seed) };
    },
    publicKeyFromSeed(seed) {
      invariant(seed.length === SEED_BYTES, "a seed of 32 bytes");
      return primitives.publicKey(seed);
    },
    verify({ publicKey, message, signature }) {
      if (signature.length !== SIGNATURE_BYTES || !isSoundPoint(publicKey)) return false;
      if (!beginsWithSoundPoint(signature)) return false;
      return primitives.verify(publicKey, message, signature);
    },
  };
}

function openFastest(): Primitives {
  fastestPrimitives ??= withPreparedKeys(sodiumPrimitives() ?? nodePrimitives());
  return fastestPrimitives;
}

/**
 * Whether the encoded y-coordinate is below p = 2^255 − 19. The top bit, which is the sign of x, is ignored.
 */
function isBelowPrime(bytes: Uint8Array): boolean {
  if (((bytes[31] ?? 0) & 0x7f) !== 0x7f || (bytes[0] ?? 0) < 0xed) return true;
  for (let i = 1; i < 31; i += 1) if (bytes[i] !== 0xff) return true;
  return false;
}
