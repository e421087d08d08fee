import { statement } from "@destiny/core/agreement/shared/untrusted/claims";
import type { InstanceId } from "@destiny/core/kernel/ids";
import type { FastClaim, StatementClaim, VoteClaim } from "@destiny/core/wire/claim";
import type { SlotDigest } from "@destiny/core/wire/peers/messages";
import { Writer } from "@destiny/core/wire/writer";
import type { SbftViewChange } from "./messages.ts";

const Tag = {
  Proposal: 0x5350, // "SP"
  Prepared: 0x5343, // "SC"
  ViewChange: 0x5356, // "SV"
} as const;

/**
 * The claim signed in a fast path vote (`h` under the scheme sigma in sbft.md). Its certificate shows that
 * all but c replicas have the proposal and voted for no other in its view.
 */
export function fastClaim(instance: InstanceId, subject: SlotDigest): FastClaim {
  return { type: "fast", instance, message: contentOf(Tag.Proposal, subject) };
}

/**
 * The claim signed in a slow path vote (`h` under the scheme tau in sbft.md). Its certificate, the prepare
 * certificate, shows that a quorum has the proposal and voted for no other in its view.
 */
export function proposalClaim(instance: InstanceId, subject: SlotDigest): VoteClaim {
  return { type: "vote", instance, message: contentOf(Tag.Proposal, subject) };
}

/**
 * The claim signed in a commit share (`h2` in sbft.md). Its certificate shows that a quorum holds a prepare
 * certificate. Deviation: the claim covers the slot and digest rather than the prepare certificate's bytes,
 * because the certificates of two collectors may have different signers.
 */
export function preparedClaim(instance: InstanceId, subject: SlotDigest): VoteClaim {
  return { type: "vote", instance, message: contentOf(Tag.Prepared, subject) };
}

export function viewChangeClaim(instance: InstanceId, { digest }: SbftViewChange): StatementClaim {
  return statement(instance, new Writer(34).u16(Tag.ViewChange).digest(digest));
}

/** The signed bytes, which are the same for all signers so that shares can be combined. */
function contentOf(tag: number, { view, seq, digest }: SlotDigest): Uint8Array {
  return new Writer(46).u16(tag).u48(view).u48(seq).digest(digest).finish();
}
