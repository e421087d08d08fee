import type { StoreStatistics } from "../store/store-types.ts";

/**
 * What a replica keeps free for its log and its checkpoints, so that it can serve reads and deletes: 256 MiB.
 */
const RESERVE_BYTES = 268_435_456;

/** The file system of a replica's data folder. */
export interface DiskSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** What the state may still take on this disk. Negative if the disk has less than its reserve. */
  readonly roomBytes: number;
}

/** What a store has yet to write, and can write without growing. */
interface Demand extends Pick<StoreStatistics, "pendingBytes" | "reusableBytes"> {
  /** By how much the history and the audit log may still grow. Refused writes fill them too. */
  readonly logGrowthBytes: number;
}

/** The room on a disk. The reserve is at most half of the disk. */
export function roomOf({ totalBytes, freeBytes }: Omit<DiskSpace, "roomBytes">, demand: Demand): number {
  const reserve = Math.min(RESERVE_BYTES + demand.logGrowthBytes, totalBytes / 2);
  // Free blocks inside the store may be too scattered for large values, so half of the reserve must be free outside it.
  const reusable = freeBytes < reserve / 2 ? 0 : demand.reusableBytes;
  return Math.floor(freeBytes + reusable - demand.pendingBytes - reserve);
}

/** Whether operators should be warned: the room is below a tenth of the disk, and below 4 GiB. */
export function isLow({ totalBytes, roomBytes }: DiskSpace): boolean {
  return roomBytes < Math.min(totalBytes / 10, 2 ** 32);
}
