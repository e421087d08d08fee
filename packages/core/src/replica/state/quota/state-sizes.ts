import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { plainLimitFor } from "../../../service/interface/plain-limit.ts";
import type { Service } from "../../../service/interface/service.ts";
import type { KeptRevisions, ServiceTraits } from "../../../service/interface/service-traits.ts";
import type { Move } from "../../../state-tree/move.ts";
import type { Entries, StateTree } from "../../../state-tree/state-tree.ts";
import type { Hash } from "../../../wire/value.ts";
import type { AttachmentTable } from "../attachments/attachment-table.ts";
import type { ClientPolicy } from "../clients/client-policy.ts";
import type { StorageShares } from "../retention/storage-shares.ts";
import { Part } from "../tree/tree-parts.ts";
import { AMPLE, DiskReports } from "./disk-reports.ts";
import type { Room } from "./reserve.ts";
import { type AccountedParts, StorageAccount } from "./storage-account.ts";

const UNLIMITED = Number.POSITIVE_INFINITY;

/** The parts and parameters that the quota reads. */
export interface StateQuotaOptions extends AccountedParts {
  readonly faults: FaultModel;
  readonly hash: Hash;
  readonly hostKeys: readonly Digest[];
  readonly service: Service;
  readonly traits: ServiceTraits;
  readonly shares: StorageShares;
  readonly attachments: AttachmentTable;
  readonly clientPolicy: ClientPolicy;
}

/** Entries that report each write. */
export interface WatchedEntries extends Entries {
  onWrite: ((key: Uint8Array, value: Uint8Array | undefined) => void) | null;
}

/** Measures the state, and the room that the quota and the disks leave for it. `StateQuota` sets the fields. */
export class StateSizes {
  readonly disks: DiskReports;
  readonly account: StorageAccount;
  /** Whether the service keeps its state in pages of its own, and not in the tree. */
  readonly isPaged: boolean;
  readonly quotaBytes: number;
  /** These two are undefined before `StateQuota.attach`. */
  tree!: StateTree;
  serviceEntries!: WatchedEntries;
  /**
   * The size of a state of pages, as measured once and then changed by each command; null while nothing
   * limits the state.
   */
  pagedBytes: number | null = null;
  /** The limit of a state that is serialized as a whole; null until a command has changed such a state. */
  plainLimitBytes: number | null = null;
  readonly #options: StateQuotaOptions;

  constructor(options: StateQuotaOptions) {
    const { parameters, service } = options;
    this.#options = options;
    this.disks = new DiskReports(options.hostKeys, options.faults.oneCorrect);
    this.isPaged = service.state.moveInto === undefined;
    this.quotaBytes = parameters.quotaBytes ?? UNLIMITED;
    this.account = new StorageAccount(options, this, this.disks);
  }

  /** The size of the service's state with its revision log, the idempotency keys, and the events. */
  get storedBytes(): number {
    const { events } = this.#options;
    return (
      this.serviceBytes +
      this.tree.bytesOf(Part.Idempotency) +
      (events.count > events.deleted ? events.bytesOf(events.deleted, events.count) : 0)
    );
  }

  /** The size of the changes that this replica has only in memory. It is not replicated. */
  get unsavedBytes(): number {
    return this.tree.changedBytes;
  }

  /** Undefined also for a state that has no tree yet. */
  get move(): Move | undefined {
    return this.tree?.move;
  }

  get serviceBytes(): number {
    return (
      this.pagedBytes ?? this.tree.bytesOf(this.isPaged ? Part.Pages : Part.Map) + this.tree.ordered.bytes
    );
  }

  get diskRoom(): number {
    const { capacity } = this.disks;
    return capacity === AMPLE ? UNLIMITED : capacity - this.account.fixedBytes;
  }

  get attachedBytes(): number {
    return this.#options.attachments.totals.chargedBytes;
  }

  /** A service without events has no revision log, which spares it the lookup. */
  history(): KeptRevisions | null {
    const { events, traits } = this.#options;
    if (events.count === 0) return null;
    return traits.revisionsIn?.(this.serviceEntries) ?? null;
  }

  /** The revision log counts a few bytes more for each of its entries than the tree of feature level 10 does. */
  dataBytes(history: KeptRevisions | null): number {
    return Math.max(0, this.serviceBytes - (history?.storedBytes ?? 0));
  }

  /** The service's records of feature level 9 that can move now. A service without events has none. */
  oldRecords(): { step(): void } | null {
    const { events, traits } = this.#options;
    return events.count === 0 ? null : (traits.oldRecordsIn?.(this.serviceEntries) ?? null);
  }

  countedBytes(withRevisions: boolean): number {
    const history = this.history();
    if (!history) return this.serviceBytes + this.attachedBytes;
    return this.dataBytes(history) + (withRevisions ? history.countedBytes : 0);
  }

  /** The quota, and the disks if they are reported. A cluster without a quota has no reserve on its disks either. */
  get rooms(): Room[] {
    const { quotaBytes: bytes, disks } = this;
    if (bytes === UNLIMITED) return [];
    const quota: Room = { kind: "quota", bytes, freeBytes: bytes - this.countedBytes(false) };
    if (disks.capacity === AMPLE) return [quota];
    return [quota, { kind: "disks", bytes: disks.capacity + this.attachedBytes, freeBytes: this.diskRoom }];
  }

  /** The room of a state that is serialized as a whole. */
  get plainRoom(): Room {
    const bytes = this.plainLimitBytes ?? plainLimitFor(this.serviceBytes);
    return { kind: "plain", bytes, freeBytes: bytes - this.serviceBytes };
  }

  measurePages(): number {
    const { state } = this.#options.service;
    let bytes = 0;
    for (let index = 0; index < state.pageCount; index += 1) bytes += state.page(index).length;
    return bytes;
  }
}
