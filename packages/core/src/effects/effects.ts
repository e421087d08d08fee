import type { InstanceId, Micros, ReplicaId, SequenceNumber, Ticket, TimerId } from "../kernel/ids.ts";
import type { Misbehaviour } from "../kernel/misbehaviour.ts";
import type { SavedNodes } from "../state-tree/node-store.ts";
import type { Claim } from "../wire/claim.ts";
import type { Notice } from "../wire/clients/client-link.ts";
import type { Reply } from "../wire/clients/reply.ts";
import type { Handover } from "../wire/members/handover.ts";
import type { ApprovedReconfiguration } from "../wire/members/reconfiguration.ts";
import type { Roster } from "../wire/members/roster.ts";
import type { Message } from "../wire/peers/messages.ts";
import type { CounterValue } from "../wire/statement.ts";

/**
 * The actions that the core can request from its driver (the simulator or the node). The effects of one step
 * are performed in order. No message that follows a `persist`, in the same step or a later one, is sent
 * before that record is durable.
 */
export type Effect =
  | {
      readonly type: "send";
      readonly instance: InstanceId;
      readonly to: ReplicaId;
      readonly message: Message;
    }
  | { readonly type: "broadcast"; readonly instance: InstanceId; readonly message: Message }
  | {
      readonly type: "set-timer";
      readonly instance: InstanceId;
      readonly timer: TimerId;
      readonly delay: Micros;
    }
  | { readonly type: "cancel-timer"; readonly instance: InstanceId; readonly timer: TimerId }
  | { readonly type: "persist"; readonly record: LogRecord }
  | { readonly type: "note"; readonly record: LogRecord }
  | { readonly type: "certify"; readonly job: Job; readonly claim: Claim }
  | { readonly type: "combine"; readonly job: Job; readonly claim: Claim; readonly shares: readonly Share[] }
  | { readonly type: "reply"; readonly reply: Reply }
  /** Sends a notice to its client, over the links that carry a notice's optional members. */
  | { readonly type: "notice"; readonly notice: Notice }
  /**
   * Hands over the answer to a query of this replica's state. Like a reply, it waits until earlier records
   * are durable.
   */
  | { readonly type: "answer"; readonly deliver: () => void }
  | { readonly type: "serve-log"; readonly request: LogRequest }
  | { readonly type: "save-checkpoint"; readonly checkpoint: SavedCheckpoint }
  | { readonly type: "retire"; readonly watermarks: readonly Watermark[] }
  /** Gives the driver the roster's keys, so that it can verify messages of the roster's configurations. */
  | { readonly type: "configure"; readonly roster: Roster }
  /**
   * Tells the driver of a step in a change of epoch. Like a message, this effect waits until earlier records
   * are durable.
   */
  | { readonly type: "epoch"; readonly news: EpochNews }
  | { readonly type: "report"; readonly peer: ReplicaId; readonly reason: Misbehaviour };

/** A step in a change of epoch on which the driver must act (docs/design.md#epochs). */
export type EpochNews =
  /** A change was accepted, or the pending change is gone. */
  | { readonly type: "change"; readonly pending: ApprovedReconfiguration | null }
  /** The epoch has ended, and its final state is durable here. */
  | { readonly type: "handover"; readonly handover: Handover }
  /**
   * A learner has saved a recent state. A joining machine may say that it is ready, and a member must restart
   * as a replica.
   */
  | { readonly type: "caught-up" }
  /** The epoch has a stable checkpoint, so a machine that has left is no longer needed. */
  | { readonly type: "leave" };

/**
 * Identifies a job: the instance that receives the result, and the ticket under which it expects the result.
 */
export interface Job {
  readonly instance: InstanceId;
  readonly ticket: Ticket;
}

/** One replica's share of a certificate, not yet verified. */
export interface Share {
  readonly signer: ReplicaId;
  readonly share: Uint8Array;
}

/** The result of a `certify` or `combine` job. */
export type JobResult =
  /**
   * This replica's share. A trusted claim also yields the individual certificate, and a succession claim the
   * counter's previous value.
   */
  | {
      readonly type: "certified";
      readonly share: Uint8Array;
      readonly certificate: Uint8Array;
      readonly old?: CounterValue;
    }
  /**
   * This replica's trusted subsystem refused to sign, because its counter is ahead of the log (hybster.md
   * 10.2).
   */
  | { readonly type: "refused" }
  /** The aggregate, or null if too few shares were valid, and the senders of invalid shares. */
  | {
      readonly type: "combined";
      readonly aggregate: Uint8Array | null;
      readonly culprits: readonly ReplicaId[];
    };

/** A message to write to the log, with its instance and sequence number. */
export interface LogRecord {
  readonly instance: InstanceId;
  readonly seq: SequenceNumber;
  readonly message: Message;
}

/** Decided slots that a peer asks for and that are no longer in memory. */
export interface LogRequest {
  readonly instance: InstanceId;
  readonly to: ReplicaId;
  readonly first: SequenceNumber;
  readonly last: SequenceNumber;
  /** False if the peer wants only the proofs, because it has the values or gets them from another replica. */
  readonly values?: boolean;
}

/** A low watermark. Slots up to `seq` may be dropped from memory, and from disk once the retained log is too large. */
export interface Watermark {
  readonly instance: InstanceId;
  readonly seq: SequenceNumber;
}

/** The replicated state after `seq`: the pages that changed since the last one saved. */
export interface SavedCheckpoint {
  readonly seq: SequenceNumber;
  readonly pages: readonly { readonly index: number; readonly bytes: Uint8Array }[];
  readonly pageCount: number;
  /** The tree's nodes are already written; this field says which may be deleted. */
  readonly nodes?: SavedNodes;
  /** Earlier checkpoints that must stay readable because peers may fetch them. The others may be deleted. */
  readonly kept: readonly SequenceNumber[];
  /**
   * Whether the checkpoint must be durable before all later effects, as a fetched state must. Other
   * checkpoints may be written in the background.
   */
  readonly first?: boolean;
}
