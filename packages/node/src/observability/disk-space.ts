import { SEGMENT_BYTES } from "@destiny/core/log/write-ahead-log";
import type { Parameters } from "@destiny/core/parameters";
import { retainable } from "@destiny/core/replica/state/retention/retention";
import type { StoreStatistics } from "../store/store-types.ts";
import type { FileSystemSize } from "./file-system.ts";

/**
 * What a replica keeps free for its log and its checkpoints, so that it can serve reads and deletes: 256 MiB.
 */
const RESERVE_BYTES = 268_435_456;
/** The inodes that a replica keeps free, but at most half of all. */
const RESERVE_INODES = 4_096;
/** On a full disk, each log keeps the reserve divided by this number, for peers and followers that lag a little. */
const RESERVE_PER_LOG = 32;

/** A size for the history that peers replay, and one for the audit log. */
interface LogSizes {
  readonly log: number;
  readonly audit: number;
}

/** The settings that limit a replica's logs. */
export interface LogSettings {
  readonly limits: { readonly historyBytesMax: number; readonly auditBytesMax: number };
  readonly genesis: { readonly parameters: Pick<Parameters, "retention"> };
}

/** The size of each kind of a replica's files, and the limit in force. */
export type FileUsage = Readonly<
  Record<"state" | "live" | keyof LogSizes, { readonly bytes: number; readonly limitBytes: number | null }>
>;

/** The file system of a replica's data folder. */
export interface DiskSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** What the state may still take on this disk. Negative if the disk has less than its reserve. */
  readonly roomBytes: number;
  /** Present if the free inodes, and not the free bytes, limit the room. */
  readonly freeInodes?: number;
  /** What each kind of file takes. */
  readonly files?: FileUsage;
  /** The oldest slot of the history on this disk, and whether a follower has come that far. */
  readonly history?: { readonly firstSlot: number; readonly isFollowed: boolean } | undefined;
}

/** What a store has yet to write, can write without growing, and can delete. */
interface Demand extends Pick<StoreStatistics, "pendingBytes" | "reusableBytes"> {
  readonly logs: LogSizes;
  /** The part of the log that a restart reads. */
  readonly liveBytes: number;
}

type Disk = FileSystemSize;

/** The room on a disk. The logs count as room, because {@link fittedLogLimits} shortens them as the state grows. */
export function roomOf(disk: Disk, demand: Demand): number {
  const spare = spareOf(disk, demand);
  // Free blocks inside the store may be too scattered for large values, so half of the reserve must be free outside it.
  const reusable = spare < -reserveOf(disk) / 2 ? 0 : demand.reusableBytes;
  return Math.floor(spare + reusable - demand.pendingBytes);
}

/** The room that bytes and inodes leave, with the free inodes if these are the limit. */
export function leastRoomOf(disk: Disk, demand: Demand): Pick<DiskSpace, "roomBytes" | "freeInodes"> {
  const roomBytes = roomOf(disk, demand);
  // A lower room would also refuse the small writes of erasures and scheduled commands, which take no inode.
  const ofInodes = Math.max(-SEGMENT_BYTES, spareInodeBytesOf(disk));
  if (disk.inodes === undefined || roomBytes <= ofInodes) return { roomBytes };
  return { roomBytes: ofInodes, freeInodes: disk.inodes.free };
}

/**
 * The room for the bytes of attachments, which cannot use the store's free blocks. They may take half of the
 * reserve, because the cluster accepts uploads until it has executed the reports of full disks.
 */
export function attachmentRoomOf(disk: Disk, demand: Demand): number {
  if (disk.inodes !== undefined && disk.inodes.free < reservedInodesOf(disk.inodes) / 2) return -1;
  return Math.floor(spareOf(disk, demand) - demand.pendingBytes + reserveOf(disk) / 2);
}

/** Each free inode above the reserve counts as one segment of the log. */
function spareInodeBytesOf({ inodes }: Disk): number {
  return inodes ? (inodes.free - reservedInodesOf(inodes)) * SEGMENT_BYTES : Number.POSITIVE_INFINITY;
}

function reservedInodesOf({ total }: { readonly total: number }): number {
  return Math.min(RESERVE_INODES, Math.floor(total / 2));
}

/** The limits on an ample disk: the replica's own, or the cluster's retentions if those are lower. */
export function configuredLogLimits({ limits, genesis }: LogSettings): LogSizes {
  const { historyBytesMax, auditBytesMax } = limits;
  const { log = historyBytesMax, audit = auditBytesMax } = genesis.parameters.retention ?? {};
  return { log: Math.min(log, historyBytesMax), audit: Math.min(audit, auditBytesMax) };
}

/** Lowers the limits to the space that the state leaves. Each log may use what the other's limit leaves. */
export function fittedLogLimits({ log, audit }: LogSizes, disk: Disk, demand: Demand): LogSizes {
  const ofInodes = spareInodeBytesOf(disk) + demand.logs.log + demand.logs.audit;
  const budget = retainable(Math.min(spareOf(disk, demand) - demand.pendingBytes, ofInodes));
  const each = Math.floor(
    Math.max(budget - Math.min(budget / 2, log, audit), reserveOf(disk) / RESERVE_PER_LOG),
  );
  return { log: Math.min(log, each), audit: Math.min(audit, each) };
}

/** The free space above the reserve, if both logs were deleted. A quarter of the reserve is for the live log. */
function spareOf(disk: Disk, { logs, liveBytes }: Demand): number {
  const reserve = reserveOf(disk);
  return disk.freeBytes + logs.log + logs.audit + Math.min(liveBytes, reserve / 4) - reserve;
}

/** The space that a replica keeps free. It is at most half of the disk. */
export function reserveOf({ totalBytes }: Disk): number {
  return Math.min(RESERVE_BYTES, totalBytes / 2);
}

/** Whether operators should be warned: the room is below a tenth of the disk, and below 4 GiB. */
export function isLow({ totalBytes, roomBytes }: DiskSpace): boolean {
  return roomBytes < Math.min(totalBytes / 10, 2 ** 32);
}
