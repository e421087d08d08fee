import { createPrivateKey, createPublicKey, hash, randomBytes, sign } from "node:crypto";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Digest } from "@destiny/core/kernel/ids";
import { fromHex, toHex } from "@destiny/core/wire/hex";

/** The DER prefix before the 32 bytes of an Ed25519 seed (RFC 8410). */
const PRIVATE_PREFIX: Uint8Array = fromHex("302e020100300506032b657004220420");
const KEY_BYTES = 32;

/**
 * How shares become a certificate: one BLS threshold signature, one BLS multi-signature with a bitmap, or
 * Ed25519 signatures side by side.
 */
export type SchemeKind = "threshold" | "multisig" | "list";

/** Makes shares with one signer's secret key. Deterministic: a statement always gets the same share. */
export interface ShareSigner {
  /** A share per statement, off the event loop. */
  sign(statements: readonly Uint8Array[]): Promise<Uint8Array[]>;
  /** Signs one statement synchronously. */
  signSync(statement: Uint8Array): Uint8Array;
}

/**
 * Signs in the name of one trusted subsystem. Deterministic, as Ed25519 is: equal bytes give equal
 * signatures.
 */
export interface IdentitySigner {
  sign(bytes: Uint8Array): Uint8Array;
}

/** A signer's key for shares. */
export interface ShareKey {
  readonly signer: ShareSigner;
  readonly publicKey: Uint8Array;
  /** Proof of possession of a multi-signature key; empty for other schemes. */
  readonly proof: Uint8Array;
}

/** The algorithms that a signer uses. Seeds and secrets are 32 bytes in hex. */
export interface SignerCryptography {
  /** SHA-256. */
  readonly hash: (bytes: Uint8Array) => Digest;
  /** The Ed25519 key pair of a seed. */
  openIdentity(seed: string): IdentitySigner & { readonly publicKey: Uint8Array };
  /** Throws `ConfigurationError` if the scheme is not supported or the secret is out of range. */
  openShareKey(scheme: SchemeKind, secret: string): ShareKey;
  /** Throws `ConfigurationError` if a signer cannot generate a secret of this scheme by itself. */
  drawShareSecret(scheme: SchemeKind): string;
  close(): Promise<void>;
}

/** SHA-256, as the core holds digests. */
export function sha256(bytes: Uint8Array): Digest {
  return hash("sha256", bytes, "binary");
}

/** The algorithms of `node:crypto` alone, which suffice for lists of signatures. */
export const NODE_CRYPTOGRAPHY: SignerCryptography = {
  hash: sha256,
  openIdentity: openEd25519,
  openShareKey(scheme, secret) {
    requireList(scheme);
    const key = openEd25519(secret);
    const signer: ShareSigner = { sign: async (statements) => statements.map(key.sign), signSync: key.sign };
    return { signer, publicKey: key.publicKey, proof: new Uint8Array(0) };
  },
  drawShareSecret(scheme) {
    requireList(scheme);
    return toHex(randomBytes(KEY_BYTES));
  },
  close: async () => {},
};

function openEd25519(seed: string): ReturnType<SignerCryptography["openIdentity"]> {
  const der = Buffer.concat([PRIVATE_PREFIX, fromHex(seed)]);
  const key = createPrivateKey({ key: der, format: "der", type: "pkcs8" });
  const publicKey = createPublicKey(key).export({ format: "der", type: "spki" }).subarray(-KEY_BYTES);
  return { publicKey: Uint8Array.from(publicKey), sign: (bytes) => sign(null, bytes, key) };
}

function requireList(scheme: SchemeKind): void {
  if (scheme === "list") return;
  throw new ConfigurationError(
    `this file has no BLS, which ${scheme} certificates need: run the signer with destiny signer`,
  );
}
