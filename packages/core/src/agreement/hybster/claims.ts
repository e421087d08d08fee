import type { InstanceId } from "../../kernel/ids.ts";
import type { UniqueClaim } from "../../wire/claim.ts";
import type { SlotContent, SlotDigest } from "../../wire/messages.ts";
import { Writer } from "../../wire/writer.ts";

/** Domain separation tags, so that a certificate is invalid for any other message kind or protocol. */
const Tag = { Prepare: 0x4850, Commit: 0x4843 } as const; // "HP", "HC"

/** `("P", v, o, d, x)` at `[v|o]`: the primary's proposal, and its own commit (hybster.md 2). */
export function prepareClaim(instance: InstanceId, content: SlotContent): UniqueClaim {
  return at(instance, content, begin(52, Tag.Prepare, content).u48(content.extension));
}

/**
 * `("C", v, o, d)` at `[v|o]`: a backup's commit. It omits the extension, because only one proposal can exist
 * per view and slot.
 */
export function commitClaim(instance: InstanceId, content: SlotDigest): UniqueClaim {
  return at(instance, content, begin(46, Tag.Commit, content));
}

function begin(length: number, tag: number, { view, seq, digest }: SlotDigest): Writer {
  return new Writer(length).u16(tag).u48(view).u48(seq).digest(digest);
}

function at(instance: InstanceId, { view, seq }: SlotDigest, message: Writer): UniqueClaim {
  return { type: "unique", instance, value: { view, seq }, message: message.finish() };
}
