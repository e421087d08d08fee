import type { ChecksummedDatabase, Operation } from "./checksummed-database.ts";
import type { DataFile } from "./data-file.ts";
import type { DiskHealth } from "./disk-health.ts";
import { METADATA_KEYS } from "./layout.ts";
import { accountAfter, type StoredAccount, type Unit } from "./unit.ts";

/** Maximum size of a transaction, unless a single unit is larger. */
const GROUP_BYTES_MAX: number = 16 * 1024 * 1024;

export interface GroupCommitOptions {
  readonly database: ChecksummedDatabase;
  readonly file: DataFile;
  readonly account: StoredAccount;
  readonly health: DiskHealth;
  /**
   * The durable position of the log. Each transaction records it, so that a log that has lost its end is
   * noticed.
   */
  readonly logPosition: () => number;
  /** Called after each transaction. */
  readonly stored: () => void;
}

/**
 * Writes units (atomic sets of changes) to the LMDB file in order, one transaction and sync at a time. Units
 * that are added meanwhile form the next transaction. Positions number the units from 1.
 */
export class GroupCommit {
  readonly #options: GroupCommitOptions;
  readonly #queue: { readonly unit: Unit; readonly after: number }[] = [];
  #account: StoredAccount;
  #position = 0;
  #storedPosition = 0;
  #pendingBytes = 0;
  #isBusy = false;

  constructor(options: GroupCommitOptions) {
    this.#options = options;
    this.#account = options.account;
  }

  get position(): number {
    return this.#position;
  }

  /** Units up to this position are durable and can be read. */
  get storedPosition(): number {
    return this.#storedPosition;
  }

  /** The position of the log that the newest transaction records. */
  get recordedLogPosition(): number {
    return this.#account.position ?? 0;
  }

  /** Bytes added but not yet in the file. There is no backpressure: the caller must bound this number. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Queues a unit, which is written once the log is durable up to the position `after`. */
  add(unit: Unit, after = 0): void {
    this.#queue.push({ unit, after });
    this.#position += 1;
    this.#pendingBytes += unit.bytes;
    this.proceed();
  }

  /**
   * Schedules the next transaction, if a unit may be written. It starts in a microtask, so units of one event
   * join it.
   */
  proceed(): void {
    if (this.#isBusy || this.#queue.length === 0 || !this.#mayWrite(0)) return;
    this.#isBusy = true;
    queueMicrotask(() => this.#startCommit());
  }

  /** Commits a transaction outside the order of the units, for writes that the units need not wait for. */
  async commit(operations: readonly Operation[]): Promise<void> {
    const { file, database } = this.#options;
    const bytes = operations.reduce((sum, { value }) => sum + (value?.byteLength ?? 0), 0);
    await file.reserve(operations.length, bytes, () => {
      if (file.bytes > database.mapBytes)
        throw new Error(
          `its file has outgrown the address space of this process (${database.mapBytes} bytes)`,
        );
      return database.commit(operations);
    });
  }

  #mayWrite(index: number): boolean {
    return (this.#queue[index]?.after ?? Number.POSITIVE_INFINITY) <= this.#options.logPosition();
  }

  #startCommit(): void {
    const { health, logPosition, stored } = this.#options;
    if (health.failure !== null) return;
    let bytes = 0;
    let count = 0;
    for (const { unit } of this.#queue) {
      if (!this.#mayWrite(count) || (count > 0 && bytes + unit.bytes > GROUP_BYTES_MAX)) break;
      bytes += unit.bytes;
      count += 1;
    }
    const units = this.#queue.splice(0, count).map(({ unit }) => unit);
    this.#account = { ...this.#account, ...accountAfter(this.#account, units), position: logPosition() };
    const operations = units.flatMap((unit) => unit.operations);
    operations.push({ key: METADATA_KEYS.account, value: Buffer.from(JSON.stringify(this.#account)) });
    health.watch(this.commit(operations), () => {
      this.#isBusy = false;
      this.#storedPosition += count;
      this.#pendingBytes -= bytes;
      this.proceed();
      stored();
    });
  }
}
