import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { DamageListener, StoreFailure } from "./file/disk-health.ts";
import type { LogMark } from "./file/unit.ts";
import type { LogOptions } from "./log/durable-log.ts";

/** Options of `Store.open`. */
export interface StoreOptions extends LogOptions {
  readonly cluster: Digest;
  /** The replica's member number. Unlike its position, this number stays the same in all epochs. */
  readonly replica: ReplicaId;
  /** See `NodeStore.cacheBytesMax`. */
  readonly cacheBytesMax?: number | undefined;
  /** Called at most once, when the disk has failed. The replica must stop. */
  readonly failed: (failure: StoreFailure) => void;
  /** Called once for each file in which data for peers or followers cannot be read. The replica goes on. */
  readonly damaged?: DamageListener | undefined;
  /**
   * Asks the signer for the newest mark of the log that it remembers. Called after the directory is locked.
   * Without the answer, an old copy is not noticed.
   */
  readonly recall?: (() => Promise<LogMark | undefined>) | undefined;
}

/** The limits that a store's disk sets at present, in bytes. */
export interface StoreLimits {
  /** The retained log for peers, and the audit log. */
  readonly log: number;
  readonly audit: number;
  /** The unwritten state above which large commands wait. */
  readonly backlog?: number;
  /** Whether the free end of the state's file is returned to the file system. */
  readonly shrinks?: boolean;
}

/** The sizes and counters of a store, for metrics. */
export interface StoreStatistics {
  readonly liveRecords: number;
  readonly historyBytes: number;
  /** The size of the log's segments, with the retained log. */
  readonly logBytes: number;
  readonly pendingBytes: number;
  readonly fileBytes: number;
  /** The part of `fileBytes` that deleted state has left, and that new state fills first. */
  readonly reusableBytes: number;
  /** The number of the log's groups since the store was opened. Each is one write with one sync. */
  readonly groups: number;
}
