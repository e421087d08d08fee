import { hash } from "node:crypto";
import { toHex } from "@destiny/core/wire/hex";
import { PROTOCOL_VERSION, Purpose } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import type { IdentitySigner, ShareKey } from "./cryptography.ts";

/** The name of the card, in a signer's folder and in its replica's folder. */
export const SIGNER_CARD_FILE = "signer-card.json";
const FINGERPRINT_BYTES = 12;

/**
 * The public half of an external signer's keys, and its address. Keys and signatures are in lower-case hex.
 */
export interface SignerCard {
  readonly format: 1;
  readonly tier: "T2" | "T3";
  /** Where the signer's replica reaches the signer. */
  readonly address: { readonly host: string; readonly port: number };
  /** SHA-256 of the signer's TLS certificate. */
  readonly certificate: string;
  readonly scheme: "list" | "multisig";
  readonly bootEpoch: number;
  readonly identityKey: string;
  readonly shareKey: string;
  /**
   * Proof of possession of the share key: that of the scheme for `multisig`, and a signature over
   * {@link cardStatement} for `list`.
   */
  readonly shareProof: string;
  /** The identity key's signature over {@link cardStatement}. */
  readonly signature: string;
}

/** The fields of a card that its signatures cover. */
export type CardFields = Omit<SignerCard, "shareProof" | "signature">;

/** The bytes that both keys of a signer sign in its card. */
export function cardStatement(card: CardFields): Uint8Array {
  const { tier, address, certificate, scheme, bootEpoch, identityKey, shareKey } = card;
  const out = new Writer(512).u8(PROTOCOL_VERSION).u8(Purpose.SignerCard).u48(bootEpoch).u16(address.port);
  for (const text of [tier, address.host, certificate, scheme, identityKey, shareKey])
    out.bytes(Buffer.from(text));
  return out.finish();
}

/** Completes a card with the proofs that the signer holds both keys. */
export function signSignerCard(fields: CardFields, identity: IdentitySigner, share: ShareKey): SignerCard {
  const statement = cardStatement(fields);
  const proof = fields.scheme === "list" ? share.signer.signSync(statement) : share.proof;
  return { ...fields, shareProof: toHex(proof), signature: toHex(identity.sign(statement)) };
}

/** The 64 bytes by which a hardware report names a card, with its TLS certificate. */
export function reportDataOf(card: CardFields): Uint8Array {
  return hash("sha512", cardStatement(card), "buffer");
}

/**
 * 96 bits of the digest of a signer's keys, for people to compare. The genesis has all fields that the digest
 * covers.
 */
export function fingerprintOfSigner(
  keys: Pick<SignerCard, "bootEpoch" | "identityKey" | "shareKey">,
): string {
  const digest = hash("sha256", `signer ${keys.bootEpoch} ${keys.identityKey} ${keys.shareKey}`, "hex");
  return digest.slice(0, 2 * FINGERPRINT_BYTES).replaceAll(/.{4}(?!$)/g, "$&-");
}
