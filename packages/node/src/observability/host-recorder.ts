import type { ReadCounts } from "@destiny/core/replica/base/read-plan";

/**
 * Takes the measurements that the host makes. Each call is on the hot path: it must be cheap and must not
 * throw. A duration is null if the event was not timed (see `SampledTimer`).
 */
export interface HostRecorder {
  /** The reads for which clients ask this replica without a slot. */
  readonly readCounts: ReadCounts;
  /** This replica proposed a batch. */
  batchProposed(bytes: number): void;
  /** This replica signed `count` claims in one batch. */
  certified(count: number, seconds: number | null): void;
  /** An attempt to combine shares into a certificate ended, successfully or not. */
  combined(seconds: number | null): void;
  /** Certificates and signatures of a message were checked, queueing included. */
  verified(count: number, seconds: number | null): void;
  /** A group of records became durable. */
  groupSynced(records: number, seconds: number): void;
  /** A request was refused. */
  refused(code: number): void;
}
