import { DEFAULT_RETENTION, type Parameters } from "../../../parameters.ts";
import { KEPT_BYTES_MAX } from "./kept-replies.ts";
import { KEY_LIMITS } from "./key-limits.ts";

/** These limits decide results, so a change needs a feature level. */
export const RETENTION_LIMITS = {
  /**
   * Neither the quota nor the disks lower a retention below 4 MiB, which watches and repeated requests need.
   * These bytes are a part of each disk's reserve.
   */
  bytesMin: 4_194_304,
  /** Retentions leave half of the room on the disks free, or 512 MiB if that is less. */
  marginBytesMax: 536_870_912,
  /** Shares count the requests in this much of the log, unless its retention is lower: 512 MiB. */
  logBytesMax: 536_870_912,
  /**
   * The default of the parameter `historyBytesKept`, while the quota and the disks have twice this room: 1
   * GiB.
   */
  historyBytesKept: 1_073_741_824,
  /** The newest compacted changes stay stored up to this size, outside the quota: 32 MiB. */
  compactedBytesKept: 33_554_432,
  /** The batches between two checkpoints take at most the disks' capacity divided by this number. */
  checkpointsPerCapacity: 16,
  /** They also take at most 16 MiB, so that the reserve holds those of all unstable checkpoints. */
  checkpointBytesMax: 16_777_216,
} as const;

/** The log stores an eighth more than its retention, and the writers' quotas up to a quarter. */
const STORED_PER_EVENT_BYTE = 1.375;

/** The most bytes of each kind that the replicated state keeps beside the data. */
export interface Limits {
  readonly events: number;
  readonly history: number;
  readonly compacted: number;
  readonly replies: number;
  readonly idempotency: number;
}

/** The size of each kind of bytes in the replicated state. */
export interface Usage extends Limits {
  /** The service's state with its indexes and leases. */
  readonly data: number;
  /** Scheduled commands, and the clients' records without their replies. */
  readonly other: number;
}

/** The limits on ample disks. A retention that nobody has chosen is at most the quota. */
export function configuredLimits(parameters: Partial<Parameters>): Limits {
  const { retention = {}, quotaBytes = Number.POSITIVE_INFINITY } = parameters;
  const { eventBytesKept: events = DEFAULT_RETENTION.eventBytesKept } = parameters;
  const inQuota = (bytes: number): number => Math.min(bytes, Math.max(quotaBytes, RETENTION_LIMITS.bytesMin));
  return {
    // `destiny init` writes the default into the genesis.
    events: retention.events ?? (events === DEFAULT_RETENTION.eventBytesKept ? inQuota(events) : events),
    history: parameters.historyBytesKept ?? RETENTION_LIMITS.historyBytesKept,
    compacted: retention.compacted ?? inQuota(RETENTION_LIMITS.compactedBytesKept),
    replies: retention.replies ?? inQuota(KEPT_BYTES_MAX),
    idempotency: retention.idempotency ?? 2 * KEY_LIMITS.shareBytesMax,
  };
}

/** The part of some room on a disk that retentions may fill. */
export function retainable(roomBytes: number): number {
  return Math.max(0, Math.floor(roomBytes / 2), roomBytes - RETENTION_LIMITS.marginBytesMax);
}

/**
 * Lowers the limits to disks of this capacity. Idempotency records come first, because they cannot be
 * dropped, except the `spareKeyBytes` among them. Replies get a quarter of the rest. Events and revisions get equal parts of what remains, and each
 * may use what the other does not.
 */
export function fittedLimits(limits: Limits, usage: Usage, capacity: number, spareKeyBytes = 0): Limits {
  const atLeastMin = (bytes: number): number => Math.max(RETENTION_LIMITS.bytesMin, Math.floor(bytes));
  const room = capacity - usage.data - usage.other;
  const budget = droppableRoom(usage, capacity, spareKeyBytes) - spareKeyBytes;
  const replies = Math.min(limits.replies, atLeastMin(budget / 4));
  const rest = budget - replies;
  const each = atLeastMin(rest - Math.min(rest / 2, usage.events, usage.history + usage.compacted));
  const compacted = Math.min(limits.compacted, atLeastMin(each / 4));
  return {
    events: Math.min(limits.events, atLeastMin(each / STORED_PER_EVENT_BYTE)),
    history: Math.min(limits.history, atLeastMin(each - compacted)),
    compacted,
    replies,
    idempotency: Math.min(limits.idempotency, Math.max(KEY_LIMITS.bytesOnFullDisksMax, retainable(room))),
  };
}

/** Spare idempotency records get a quarter of the room for what can be dropped. */
export function fittedSpareKeyBytes(usage: Usage, capacity: number, spareKeyBytes: number): number {
  return Math.floor(droppableRoom(usage, capacity, spareKeyBytes) / 4);
}

function droppableRoom({ data, other, idempotency }: Usage, capacity: number, spareKeyBytes: number): number {
  return retainable(capacity - data - other - (idempotency - spareKeyBytes));
}

/** The size of batches after which a checkpoint is due on disks that have reported this capacity. */
export function checkpointBytesOn(capacity: number): number {
  const { bytesMin, checkpointsPerCapacity, checkpointBytesMax } = RETENTION_LIMITS;
  const bytes = Math.max(bytesMin, capacity / checkpointsPerCapacity);
  return Math.min(bytes, checkpointBytesMax);
}
