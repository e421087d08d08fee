import { hash } from "node:crypto";
import { compareBytes } from "@destiny/core/kernel/bytes";
import { invariant } from "@destiny/core/kernel/invariant";
import { toHex } from "@destiny/core/wire/hex";
import { bitmapBytes, encodeBitmap } from "./bitmap.ts";
import {
  type CertificateScheme,
  type CertifiedStatement,
  type Combined,
  SHARE_BYTES,
  type Share,
  type ShareSigner,
} from "./scheme.ts";

const CERTIFICATE_BYTES = 48;

/** Options of a {@link ModelScheme}. */
export interface ModelOptions {
  /** The real scheme whose sizes of shares and certificates are imitated. */
  readonly kind: "threshold" | "multisig";
  readonly n: number;
  readonly threshold: number;
  /** Two schemes of equal seed accept one another's shares. */
  readonly seed: string;
  /** The secret of each signer. Derived from `seed` if absent. */
  readonly secrets?: readonly string[];
}

/** The share that `secret` gives: a keyed hash, padded to a share's length on the wire. */
export function modelShare(secret: string, statement: Uint8Array): Uint8Array {
  return padToLength(keyedHash(secret, statement), SHARE_BYTES);
}

/**
 * Replaces BLS in the simulator, with the same interface and sizes but without curve arithmetic. A
 * certificate is a keyed hash that {@link ModelScheme.combineSync} returns only for enough valid shares, so
 * simulated replicas cannot forge one. The object holds all secrets, so it gives no security outside a single
 * process.
 */
export class ModelScheme implements CertificateScheme {
  readonly kind: "threshold" | "multisig";
  readonly threshold: number;
  readonly certificateBytes: number;
  readonly #n: number;
  readonly #seed: string;
  readonly #bitmapBytes: number;
  readonly #secrets: readonly string[];

  constructor({ kind, n, threshold, seed, secrets }: ModelOptions) {
    invariant(threshold >= 1 && threshold <= n, "a threshold between 1 and n");
    this.kind = kind;
    this.threshold = threshold;
    this.#n = n;
    this.#seed = hash("sha256", `group ${seed}`, "hex");
    this.#bitmapBytes = kind === "multisig" ? bitmapBytes(n) : 0;
    this.certificateBytes = this.#bitmapBytes + CERTIFICATE_BYTES;
    this.#secrets =
      secrets ?? Array.from({ length: n }, (_, i) => hash("sha256", `signer ${i} ${seed}`, "hex"));
  }

  /** Returns a signer's secret, for use with {@link modelShare}. */
  secret(signer: number): string {
    const secret = this.#secrets[signer];
    invariant(secret !== undefined, "a signer of the group");
    return secret;
  }

  /** Returns the share signer that uses this signer's secret. */
  signer(signer: number): ShareSigner {
    const secret = this.secret(signer);
    return {
      sign: async (statements) => statements.map((statement) => modelShare(secret, statement)),
      signSync: (statement) => modelShare(secret, statement),
    };
  }

  /** Synchronous form of {@link verify}, for one claim. */
  verifySync(statement: Uint8Array, certificate: Uint8Array): boolean {
    if (certificate.length !== this.certificateBytes) return false;
    return areEqualBytes(
      certificate,
      this.#makeCertificate(statement, certificate.subarray(0, this.#bitmapBytes)),
    );
  }

  /** Synchronous form of {@link verifyShare}. */
  verifyShareSync(statement: Uint8Array, signer: number, share: Uint8Array): boolean {
    const secret = this.#secrets[signer];
    return secret !== undefined && areEqualBytes(share, modelShare(secret, statement));
  }

  /** Synchronous form of {@link combine}. */
  combineSync(statement: Uint8Array, shares: readonly Share[]): Combined {
    const signers = new Set(shares.map(({ signer }) => signer));
    invariant(
      signers.size === shares.length && signers.size >= this.threshold,
      "enough shares of distinct signers",
    );
    const bad = shares.filter(({ signer, share }) => !this.verifyShareSync(statement, signer, share));
    const culprits = bad.map(({ signer }) => signer);
    if (shares.length - culprits.length < this.threshold) return { culprits };
    for (const culprit of culprits) signers.delete(culprit);
    const bitmap = this.kind === "multisig" ? encodeBitmap([...signers], this.#n) : new Uint8Array(0);
    const certificate = this.#makeCertificate(statement, bitmap);
    return culprits.length === 0 ? { certificate } : { certificate, culprits };
  }

  async verify(claims: readonly CertifiedStatement[]): Promise<boolean[]> {
    return claims.map(({ statement, certificate }) => this.verifySync(statement, certificate));
  }

  async combine(statement: Uint8Array, shares: readonly Share[]): Promise<Combined> {
    return this.combineSync(statement, shares);
  }

  async verifyShare(statement: Uint8Array, signer: number, share: Uint8Array): Promise<boolean> {
    return this.verifyShareSync(statement, signer, share);
  }

  #makeCertificate(statement: Uint8Array, bitmap: Uint8Array): Uint8Array {
    const certificate = new Uint8Array(this.certificateBytes);
    certificate.set(bitmap);
    const secret = bitmap.length === 0 ? this.#seed : this.#seed + toHex(bitmap);
    certificate.set(keyedHash(secret, statement), bitmap.length);
    return certificate;
  }
}

function keyedHash(secret: string, statement: Uint8Array): Uint8Array {
  return hash("sha256", Buffer.concat([Buffer.from(secret, "latin1"), statement]), "buffer");
}

function padToLength(bytes: Uint8Array, length: number): Uint8Array {
  const result = new Uint8Array(length);
  result.set(bytes);
  return result;
}

function areEqualBytes(a: Uint8Array, b: Uint8Array): boolean {
  return compareBytes(a, b) === 0;
}
