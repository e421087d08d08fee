import type { Digest, SequenceNumber } from "../kernel/ids.ts";
import type { Delivery } from "../ordering/orderer.ts";
import type { AssignRequest } from "../wire/messages.ts";

/**
 * Is told everything that a replica executes, in the order of execution, so that a driver can record the history. After a restart the
 * slots after the restored checkpoint are told again.
 */
export interface HistoryObserver {
  /** Called first. Without `isPartitioned`, an entry's coordinator does not affect execution and may differ between replicas. */
  onStart(isPartitioned: boolean): void;
  /** An entry has executed. `root` is the root of its results; null if none of its requests was answered. */
  onExecuted(delivery: Delivery, root: Digest | null): void;
  /** An assignment in this slot has executed, with or without an effect. */
  onAssigned(seq: SequenceNumber, request: AssignRequest): void;
  /** A checkpoint is due after this slot. `part` is the orderer's part of the state. */
  onCheckpoint(seq: SequenceNumber, part: Uint8Array): void;
  /** The root of a checkpoint is known. Later slots may have executed meanwhile. */
  onRoot(seq: SequenceNumber, root: Digest): void;
  /** All slots up to this one have executed to their end. Called after most events, so it must be cheap. */
  onFinished(seq: SequenceNumber): void;
  /** A state transfer has skipped the slots up to this one. */
  onInstalled(seq: SequenceNumber): void;
}
