import type { Digest } from "../../../kernel/ids.ts";
import type { Parameters } from "../../../parameters.ts";
import type { KeptRevisions, Retention } from "../../../service/interface/service-traits.ts";
import type { ClientTable } from "../clients/client-table.ts";
import type { EventLog } from "../events/event-log.ts";
import type { KeyTable } from "../idempotency/key-table.ts";
import {
  checkpointBytesOn,
  configuredLimits,
  fittedLimits,
  fittedSpareKeyBytes,
  type Limits,
  RETENTION_LIMITS,
  type Usage,
} from "../retention/retention.ts";
import { AMPLE, type DiskReports } from "./disk-reports.ts";
import type { SequenceSizes } from "./sequence-shares.ts";

/** About the size of a client's record in the tree, without replies. */
const CLIENT_RECORD_BYTES = 128;
/** Dropped bytes stay on the disk until about this many checkpoints have been taken. */
const CHECKPOINTS_ON_DISK = 3;

/** For each kind of bytes in the replicated state, its size and the limit in force. */
export type StorageStatus = {
  readonly [Kind in keyof Usage]: { readonly bytes: number; readonly limitBytes: number | null };
};

interface ScheduledBytes {
  readonly storedBytes: number;
  bytesOfAccount(caller: Digest): number;
}

/** The parts of the replicated state beside the service's. */
export interface AccountedParts {
  readonly parameters: Parameters;
  readonly clients: ClientTable;
  readonly events: EventLog;
  readonly keys: KeyTable;
  readonly schedule: {
    readonly pending: ScheduledBytes | null;
    readonly failures: Pick<ScheduledBytes, "storedBytes">;
  };
  readonly messages?: { readonly storedBytes: number } | undefined;
}

interface ServicePart {
  /** The size of the service's state without this revision log. */
  dataBytes(history: KeptRevisions | null): number;
  history(): KeptRevisions | null;
}

/**
 * Counts each kind of bytes in the replicated state, and gives each kind its limit (docs/design.md#the-quota). Sizes
 * and limits follow from the replicated state alone, so all replicas drop the same bytes.
 */
export class StorageAccount {
  readonly #parts: AccountedParts;
  readonly #service: ServicePart;
  readonly #disks: DiskReports;
  readonly #configured: Limits;
  /** The droppable bytes at this replica's newest checkpoints. They are not replicated. */
  #droppableAtCheckpoints: readonly number[] = [];

  constructor(parts: AccountedParts, service: ServicePart, disks: DiskReports) {
    this.#parts = parts;
    this.#service = service;
    this.#disks = disks;
    this.#configured = configuredLimits(parts.parameters);
  }

  get status(): StorageStatus {
    const usage = this.#measure();
    const limits = { ...this.limits, data: this.#parts.parameters.quotaBytes ?? null, other: null };
    limits.history = this.#inQuota(limits.history, usage.data);
    const kinds = Object.keys(usage) as (keyof Usage)[];
    const rows = kinds.map((kind) => [kind, { bytes: usage[kind], limitBytes: limits[kind] }]);
    return Object.fromEntries(rows) as StorageStatus;
  }

  get totalBytes(): number {
    return Object.values(this.#measure()).reduce((sum, bytes) => sum + bytes, 0);
  }

  /** The bytes that cannot be dropped to make room for a write. */
  get fixedBytes(): number {
    const { data, other } = this.#measure();
    return data + this.#parts.keys.bytes + other;
  }

  /**
   * For reports on the disk: {@link totalBytes}, with what is dropped and not yet freed. Without that part,
   * dropping would lower the reported capacity, which would drop more, and at last refuse writes.
   */
  get occupiedBytes(): number {
    return Math.max(this.totalBytes, this.fixedBytes + Math.max(0, ...this.#droppableAtCheckpoints));
  }

  get limits(): Limits {
    const { capacity } = this.#disks;
    if (capacity === AMPLE) return this.#configured;
    return fittedLimits(this.#configured, this.#measure(), capacity, this.#parts.keys.spareBytes);
  }

  /** The room that the disks have for spare idempotency keys. */
  get spareKeyBytesMax(): number {
    const { capacity } = this.#disks;
    if (capacity === AMPLE) return Number.POSITIVE_INFINITY;
    return fittedSpareKeyBytes(this.#measure(), capacity, this.#parts.keys.spareBytes);
  }

  /** The size of batches after which small disks need a checkpoint, because only a checkpoint frees the log. */
  get checkpointBytes(): number {
    const { capacity } = this.#disks;
    return capacity === AMPLE ? AMPLE : checkpointBytesOn(capacity);
  }

  /** Whether events or replies exceed their limits. */
  get needsTrim(): boolean {
    const { events, replies } = this.limits;
    return this.#parts.events.needsTrim(events) || this.#parts.clients.hasRepliesAbove(replies);
  }

  get sequenceSizes(): SequenceSizes {
    const { events, parameters } = this.#parts;
    const log = Math.min(RETENTION_LIMITS.logBytesMax, parameters.retention?.log ?? Number.POSITIVE_INFINITY);
    return {
      events,
      storedRevisionBytes: () => this.#service.history()?.storedBytes ?? 0,
      measure: () => {
        const { data, history, compacted } = this.#measure();
        const kept = this.limits;
        const limits = { events: kept.events, history: this.#inQuota(kept.history, data), log };
        return { stored: history + compacted, counted: history, limits };
      },
    };
  }

  /** To be called when a checkpoint is taken or loaded. */
  onCheckpoint(): void {
    const sizes = [this.totalBytes - this.fixedBytes, ...this.#droppableAtCheckpoints];
    this.#droppableAtCheckpoints = sizes.slice(0, CHECKPOINTS_ON_DISK);
  }

  /** What an identity holds beside its entries. */
  heldBy(identity: Digest): { readonly replyBytes: number; readonly idempotencyBytes: number } {
    const { clients, keys } = this.#parts;
    return { replyBytes: clients.replyBytesOf(identity), idempotencyBytes: keys.bytesOf(identity) };
  }

  retentionOf(kept: KeptRevisions): Retention {
    const { history, compacted } = this.limits;
    const dataBytes = this.#service.dataBytes(kept);
    return { bytesKept: this.#inQuota(history, dataBytes), compactedBytesKept: compacted };
  }

  /** By default, the revision log takes at most half of the room that the data leave in the quota. */
  #inQuota(historyBytes: number, dataBytes: number): number {
    const { historyBytesKept, quotaBytes } = this.#parts.parameters;
    if (historyBytesKept !== undefined || quotaBytes === undefined) return historyBytes;
    return Math.min(historyBytes, Math.max(0, Math.floor((quotaBytes - dataBytes) / 2)));
  }

  #measure(): Usage {
    const { clients, events, keys, schedule, messages } = this.#parts;
    const changes = this.#service.history();
    const stored = changes?.storedBytes ?? 0;
    const history = changes?.countedBytes ?? 0;
    return {
      data: this.#service.dataBytes(changes),
      history,
      compacted: stored - history,
      events: events.storedBytes,
      replies: clients.replyBytes,
      idempotency: keys.bytes + keys.spareBytes,
      other:
        clients.size * CLIENT_RECORD_BYTES +
        (schedule.pending?.storedBytes ?? 0) +
        schedule.failures.storedBytes +
        (messages?.storedBytes ?? 0),
    };
  }
}
