import type { Digest, InstanceId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import type { Claim, VoteClaim } from "@destiny/core/wire/claim";
import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";

const Tag = {
  Vote: 0x4856, // "HV"
  Timeout: 0x4854, // "HT"
} as const;
const VOTE_BYTES = 46;

/** The claim that is signed in a vote for a block, and thus in the block's quorum certificate. */
export function voteClaim(
  instance: InstanceId,
  block: { readonly view: View; readonly seq: SequenceNumber; readonly digest: Digest },
): VoteClaim {
  const out = new Writer(VOTE_BYTES).u16(Tag.Vote).u48(block.view).u48(block.seq).digest(block.digest);
  return { type: "vote", instance, message: out.finish() };
}

/** Decodes the view and block digest from a {@link voteClaim}; null for any other claim. */
export function voteIn({ type, ...claim }: Claim): { readonly view: View; readonly digest: Digest } | null {
  if (type !== "vote" || !("message" in claim) || claim.message.length !== VOTE_BYTES) return null;
  const input = new Reader(claim.message);
  if (input.u16() !== Tag.Vote) return null;
  const view = input.u48();
  input.u48();
  return { view, digest: input.digest() };
}

/** The claim that is signed in a time-out for a view, and thus in the proof that the view has ended. */
export function timeoutClaim(instance: InstanceId, view: View): VoteClaim {
  return { type: "vote", instance, message: new Writer(8).u16(Tag.Timeout).u48(view).finish() };
}
