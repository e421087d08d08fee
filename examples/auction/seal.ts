import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, randomBytes, utf8ToBytes } from "@noble/hashes/utils.js";

/** What a bidder keeps to itself until the bidding has closed. */
export interface Secret {
  readonly lot: number;
  readonly amount: number;
  readonly salt: string;
}

/** The random salt keeps others from finding the amount by trying all amounts. Only clients call this. */
export function newSecret(lot: number, amount: number): Secret {
  return { lot, amount, salt: bytesToHex(randomBytes(32)) };
}

/** The seal covers the bidder's key and the lot, so nobody can reveal a seal that was copied from another bid. */
export function sealOf(bidder: string, { lot, amount, salt }: Secret): string {
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify([bidder, lot, amount, salt]))));
}
