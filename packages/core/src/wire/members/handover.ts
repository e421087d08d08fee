import type { Digest, SequenceNumber } from "../../kernel/ids.ts";
import type { Check } from "../check.ts";
import type { HandoverClaim } from "../claim.ts";
import { certificate, digest, encoded, type Field, record, share, u48 } from "../fields.ts";
import { type MessageClass, messageClass } from "../peers/message-class.ts";
import type { MessageTable } from "../peers/message-table.ts";
import { type Message, MessageKind } from "../peers/messages.ts";
import { Reader } from "../reader.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import type { Administrators } from "./approval.ts";
import {
  APPROVED_RECONFIGURATION,
  type ApprovedReconfiguration,
  approvalChecks,
  isApproved,
} from "./reconfiguration.ts";

/**
 * The proof that an epoch has ended, with the state and the description that begin the next
 * (docs/design.md#epochs).
 */
export interface Handover {
  /** The last slot of the ended epoch, counted from the genesis. */
  readonly slot: SequenceNumber;
  /** The digest of the state's tree after that slot. */
  readonly state: Digest;
  /** The change that has ended the epoch, with the number and the description of the next epoch. */
  readonly approved: ApprovedReconfiguration;
  /** The certificate, combined from the shares of f + 1 members of the ended epoch. */
  readonly aggregate: Uint8Array;
}

const HANDOVER: Field<Handover> = record({
  slot: u48,
  state: digest,
  approved: APPROVED_RECONFIGURATION,
  aggregate: certificate,
});

export function encodeHandover(handover: Handover): Uint8Array {
  return encoded(HANDOVER, handover);
}

/** Decodes a handover without verifying it. Throws `DecodeError`. */
export function decodeHandover(bytes: Uint8Array, hash: Hash): Handover {
  const input = new Reader(bytes);
  const handover = HANDOVER.read(input, hash);
  input.end();
  return handover;
}

/**
 * The claim that the members of the ended epoch sign. The digest of the change covers the number of the next
 * epoch.
 */
export function handoverClaim(
  { slot, state, approved }: Omit<Handover, "aggregate">,
  hash: Hash,
): HandoverClaim {
  const subject = hash(new Writer(70).u48(slot).digest(state).digest(approved.digest).finish());
  return { type: "handover", subject };
}

/**
 * The checks of a handover's certificate and approvals. The certificate must be verified with the keys of the
 * epoch that the handover ends.
 */
export function handoverChecks(handover: Handover, hash: Hash): readonly Check[] {
  const { approved, aggregate } = handover;
  return [
    { type: "certificate", claim: handoverClaim(handover, hash), aggregate },
    ...approvalChecks(approved),
  ];
}

/** The facts about an epoch that the core needs in addition to the number of members and the parameters. */
export interface Epoch {
  /** 0 for the epoch that the genesis describes. */
  readonly number: number;
  /**
   * The number of slots in all earlier epochs. Orderings and checkpoints count slots from the start of each
   * epoch; clients and services see that count plus this number.
   */
  readonly slotsBefore: SequenceNumber;
  readonly administrators: Administrators;
  /**
   * In the first epoch of a cluster that was made from an export: the time of the restore, in milliseconds
   * since 1970.
   */
  readonly restoredAt?: number | undefined;
}

/** Whether a handover ends this epoch. The driver must have verified the {@link handoverChecks} first. */
export function endsEpoch({ slot, approved }: Handover, epoch: Epoch, hash: Hash): boolean {
  const isNext = approved.change.epoch === epoch.number + 1 && slot > epoch.slotsBefore;
  return isNext && isApproved(approved, epoch.administrators, hash);
}

/**
 * A member's share of the handover. The member also writes this message to its log, which delays sending it
 * until the final state is durable.
 */
export interface HandoverShare extends Message {
  /** The subject of the {@link handoverClaim}. */
  readonly subject: Digest;
  readonly share: Uint8Array;
}
export const HandoverShare: MessageClass<HandoverShare> = messageClass(
  "HandoverShare",
  MessageKind.HandoverShare,
  { subject: digest, share },
);

/** A learner asks a member for its newest stable checkpoint. */
export interface FetchAnchor extends Message {
  /** The newest stable checkpoint that the learner knows. */
  readonly stable: SequenceNumber;
}
export const FetchAnchor: MessageClass<FetchAnchor> = messageClass("FetchAnchor", MessageKind.FetchAnchor, {
  stable: u48,
});

export const EPOCH_MESSAGES: MessageTable = {
  [MessageKind.HandoverShare]: { ...HandoverShare.entry, log: "state", costsLike: "CheckpointSig" },
  [MessageKind.FetchAnchor]: { ...FetchAnchor.entry, limited: true, costsLike: "Pull" },
};
