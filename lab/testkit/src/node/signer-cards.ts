import type { ReadmittedSigner } from "@destiny/client/epochs/epoch-messages";
import { toHex } from "@destiny/core/wire/hex";
import { entryOfSigner } from "@destiny/node/configuration/signer-card";
import { clusterOf } from "@destiny/node/genesis/genesis";
import { seatsOf, withSeats } from "@destiny/operator/changes/seats";
import type { Survey } from "@destiny/operator/changes/survey";
import type { SignerCard } from "@destiny/signer/card";
import { NODE_CRYPTOGRAPHY, type SignerCryptography } from "@destiny/signer/cryptography";
import { drawExternalKeys } from "@destiny/signer/external-keys";

/** For tests: the card of a new signer, whose secrets are dropped. */
export function makeSignerCard(
  { tier = "T2", scheme = "list" }: Partial<Pick<SignerCard, "tier" | "scheme">> = {},
  cryptography: SignerCryptography = NODE_CRYPTOGRAPHY,
): SignerCard {
  return drawExternalKeys({ tier, scheme, address: { host: "signer", port: 7_400 } }, cryptography).card;
}

/**
 * The survey of a new cluster whose first members have these external signers, and so of a cluster with
 * another identity.
 */
export function withExternalSigners(survey: Survey, cards: readonly SignerCard[]): Survey {
  const entries = cards.map(entryOfSigner);
  const seats = seatsOf(survey.current).map((seat, position) => ({ ...seat, ...entries[position] }));
  const current = withSeats(survey.current, seats);
  return { ...survey, current, epochs: [current], cluster: toHex(clusterOf(current)) };
}

/** A signer with a key for lists, as members report it after its readmission. */
export function readmitted({ bootEpoch, identityKey, shareKey }: SignerCard): ReadmittedSigner {
  return { bootEpoch, identityKey, shareKey, shareProof: "" };
}
