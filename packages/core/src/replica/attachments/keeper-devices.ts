import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import type { DeviceResult, Procedure } from "../../kernel/procedure.ts";
import type { AttachmentRecord } from "../state/attachments/attachment-records.ts";
import type { AttachmentTable } from "../state/attachments/attachment-table.ts";

/** Places in the table's journal. They are stored with the attachments, so that a loss takes both. */
export interface KeeperProgress {
  /** The disk matches all changes up to this one. A restart continues here. */
  readonly done: number;
  /** Files may have been deleted for changes up to this one. An older table must not bring them back. */
  readonly reached: number;
  /** The search for damaged files continues here. */
  readonly checked: number;
}

/** "stored": verified and durable. "denied": the peer says that it lacks the bytes. "failed": anything else. */
export type FetchResult = "stored" | "denied" | "failed";

/** The disk, the peers and the replica, as a driver gives them to an `AttachmentKeeper`. */
export interface KeeperDevices {
  /** The table of the running replica, if there is one. */
  table(): AttachmentTable | undefined;
  /** Milliseconds on a monotonic clock. */
  now(): number;
  /** Waits for `ReplicaAttachments.whenDurable`. False if the replica has stopped first. */
  settle(): DeviceResult<boolean>;
  /** Whether the whole file is durable. */
  has(id: Digest): DeviceResult<boolean>;
  /** Reads and verifies a file. False if it is absent. */
  isIntact(record: AttachmentRecord): DeviceResult<boolean>;
  /** Deletes these files durably, as far as they exist. */
  remove(ids: readonly Digest[]): DeviceResult;
  /** Replaces a file with a peer's. Must end in a time that fits the size, whatever the peer does. */
  fetch(peer: ReplicaId, record: AttachmentRecord): DeviceResult<FetchResult>;
  /** Calls `ReplicaAttachments.report`. */
  report(ids: readonly Digest[], repeats: number): void;
  /** Replaces the stored progress durably. */
  save(progress: KeeperProgress): DeviceResult;
  /** Runs a procedure beside the others. */
  spawn(procedure: Procedure): void;
  /** Asks for a further `step`, after the running event or step. */
  wake(): void;
}
