import type { InstanceAddress } from "@destiny/core/agreement/agreement";
import { identity, newViewChecks, proposalChecks } from "@destiny/core/agreement/shared/untrusted/checks";
import { PbftNewView, PbftStatus } from "@destiny/core/agreement/shared/untrusted/messages";
import type { Check } from "@destiny/core/wire/check";
import type { Claim } from "@destiny/core/wire/claim";
import { anchorCheck } from "@destiny/core/wire/peers/anchor";
import { Body, FetchBodies, FetchNewView } from "@destiny/core/wire/peers/catch-up";
import {
  Certificate,
  type Message,
  MessageKind,
  Proposal,
  Pull,
  Vote,
} from "@destiny/core/wire/peers/messages";
import { fastClaim, preparedClaim, proposalClaim, viewChangeClaim } from "./claims.ts";
import { SbftShare, SbftViewChange, SbftViewChangeForward } from "./messages.ts";

/** Messages authenticated by their channel alone. Shares are verified later, when they are combined. */
const UNSIGNED_MESSAGES = [SbftShare, Pull, PbftStatus, FetchBodies, Body, FetchNewView];

/**
 * The checks that authenticate an SBFT message beyond its channel; null if it is not a valid SBFT message.
 */
export function checks(address: InstanceAddress, message: Message): readonly Check[] | null {
  if (message instanceof Proposal) return proposalChecks(address, message);
  if (message instanceof Certificate) return certificateChecks(address, message);
  if (message instanceof Vote) return message.kind === MessageKind.SbftCommitShare ? [] : null;
  if (message instanceof PbftNewView) return newViewChecks(address, message);
  if (message instanceof SbftViewChange) return viewChangeChecks(address, message);
  if (message instanceof SbftViewChangeForward) return viewChangeChecks(address, message.viewChange);
  return UNSIGNED_MESSAGES.some((kind) => message instanceof kind) ? [] : null;
}

function certificateChecks(address: InstanceAddress, message: Certificate): readonly Check[] | null {
  const claim = claimOf(address, message);
  // The `extension` field is not signed in SBFT's certificates, so only 0 is accepted.
  if (claim === null || message.extension !== 0) return null;
  return [{ type: "certificate", claim, aggregate: message.aggregate }];
}

function claimOf({ instance }: InstanceAddress, message: Certificate): Claim | null {
  switch (message.kind) {
    case MessageKind.SbftPrepare:
      return proposalClaim(instance, message);
    case MessageKind.SbftFast:
      return fastClaim(instance, message);
    case MessageKind.SbftSlow:
      return preparedClaim(instance, message);
    default:
      return null;
  }
}

/**
 * Checks every certificate in a view change before any of them is used (sbft.md 10.2). The shares of its votes
 * are not checked: the signature covers these votes, and the sender could make a share for any vote.
 */
function viewChangeChecks(address: InstanceAddress, message: SbftViewChange): readonly Check[] | null {
  const { instance, faults } = address;
  const { sender: signer, anchor, slots, signature } = message;
  if (signer >= faults.n) return null;
  const found: Check[] = [identity(signer, viewChangeClaim(instance, message), signature)];
  if (anchor !== null) found.push(anchorCheck(faults, anchor));
  for (const { seq, slow } of slots) {
    if (slow !== null) {
      const claim = proposalClaim(instance, { ...slow, seq });
      found.push({ type: "certificate", claim, aggregate: slow.aggregate });
    }
  }
  return found;
}
