import { invariant } from "@destiny/core/kernel/invariant";
import { type BlsBackend, CheckKind, Domain, SIGNATURE_BYTES } from "../bls/backend.ts";
import type { CheckQueue } from "../bls/check-queue.ts";
import { bitmapBytes, decodeBitmap, encodeBitmap } from "./bitmap.ts";
import {
  type CertificateScheme,
  type CertifiedStatement,
  type Combined,
  SHARE_BYTES,
  type Share,
} from "./scheme.ts";

/** Capacity of the LRU cache of aggregate public keys. An entry takes 192 bytes plus the bitmap. */
const CACHED_KEY_SUMS_MAX = 1024;

/**
 * The parameters in which threshold signatures and multi-signatures differ. A certificate is the signer
 * bitmap, if the kind has one, followed by one signature.
 */
interface BlsSchemeParameters {
  readonly kind: "threshold" | "multisig";
  readonly domain: Domain;
  readonly threshold: number;
  /** The parsed public key of each signer. */
  readonly keys: readonly Uint8Array[];
  readonly bitmapBytes: number;
  /** How shares become a signature. */
  readonly combination: CheckKind;
  /** Returns the public key for a certificate with this bitmap; undefined if the bitmap is invalid. */
  readonly keyOf: (bitmap: Uint8Array) => Uint8Array | undefined;
}

/**
 * BLS threshold signatures: a certificate is one signature under the group's key, and does not reveal its
 * signers.
 */
export function thresholdScheme(
  queue: CheckQueue,
  {
    threshold,
    group,
    keys,
  }: Pick<BlsSchemeParameters, "threshold" | "keys"> & { readonly group: Uint8Array },
): CertificateScheme {
  const common = { kind: "threshold", domain: Domain.Threshold, threshold, keys, bitmapBytes: 0 } as const;
  return new BlsScheme(queue, { ...common, combination: CheckKind.Interpolate, keyOf: () => group });
}

/**
 * BLS multi-signatures: a certificate is the bitmap of its signers and the sum of their signatures. The
 * caller must have verified a proof of possession for each key.
 */
export function multisigScheme(
  backend: BlsBackend,
  queue: CheckQueue,
  { threshold, keys }: Pick<BlsSchemeParameters, "threshold" | "keys">,
): CertificateScheme {
  const sums = new Map<string, Uint8Array>();
  /** Returns the sum of the signers' keys. While the sum is cached, equal bitmaps give the same object. */
  const keyOf = (bitmap: Uint8Array): Uint8Array | undefined => {
    const name = Buffer.from(bitmap).toString("latin1");
    const signers = decodeBitmap(bitmap, keys.length);
    if (signers === undefined || signers.length < threshold) return undefined;
    const sum = sums.get(name) ?? backend.sumKeys(signers.flatMap((signer) => keys[signer] ?? []));
    if (sum === undefined) return undefined;
    sums.delete(name);
    sums.set(name, sum);
    const [oldest] = sums.keys();
    if (sums.size > CACHED_KEY_SUMS_MAX && oldest !== undefined) sums.delete(oldest);
    return sum;
  };
  const common = { kind: "multisig", domain: Domain.Multisig, threshold, keys } as const;
  const bitmap = { bitmapBytes: bitmapBytes(keys.length), keyOf };
  return new BlsScheme(queue, { ...common, ...bitmap, combination: CheckKind.Sum });
}

class BlsScheme implements CertificateScheme {
  readonly kind: BlsSchemeParameters["kind"];
  readonly threshold: number;
  readonly certificateBytes: number;
  readonly #queue: CheckQueue;
  readonly #parameters: BlsSchemeParameters;

  constructor(queue: CheckQueue, parameters: BlsSchemeParameters) {
    this.kind = parameters.kind;
    this.threshold = parameters.threshold;
    this.certificateBytes = parameters.bitmapBytes + SIGNATURE_BYTES;
    this.#queue = queue;
    this.#parameters = parameters;
  }

  verify(claims: readonly CertifiedStatement[]): Promise<boolean[]> {
    return Promise.all(claims.map((claim) => this.#verifyOne(claim)));
  }

  /**
   * Combines the first `threshold` shares without verifying them singly. Only if the result is invalid,
   * verifies every share to identify the culprits and tries again with the valid shares.
   */
  async combine(statement: Uint8Array, shares: readonly Share[]): Promise<Combined> {
    const signers = new Set(shares.map(({ signer }) => signer));
    const known = shares.every(({ signer }) => this.#parameters.keys[signer] !== undefined);
    invariant(known && signers.size === shares.length, "shares of distinct signers of the group");
    invariant(shares.length >= this.threshold, "enough shares to combine");
    const chosen = shares.slice(0, this.threshold);
    if (chosen.every(({ share }) => share.length === SHARE_BYTES)) {
      const certificate = await this.#tryCombine(statement, chosen);
      if (certificate !== undefined) return { certificate };
    }
    const verdicts = await Promise.all(
      shares.map(({ signer, share }) => this.verifyShare(statement, signer, share)),
    );
    const culprits = shares.filter((_, i) => verdicts[i] !== true).map(({ signer }) => signer);
    const good = shares.filter((_, i) => verdicts[i] === true).slice(0, this.threshold);
    if (good.length < this.threshold) return { culprits };
    const certificate = await this.#tryCombine(statement, good);
    // Valid shares fail to combine only if their signers' keys sum to zero, which requires all these signers
    // to collude.
    if (certificate === undefined) return { culprits: [...culprits, ...good.map(({ signer }) => signer)] };
    return { certificate, culprits };
  }

  async verifyShare(statement: Uint8Array, signer: number, share: Uint8Array): Promise<boolean> {
    const key = this.#parameters.keys[signer];
    if (key === undefined || share.length !== SHARE_BYTES) return false;
    return (await this.#check(CheckKind.Share, { statement, points: share, key })) !== undefined;
  }

  async #verifyOne({ statement, certificate }: CertifiedStatement): Promise<boolean> {
    if (certificate.length !== this.certificateBytes) return false;
    const { bitmapBytes: at } = this.#parameters;
    const key = this.#parameters.keyOf(certificate.subarray(0, at));
    if (key === undefined) return false;
    const points = certificate.subarray(at);
    return (await this.#check(CheckKind.Certificate, { statement, points, key })) !== undefined;
  }

  /** The certificate of exactly `threshold` shares, if it verifies. */
  async #tryCombine(statement: Uint8Array, shares: readonly Share[]): Promise<Uint8Array | undefined> {
    const signers = shares.map(({ signer }) => signer);
    const { bitmapBytes: at, keys, keyOf, combination } = this.#parameters;
    const certificate = new Uint8Array(this.certificateBytes);
    if (at > 0) certificate.set(encodeBitmap(signers, keys.length));
    const key = keyOf(certificate.subarray(0, at));
    if (key === undefined) return undefined;
    const points = Buffer.concat(shares.map(({ share }) => share));
    const signature = await this.#check(combination, { statement, points, key }, signers);
    if (signature === undefined) return undefined;
    certificate.set(signature, at);
    return certificate;
  }

  #check(
    kind: CheckKind,
    what: { readonly statement: Uint8Array; readonly points: Uint8Array; readonly key: Uint8Array },
    signers: readonly number[] = [],
  ): Promise<Uint8Array | undefined> {
    return this.#queue.check({ kind, domain: this.#parameters.domain, signers, ...what });
  }
}
