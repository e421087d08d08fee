import type { Digest } from "../../kernel/ids.ts";
import { type OrderPosition, START } from "../base/order-position.ts";
import type { ClockReader } from "../clock/clock-reader.ts";
import type { DownloadRefusal } from "../execution/attachment-runner.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { ServedState } from "../reads/served/served-state.ts";
import { isGone } from "../state/attachments/attachment-records.ts";
import type { AttachmentTable } from "../state/attachments/attachment-table.ts";

/** What a driver needs of a replica to store and serve attachments. */
export interface ReplicaAttachments {
  readonly table: AttachmentTable;
  /** The last position that the state includes. Null while the state is known to be out of date. */
  position(): OrderPosition | null;
  /** Whether this key may call the cluster now. */
  admits(key: Digest): boolean;
  /** The user of a certified key, and otherwise the key. */
  callerOf(key: Digest): Digest;
  /** Whether the caller of this key has announced the attachment, which is neither erased nor expired. */
  mayUpload(key: Digest, id: Digest): boolean;
  /** Runs the service's decision on this replica's state. Null if the key may download; undefined without a position. */
  refusalOfDownload(key: Digest, id: Digest): DownloadRefusal | null | undefined;
  /** An event. Submits the report that these attachments are on this replica's disk. */
  report(ids: readonly Digest[], repeats: number): void;
  /** An event. Calls back when no crash can undo what the replica has executed so far. */
  whenDurable(deliver: () => void): void;
}

/** Connects the table of attachments with the parts that answer queries and submit reports. */
export function attachmentsOf(
  { attachments: table, users }: ExecutionState,
  served: ServedState,
  clock: ClockReader,
): ReplicaAttachments {
  const callerOf = (key: Digest): Digest => users.callerOf(key);
  return {
    table,
    callerOf,
    position: () => (served.hasReached(START) ? served.latestPosition : null),
    admits: (key) => served.admits(key),
    mayUpload(key, id) {
      const record = table.get(id);
      return record?.uploader === callerOf(key) && !isGone(record) && served.admits(key);
    },
    refusalOfDownload: (key, id) => served.refusalOfDownload(key, id),
    report: (ids, repeats) => clock.reportHeld(ids, repeats),
    whenDurable: (deliver) => served.whenDurable(deliver),
  };
}
