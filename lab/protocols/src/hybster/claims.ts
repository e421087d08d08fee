import type { InstanceId } from "@destiny/core/kernel/ids";
import type { UniqueClaim } from "@destiny/core/wire/claim";
import type { SlotContent, SlotDigest } from "@destiny/core/wire/peers/messages";
import { Writer } from "@destiny/core/wire/writer";

/** Domain separation tags, so that a certificate is invalid for any other message kind or protocol. */
const Tag = { Prepare: 0x4850, Commit: 0x4843 } as const; // "HP", "HC"

/**
 * The claim that the primary's trusted counter certifies for a Prepare: view, slot, digest and extension, at
 * the counter value (view, slot). The Prepare also counts as the primary's commit (hybster.md 2).
 */
export function prepareClaim(instance: InstanceId, content: SlotContent): UniqueClaim {
  return claimAtSlot(instance, content, writeHeader(52, Tag.Prepare, content).u48(content.extension));
}

/**
 * The claim that a backup's trusted counter certifies for a Commit: view, slot and digest, at the counter
 * value (view, slot). It omits the extension, because only one proposal can exist per view and slot.
 */
export function commitClaim(instance: InstanceId, content: SlotDigest): UniqueClaim {
  return claimAtSlot(instance, content, writeHeader(46, Tag.Commit, content));
}

function writeHeader(length: number, tag: number, { view, seq, digest }: SlotDigest): Writer {
  return new Writer(length).u16(tag).u48(view).u48(seq).digest(digest);
}

function claimAtSlot(instance: InstanceId, { view, seq }: SlotDigest, message: Writer): UniqueClaim {
  return { type: "unique", instance, value: { view, seq }, message: message.finish() };
}
