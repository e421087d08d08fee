/** Length of a secret key: a scalar below r, big-endian. */
export const SECRET_BYTES = 32;
/** Length of a public key in files: a compressed point of G2. */
export const KEY_BYTES = 96;
/** Length of a public key in memory: an uncompressed point of G2, checked when it was parsed. */
export const KEY_POINT_BYTES = 192;
/** Length of a signature as certificates carry it: a compressed point of G1. */
export const SIGNATURE_BYTES = 48;

/**
 * Domain separation tags. With one tag for each use, a share of one scheme is valid neither in another scheme
 * nor as a proof of possession.
 */
export const Domain = {
  Threshold: "DESTINY-V01-THRESHOLD-BLS12381G1_XMD:SHA-256_SSWU_RO_",
  Multisig: "DESTINY-V01-MULTISIG-BLS12381G1_XMD:SHA-256_SSWU_RO_",
  Possession: "DESTINY-V01-POSSESSION-BLS12381G1_XMD:SHA-256_SSWU_RO_",
} as const;
export type Domain = (typeof Domain)[keyof typeof Domain];

/** Says how to interpret {@link Check.points}. The numbers match native/bls.h. */
export const CheckKind = {
  /** A certificate's signature, compressed. */
  Certificate: 0,
  /** A share or a proof of possession, uncompressed. */
  Share: 1,
  /** Shares of distinct signers, to combine by Lagrange interpolation. */
  Interpolate: 2,
  /** Shares of distinct signers, to combine by adding them. */
  Sum: 3,
} as const;
export type CheckKind = (typeof CheckKind)[keyof typeof CheckKind];

/** A signature to verify, or shares to combine into one that is then verified. */
export interface Check {
  readonly kind: CheckKind;
  readonly domain: Domain;
  readonly statement: Uint8Array;
  /** The encoded signature, or the concatenated shares if the check combines shares. */
  readonly points: Uint8Array;
  /** If the check combines shares: the signer of each share, below 65536. Otherwise empty. */
  readonly signers: readonly number[];
  /**
   * A key from {@link BlsBackend.parseKey} or {@link BlsBackend.sumKeys}. Checks with the same key object
   * share a Miller loop.
   */
  readonly key: Uint8Array;
}

/** BLS12-381 with signatures in G1 and keys in G2. All back ends give the same bytes for the same input. */
export interface BlsBackend {
  readonly name: "native" | "js";
  /**
   * Verifies all checks off the event loop in one pairing equation, with a random 64-bit weight per check.
   * Returns the compressed signature for each valid check and undefined for each other. Infinity, points
   * outside the subgroup and non-canonical encodings are invalid.
   */
  check(checks: readonly Check[]): Promise<(Uint8Array | undefined)[]>;
  /**
   * Signs each statement off the event loop, and returns the shares. `secret` must be valid for {@link
   * publicKey}.
   */
  sign(secret: Uint8Array, domain: Domain, statements: readonly Uint8Array[]): Promise<Uint8Array[]>;
  /** Signs one statement synchronously. */
  signSync(secret: Uint8Array, domain: Domain, statement: Uint8Array): Uint8Array;
  /** The compressed public key of a secret; undefined unless the secret is 32 bytes between 1 and r − 1. */
  publicKey(secret: Uint8Array): Uint8Array | undefined;
  /**
   * Decompresses a public key. Returns undefined unless the key is canonical, in the subgroup and not
   * infinity.
   */
  parseKey(key: Uint8Array): Uint8Array | undefined;
  /** The sum of parsed keys; undefined if it is infinity. */
  sumKeys(keys: readonly Uint8Array[]): Uint8Array | undefined;
  /** Stops the back end's threads. */
  close(): Promise<void>;
}
