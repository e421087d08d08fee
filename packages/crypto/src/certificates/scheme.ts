import type { SchemeKind, ShareSigner } from "@destiny/signer/cryptography";
import type { MaybePromise } from "@destiny/system/time/maybe-promise";

export type { SchemeKind, ShareSigner };

/** A statement and an unverified certificate for that statement. */
export interface CertifiedStatement {
  readonly statement: Uint8Array;
  readonly certificate: Uint8Array;
}

/** One signer's contribution: `signer` is its index in the group, 0 to n − 1. */
export interface Share {
  readonly signer: number;
  readonly share: Uint8Array;
  /** True if this replica has made the share or verified it already, so that verification may be skipped. */
  readonly own?: boolean;
}

/**
 * The result of combining shares. `culprits` are the signers of invalid shares. The certificate is present if
 * enough valid shares remain.
 */
export type Combined =
  | { readonly certificate: Uint8Array; readonly culprits?: readonly number[] }
  | { readonly certificate?: undefined; readonly culprits: readonly number[] };

/**
 * Verifies and combines certificates, which prove that `threshold` of n signers have signed a statement. This
 * is the public half of ThreshSign in linear-hybster.md 1. A list scheme mostly answers at once.
 */
export interface CertificateScheme {
  readonly kind: SchemeKind;
  /** The minimum number of distinct signers of a valid certificate. */
  readonly threshold: number;
  /** Exact length of every certificate. */
  readonly certificateBytes: number;
  /** Returns one verdict per claim. Never throws for malformed bytes. */
  verify(claims: readonly CertifiedStatement[]): MaybePromise<boolean[]>;
  /**
   * Combines shares into a certificate. BLS schemes verify only the combined result, and check single shares
   * only if that result is invalid. The caller must pass shares of at least `threshold` distinct signers, all
   * with an index below n.
   */
  combine(statement: Uint8Array, shares: readonly Share[]): MaybePromise<Combined>;
  /** Whether `share` is this signer's valid share for the statement. Never throws for malformed bytes. */
  verifyShare(statement: Uint8Array, signer: number, share: Uint8Array): MaybePromise<boolean>;
}

/**
 * Length of a BLS share on the wire: an uncompressed point of G1, whose decoding costs 1 us instead of 60.
 */
export const SHARE_BYTES = 96;
