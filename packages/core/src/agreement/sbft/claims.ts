import type { InstanceId } from "../../kernel/ids.ts";
import type { FastClaim, StatementClaim, VoteClaim } from "../../wire/claim.ts";
import type { SlotDigest } from "../../wire/messages.ts";
import { Writer } from "../../wire/writer.ts";
import { statement } from "../shared/untrusted/claims.ts";
import type { SbftViewChange } from "./messages.ts";

const Tag = {
  Proposal: 0x5350, // "SP"
  Prepared: 0x5343, // "SC"
  ViewChange: 0x5356, // "SV"
} as const;

/** `h` under sigma: all but c replicas have the proposal, and have voted for nothing else in its view. */
export function fastClaim(instance: InstanceId, subject: SlotDigest): FastClaim {
  return { type: "fast", instance, message: contentOf(Tag.Proposal, subject) };
}

/** `h` under tau: a quorum has the proposal, and has voted for nothing else in its view. */
export function proposalClaim(instance: InstanceId, subject: SlotDigest): VoteClaim {
  return { type: "vote", instance, message: contentOf(Tag.Proposal, subject) };
}

/**
 * `h2`: a quorum holds a prepare certificate. Deviation: the claim covers slot and digest rather than the
 * certificate's bytes, because the certificates of two collectors may have different signers.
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
