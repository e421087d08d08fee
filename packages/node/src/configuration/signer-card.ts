import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { KEY_BYTES } from "@destiny/crypto/bls/backend";
import type { MultisigMember } from "@destiny/crypto/certificates/keys";
import { SHARE_BYTES } from "@destiny/crypto/certificates/scheme";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import { isValidHexSignature } from "@destiny/crypto/signatures/hex-keys";
import { cardStatement, type SignerCard } from "@destiny/signer/card";
import { z } from "zod";
import { readJsonFile } from "../files/json-file.ts";
import type { GenesisReplica } from "../genesis/genesis.ts";
import { hexOf, hostPort, whole } from "../genesis/shape.ts";

const REMEDY = "copy the signer-card.json from the signer's folder, unchanged";

const commonCardFields = {
  format: z.literal(1, "must be 1: this is no signer's card, or a later program made it"),
  tier: z.enum(["T2", "T3"], "must be T2 or T3"),
  address: hostPort,
  certificate: hexOf(32),
  bootEpoch: whole(0, COUNTER_MAX),
  identityKey: hexOf(PUBLIC_KEY_BYTES),
  signature: hexOf(SIGNATURE_BYTES),
};

const cardShape: z.ZodType<SignerCard> = z.discriminatedUnion(
  "scheme",
  [
    z.strictObject({
      ...commonCardFields,
      scheme: z.literal("list"),
      shareKey: hexOf(PUBLIC_KEY_BYTES),
      shareProof: hexOf(SIGNATURE_BYTES),
    }),
    z.strictObject({
      ...commonCardFields,
      scheme: z.literal("multisig"),
      shareKey: hexOf(KEY_BYTES),
      shareProof: hexOf(SHARE_BYTES),
    }),
  ],
  "must be list or multisig: this is no signer's card",
);

/**
 * Reads a signer's card. Throws {@link ConfigurationError} if the file is no card or a signature is false.
 * The proof of a multi-signature key needs curve arithmetic, and is checked by `openSchemes` and
 * `isAdmissibleKey`.
 */
export function readSignerCard(path: string): SignerCard {
  const card = readJsonFile(path, cardShape, REMEDY);
  const message = cardStatement(card);
  const isBy = (key: string, signature: string): boolean => isValidHexSignature({ key, signature }, message);
  if (
    isBy(card.identityKey, card.signature) &&
    (card.scheme !== "list" || isBy(card.shareKey, card.shareProof))
  )
    return card;
  throw new ConfigurationError(`${path} was changed after the signer wrote it: ${REMEDY}`);
}

/** What a genesis or a member's card says of this signer. */
export function entryOfSigner(card: SignerCard): {
  readonly signer: GenesisReplica["signer"];
  readonly commitKey: MultisigMember;
} {
  const { identityKey, bootEpoch, shareKey, shareProof, scheme } = card;
  return {
    signer: { identityKey, bootEpoch, external: true },
    commitKey: { publicKey: shareKey, proof: scheme === "list" ? "" : shareProof },
  };
}
