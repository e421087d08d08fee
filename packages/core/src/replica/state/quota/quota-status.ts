import type { StorageStatus } from "./storage-account.ts";

/** What an identity holds. From feature level 6, its share limits each of the three sizes. */
interface ShareStatus {
  readonly id: string;
  readonly bytes: number;
  readonly replyBytes?: number;
  readonly idempotencyBytes?: number;
  readonly shareBytes: number;
}

/** The size of the state and its limits, for operators. */
export interface QuotaStatus {
  /** The size that counts against the quota. */
  readonly bytes: number;
  readonly quotaBytes: number | null;
  /**
   * By how much the state may grow until f + 1 disks are nearly full; null while the disks have ample room.
   */
  readonly diskRoomBytes: number | null;
  /** The identities that have a share of their own. */
  readonly shares: readonly ShareStatus[];
  /** Absent below feature level 6. */
  readonly storage?: StorageStatus | undefined;
  /** Commands refused since this replica entered the epoch. */
  readonly refused: number;
}
