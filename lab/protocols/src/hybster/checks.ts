import { type InstanceAddress, primaryOf } from "@destiny/core/agreement/agreement";
import { isOfLaterConfiguration } from "@destiny/core/agreement/shared/configurations";
import { openShare } from "@destiny/core/agreement/shared/signed-share";
import { viewChecks } from "@destiny/core/agreement/shared/trusted/checks";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { type Check, LATER } from "@destiny/core/wire/check";
import type { UniqueClaim } from "@destiny/core/wire/claim";
import { Certificate, type Message, MessageKind, Proposal, Vote } from "@destiny/core/wire/peers/messages";
import { commitClaim, prepareClaim } from "./claims.ts";
import { proofOf } from "./codec.ts";

/**
 * Returns the checks that authenticate a message, or null if it is malformed or not of this protocol. The
 * sender is irrelevant: a Prepare needs the certificate of the view's primary, and a Commit that of a backup.
 */
export function checks(address: InstanceAddress, message: Message): readonly Check[] | null {
  if (message instanceof Proposal && message.kind === MessageKind.Prepare) {
    return isOfLaterConfiguration(address, message.view) ? LATER : [prepareCheck(address, message)];
  }
  if (message instanceof Vote && message.kind === MessageKind.HybsterCommit) {
    return commitChecks(address, message);
  }
  if (message instanceof Certificate && message.kind === MessageKind.HybsterCertificate) {
    return certificateChecks(address, message);
  }
  return viewChecks(address, message, prepareCheck);
}

function prepareCheck(address: InstanceAddress, prepare: Proposal): Check {
  const claim = prepareClaim(address.instance, prepare);
  return identity(primaryOf(address, prepare.view), claim, prepare.certificate);
}

/** Only backups send Commits, because the primary's Prepare counts as its commit (hybster.md 12). */
function commitChecks(address: InstanceAddress, vote: Vote): readonly Check[] | null {
  const signed = openShare(vote.share);
  if (signed === null || !isBackup(address, vote.view, signed.signer)) return null;
  if (isOfLaterConfiguration(address, vote.view)) return LATER;
  return [identity(signed.signer, commitClaim(address.instance, vote), signed.signature)];
}

/** A commit certificate holds the Prepare and exactly quorum − 1 Commits of distinct backups of one view. */
function certificateChecks(address: InstanceAddress, message: Certificate): readonly Check[] | null {
  const proof = proofOf(message);
  if (proof === null || proof.commits.length !== address.faults.quorumBeside(1)) return null;
  if (isOfLaterConfiguration(address, message.view)) return LATER;
  const { instance } = address;
  const primary = primaryOf(address, message.view);
  const found = [identity(primary, prepareClaim(instance, message), proof.prepare)];
  const claim = commitClaim(instance, message);
  let last: ReplicaId = -1;
  for (const { signer, signature } of proof.commits) {
    if (signer <= last || !isBackup(address, message.view, signer)) return null;
    last = signer;
    found.push(identity(signer, claim, signature));
  }
  return found;
}

function isBackup(address: InstanceAddress, view: number, replica: ReplicaId): boolean {
  return replica < address.faults.n && replica !== primaryOf(address, view);
}

function identity(signer: ReplicaId, claim: UniqueClaim, certificate: Uint8Array): Check {
  return { type: "identity", signer, claim, certificate };
}
