import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { RecordKeeper } from "@destiny/signer/connection/subsystem";
import type { LogKey } from "./file/layout.ts";
import type { StoreFailure } from "./file/store-errors.ts";

/** Options of `Store.open`. */
export interface StoreOptions {
  /** The store's own directory; created if it does not exist. */
  readonly dir: string;
  readonly cluster: Digest;
  /** The replica's member number. Unlike its position, this number stays the same in all epochs. */
  readonly replica: ReplicaId;
  /** Disk space that retired records may take before the oldest are deleted. */
  readonly historyBytesMax: number;
  /** Kinds whose sequence number is not a slot. Such records are never retired, only overwritten. */
  readonly keptKinds?: readonly number[];
  /** Called at most once, when the disk has failed. The replica must stop. */
  readonly failed: (failure: StoreFailure) => void;
  /**
   * Starts the keeper (the signer's journal), which makes records durable sooner than the store's file and
   * returns the records that the file lacks after a crash. Called after the directory is locked. Without a
   * keeper, every urgent record waits for the file.
   */
  readonly keeper?: (() => Promise<RecordKeeper | undefined>) | undefined;
  /** Called after each group is synced to the file, with its number of records and its duration. */
  readonly synced?: (records: number, seconds: number) => void;
}

/** A log record as it was appended. */
export interface StoredRecord {
  readonly key: LogKey;
  readonly value: Uint8Array;
}

/** The sizes and counters of a store, for metrics. */
export interface StoreStatistics {
  readonly liveRecords: number;
  readonly historyBytes: number;
  readonly pendingBytes: number;
  readonly fileBytes: number;
  /** The number of group commits since the store was opened. Each is one transaction with one sync. */
  readonly groups: number;
}
