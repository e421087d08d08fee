import { invariant } from "@destiny/core/kernel/invariant";
import { openEd25519, SIGNATURE_BYTES } from "../signatures/ed25519.ts";
import { SignatureVerifier } from "../signatures/verifier.ts";
import { bitmapBytes, decodeBitmap, encodeBitmap } from "./bitmap.ts";
import type { CertificateScheme, CertifiedStatement, Combined, Share } from "./scheme.ts";

/** Maximum group size for list certificates, which grow by 64 bytes with each required signer. */
export const LIST_SIGNERS_MAX = 32;
const NO_KEY: Uint8Array = new Uint8Array(0);

/**
 * A certificate is a bitmap of exactly `threshold` signers, followed by their Ed25519 signatures of 64 bytes
 * each. Nothing is aggregated, so keys need no proof of possession, and an invalid share is identified at
 * once. For small groups, verification takes a tenth of the time of a BLS pairing.
 */
export class ListScheme implements CertificateScheme {
  readonly kind = "list";
  readonly threshold: number;
  readonly certificateBytes: number;
  readonly #keys: readonly Uint8Array[];
  readonly #bitmapBytes: number;
  readonly #signatures: SignatureVerifier = new SignatureVerifier(openEd25519(), false);

  constructor({ threshold, keys }: { readonly threshold: number; readonly keys: readonly Uint8Array[] }) {
    this.threshold = threshold;
    this.#keys = keys;
    this.#bitmapBytes = bitmapBytes(keys.length);
    this.certificateBytes = this.#bitmapBytes + threshold * SIGNATURE_BYTES;
  }

  verify(claims: readonly CertifiedStatement[]): Promise<boolean[]> {
    return Promise.all(claims.map((claim) => this.#verifyOne(claim)));
  }

  async combine(statement: Uint8Array, shares: readonly Share[]): Promise<Combined> {
    const signers = new Set(shares.map(({ signer }) => signer));
    const known = shares.every(({ signer }) => this.#keys[signer] !== undefined);
    invariant(known && signers.size === shares.length, "shares of distinct signers of the group");
    invariant(shares.length >= this.threshold, "enough shares to combine");
    const chosen = shares.slice(0, this.threshold);
    const first = await this.#verifyShares(statement, chosen);
    if (first.every((good) => good)) return { certificate: this.#encodeCertificate(chosen) };
    const verdicts = [...first, ...(await this.#verifyShares(statement, shares.slice(this.threshold)))];
    const culprits = shares.filter((_, i) => verdicts[i] !== true).map(({ signer }) => signer);
    const good = shares.filter((_, i) => verdicts[i] === true);
    if (good.length < this.threshold) return { culprits };
    return { certificate: this.#encodeCertificate(good.slice(0, this.threshold)), culprits };
  }

  async verifyShare(statement: Uint8Array, signer: number, share: Uint8Array): Promise<boolean> {
    const [good] = await this.#verifyShares(statement, [{ signer, share }]);
    return good === true;
  }

  async #verifyOne({ statement, certificate }: CertifiedStatement): Promise<boolean> {
    if (certificate.length !== this.certificateBytes) return false;
    const signers = decodeBitmap(certificate.subarray(0, this.#bitmapBytes), this.#keys.length);
    if (signers === undefined || signers.length !== this.threshold) return false;
    const shares = signers.map((signer, i) => {
      const at = this.#bitmapBytes + i * SIGNATURE_BYTES;
      return { signer, share: certificate.subarray(at, at + SIGNATURE_BYTES) };
    });
    return (await this.#verifyShares(statement, shares)).every((good) => good);
  }

  async #verifyShares(message: Uint8Array, shares: readonly Share[]): Promise<boolean[]> {
    const others = shares.filter(({ own }) => own !== true);
    const verdicts = await this.#signatures.verifyMany(
      others.map(({ signer, share }) => ({
        publicKey: this.#keys[signer] ?? NO_KEY,
        message,
        signature: share,
      })),
    );
    return shares.map(({ own }) => own === true || verdicts.shift() === true);
  }

  /** Encodes the shares sorted by signer, so that a set of signatures has exactly one encoding. */
  #encodeCertificate(shares: readonly Share[]): Uint8Array {
    const ordered = [...shares].sort((a, b) => a.signer - b.signer);
    const certificate = new Uint8Array(this.certificateBytes);
    const signers = ordered.map(({ signer }) => signer);
    certificate.set(encodeBitmap(signers, this.#keys.length));
    for (const [i, { share }] of ordered.entries()) {
      certificate.set(share, this.#bitmapBytes + i * SIGNATURE_BYTES);
    }
    return certificate;
  }
}
