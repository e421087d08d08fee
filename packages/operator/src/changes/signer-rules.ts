import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { fingerprintOfSigner, type SignerCard } from "@destiny/signer/card";
import {
  checkUnused,
  everySeat,
  fingerprintOfNamed,
  type KnownSigners,
  namesSigner,
  newestOf,
  presentSeats,
} from "./known-signers.ts";
import { keysOfSeat, type Seat, seatsOf } from "./seats.ts";

/** An administrator's explicit confirmation of the signers that a change brings in. */
export interface SignerChoices {
  /** The card of the external signer that the change brings in, taken from the signer's machine. */
  readonly signerCard?: SignerCard | undefined;
  /** Whether a member without an external signer may enter a cluster that has such signers. */
  readonly allowEmbeddedSigner?: boolean | undefined;
}

/** Whether a member of this epoch has an external signer. */
export function hasExternalSigners({ replicas }: Genesis): boolean {
  return replicas.some(({ signer }) => signer.external);
}

/**
 * Throws {@link ConfigurationError} unless the administrator vouches for every new signer. A member's card is
 * no proof, because a host can write the card and mark keys of its own as external.
 */
export function checkNewSigners(known: KnownSigners, next: Genesis | null, choices: SignerChoices): void {
  const { signerCard: card, allowEmbeddedSigner } = choices;
  const current = newestOf(known);
  const isNew = ({ hostKey }: Seat): boolean => current.replicas.every((old) => old.hostKey !== hostKey);
  const entering = next === null ? [] : seatsOf(next).filter(isNew);
  const external = entering.filter(({ signer }) => signer.external);
  for (const seat of external) checkVouchedFor(seat, card);
  if (card !== undefined && external.length === 0) {
    throw new ConfigurationError(
      `the change brings in no external signer, and --signer names ${fingerprintOfSigner(card)}: ` +
        "make the member.json with destiny keys --signer",
    );
  }
  if (card !== undefined) checkUnused(known, card);
  const embedded = entering.find(({ signer }) => !signer.external);
  if (embedded === undefined || !hasExternalSigners(current) || allowEmbeddedSigner === true) return;
  throw new ConfigurationError(
    `replica ${embedded.member} would have no external signer, in a cluster that has them, so an intruder on its machine could break ` +
      "agreement: make the member.json with destiny keys --signer, or give --allow-embedded-signer if you want that",
  );
}

function checkVouchedFor(seat: Seat, card: SignerCard | undefined): void {
  if (card === undefined) {
    throw new ConfigurationError(
      `replica ${seat.member} gets an external signer: give its signer-card.json with --signer. ` +
        "Take the card from the signer's machine, never from the replica",
    );
  }
  if (namesSigner(seat, card)) return;
  throw new ConfigurationError(
    `the change gives replica ${seat.member} the signer ${fingerprintOfNamed(seat)}, and the card is that of ` +
      `${fingerprintOfSigner(card)}: if the card is from the signer's machine, do not approve this change`,
  );
}

/**
 * Throws {@link ConfigurationError} if the description `next` would bypass the rule that administrators
 * approve external signers. That is the case if a member keeps its host key but gets another signer or
 * another `external` flag, or if an administrator's key is or was a key of a replica.
 */
export function checkKeptSigners(known: KnownSigners, next: Genesis): void {
  const before = presentSeats(known);
  for (const seat of seatsOf(next)) {
    const old = before.find(({ hostKey }) => hostKey === seat.hostKey);
    if (old === undefined || !(old.signer.external || seat.signer.external)) continue;
    if (isDeepStrictEqual([old.signer, old.commitKey], [seat.signer, seat.commitKey])) continue;
    throw new ConfigurationError(
      `the change does not name the signer of replica ${seat.member} as the cluster has it (${fingerprintOfNamed(old)}, ` +
        `${old.signer.external ? "" : "not "}external): draft it again`,
    );
  }
  if (!hasExternalSigners(next)) return;
  const keys = next.administrators?.keys ?? [];
  const holder = everySeat(known).find((seat) => keysOfSeat(seat).some((key) => keys.includes(key)));
  if (holder === undefined) return;
  throw new ConfigurationError(
    `an administrator's key is or was a key of replica ${holder.member}, which could then approve its own signer: ` +
      "name other administrators with destiny admins",
  );
}
