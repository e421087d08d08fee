import { invariant } from "@destiny/core/kernel/invariant";
import type { RecordKeeper } from "@destiny/signer/connection/subsystem";
import type { DataFile } from "../file/data-file.ts";
import { METADATA_KEYS } from "../file/layout.ts";
import type { Operation, SealedDatabase } from "../file/sealed-database.ts";
import { StoreFailure } from "../file/store-errors.ts";
import { type Account, accountAfter, type StoredAccount, type Unit } from "./unit.ts";
import { WriteAhead } from "./write-ahead.ts";

/** Maximum size of a group, unless a single unit is larger. Larger groups only add latency. */
export const GROUP_BYTES_MAX: number = 16 * 1024 * 1024;
/** Maximum delay before writes that are not urgent are flushed. */
const LAZY_FLUSH_MILLIS = 20;
/** The same delay when a keeper makes urgent writes durable, so that flushing only relieves the keeper. */
const LAZY_FLUSH_WITH_KEEPER_MILLIS = 200;
/** Pending bytes at which a flush starts although no write is urgent. */
const LAZY_BYTES_MAX = 1024 * 1024;
/**
 * The disk counts as failed when a commit is still pending after this many watchdog checks. Counting checks
 * instead of time excludes periods in which the process was suspended.
 */
const WATCHDOG_CHECKS_MAX = 12;
const WATCHDOG_MILLIS = 5_000;

interface Waiter {
  readonly position: number;
  readonly resolve: () => void;
  readonly reject: (reason: Error) => void;
}

/** Is notified of each synced group and of a disk failure. */
interface GroupCommitListener {
  failed(failure: StoreFailure): void;
  synced(units: number, seconds: number): void;
}

/** A keeper (the signer's journal), in which units can become durable before they reach the store's file. */
export interface KeptRun {
  readonly keeper: RecordKeeper;
  /** Identifies this opening of the store among the keeper's records. */
  readonly run: number;
}

/**
 * Makes units (atomic sets of changes) durable in order. All units are written to the LMDB file, one
 * transaction and sync at a time; units added meanwhile form the next group. If there is a keeper (the
 * signer's journal), urgent units go there first, through `WriteAhead`. Positions number the units from 1.
 * Units up to the durable position are in the file or with the keeper; units up to the stored position are in
 * the file.
 */
export class GroupCommit {
  readonly #database: SealedDatabase;
  readonly #file: DataFile;
  readonly #listener: GroupCommitListener;
  readonly #watchdog: NodeJS.Timeout;
  readonly #writeAhead: WriteAhead | null;
  #durableListeners: ((position: number) => void)[] = [];
  #queue: Unit[] = [];
  #waiters: Waiter[] = [];
  #account: Account;
  #position = 0;
  #storedPosition = 0;
  #groupCount = 0;
  #pendingBytes = 0;
  /** Units up to this position must be written to the file without delay. */
  #urgentPosition = 0;
  #lazyFlushTimer: NodeJS.Timeout | null = null;
  #scheduled = false;
  #startedMillis: number | null = null;
  /** Number of watchdog checks since the pending commit started. */
  #checks = 0;
  #failure: StoreFailure | null = null;
  /** Callbacks that are called once, when the current group has been written or the disk fails. */
  readonly #onGroupEnd: (() => void)[] = [];

  constructor(
    { database, file, account }: { database: SealedDatabase; file: DataFile; account: Account },
    observer: GroupCommitListener,
    kept: KeptRun | null,
  ) {
    this.#database = database;
    this.#file = file;
    this.#account = account;
    this.#listener = observer;
    this.#writeAhead = kept === null ? null : new WriteAhead(kept.keeper, kept.run, () => this.#onKept());
    this.#watchdog = setInterval(() => this.#checkCommitTime(), WATCHDOG_MILLIS).unref();
  }

  /** Whether the disk has failed, so that no further unit can become durable. */
  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  get position(): number {
    return this.#position;
  }

  get durablePosition(): number {
    return Math.max(this.#storedPosition, this.#writeAhead?.durablePosition ?? 0);
  }

  /** Units up to this position become durable before the keeper performs any request made from now on. */
  get entrustedPosition(): number {
    return Math.max(this.#storedPosition, this.#writeAhead?.entrustedPosition ?? 0);
  }

  /** Units up to this position are in the file and can be read. */
  get storedPosition(): number {
    return this.#storedPosition;
  }

  /** Groups made durable so far. */
  get groups(): number {
    return this.#groupCount;
  }

  /** Bytes added but not yet in the file. There is no backpressure: the caller must bound this number. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /**
   * Queues a unit. An urgent (`wanted`) unit is flushed at once. Other units are flushed with the next urgent
   * unit or after a delay, because an unneeded sync would delay the start of an urgent one.
   * @throws StoreFailure once the disk has failed: nothing can become durable any more
   */
  add(unit: Unit, wanted: boolean): void {
    if (this.#failure !== null) throw this.#failure;
    this.#queue.push(unit);
    this.#position += 1;
    this.#pendingBytes += unit.bytes;
    this.#writeAhead?.add(this.#position, unit);
    if (wanted) this.#makeUrgent();
    this.#schedule();
  }

  /**
   * Resolves when all units up to the position are durable; rejects with {@link StoreFailure} if they never
   * will be.
   */
  whenDurable(position: number): Promise<void> {
    invariant(position <= this.#position, "only what was added can become durable");
    if (position <= this.durablePosition) return Promise.resolve();
    if (this.#failure !== null) return Promise.reject(this.#failure);
    if (position > this.entrustedPosition) this.#makeUrgent();
    this.#schedule();
    return new Promise((resolve, reject) => this.#waiters.push({ position, resolve, reject }));
  }

  /** Calls back with the durable position after every group, in order. */
  onDurable(listener: (position: number) => void): () => void {
    this.#durableListeners = [...this.#durableListeners, listener];
    return () => {
      this.#durableListeners = this.#durableListeners.filter((each) => each !== listener);
    };
  }

  /**
   * Resolves when the units added so far are in the file; rejects with {@link StoreFailure} if they never
   * will be.
   */
  async flush(): Promise<void> {
    const position = this.#position;
    while (this.#storedPosition < position && this.#failure === null) await this.#nextGroup();
    if (this.#failure !== null) throw this.#failure;
  }

  /** Writes the added units to the file without delay, and resolves when the next group has ended. */
  #nextGroup(): Promise<void> {
    this.#urgentPosition = this.#position;
    this.#schedule();
    return new Promise((resolve) => this.#onGroupEnd.push(resolve));
  }

  /** Waits until all added units are in the file, or the disk has failed. */
  async close(): Promise<void> {
    while (this.#storedPosition < this.#position && this.#failure === null) await this.#nextGroup();
    clearInterval(this.#watchdog);
    if (this.#lazyFlushTimer !== null) clearTimeout(this.#lazyFlushTimer);
  }

  /** Makes all added units urgent: sends them to the keeper, or else marks them for an immediate commit. */
  #makeUrgent(): void {
    if (this.#writeAhead?.send() !== true) this.#urgentPosition = this.#position;
  }

  /** Schedules the next commit. It starts in a microtask, so units added synchronously join one group. */
  #schedule(): void {
    if (this.#scheduled || this.#startedMillis !== null || this.#queue.length === 0) return;
    if (this.#urgentPosition <= this.#storedPosition && this.#pendingBytes < LAZY_BYTES_MAX)
      return this.#scheduleLazyFlush();
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      this.#startCommit();
    });
  }

  #scheduleLazyFlush(): void {
    const millis = this.#writeAhead === null ? LAZY_FLUSH_MILLIS : LAZY_FLUSH_WITH_KEEPER_MILLIS;
    this.#lazyFlushTimer ??= setTimeout(() => {
      this.#lazyFlushTimer = null;
      this.#urgentPosition = this.#position;
      this.#schedule();
    }, millis);
  }

  #startCommit(): void {
    if (this.#queue.length === 0 || this.#failure !== null) return;
    const group = this.#takeGroup();
    const account: StoredAccount = {
      ...accountAfter(this.#account, group),
      ...(this.#writeAhead !== null && {
        run: this.#writeAhead.run,
        position: this.#storedPosition + group.length,
      }),
    };
    const operations: Operation[] = [];
    for (const unit of group) for (const operation of unit.operations) operations.push(operation);
    const bytes = group.reduce((sum, unit) => sum + unit.bytes, 0);
    operations.push({ key: METADATA_KEYS.account, value: Buffer.from(JSON.stringify(account)) });
    this.#startedMillis = performance.now();
    this.#checks = 0;
    this.#commit(operations, bytes).then(
      () => this.#finishCommit(group.length, bytes, account),
      (reason: unknown) => this.fail(reason),
    );
  }

  /** Commits a transaction outside the ordered groups, for writes that the groups need not wait for. */
  commit(operations: readonly Operation[]): Promise<void> {
    return this.#commit(
      operations,
      operations.reduce((sum, { value }) => sum + (value?.byteLength ?? 0), 0),
    );
  }

  #commit(operations: readonly Operation[], bytes: number): Promise<void> {
    return this.#file.reserve(operations.length, bytes, () => {
      if (this.#file.bytes > this.#database.mapBytes) {
        throw new Error(
          `its file has outgrown the address space of this process (${this.#database.mapBytes} bytes)`,
        );
      }
      return this.#database.commit(operations);
    });
  }

  #takeGroup(): Unit[] {
    let bytes = 0;
    let count = 0;
    for (const unit of this.#queue) {
      if (count > 0 && bytes + unit.bytes > GROUP_BYTES_MAX) break;
      bytes += unit.bytes;
      count += 1;
    }
    const group = this.#queue.slice(0, count);
    this.#queue = this.#queue.slice(count);
    return group;
  }

  #finishCommit(units: number, bytes: number, account: Account): void {
    if (this.#failure !== null) return;
    if (this.#startedMillis !== null)
      this.#listener.synced(units, (performance.now() - this.#startedMillis) / 1_000);
    this.#startedMillis = null;
    this.#account = account;
    this.#storedPosition += units;
    this.#groupCount += 1;
    this.#pendingBytes -= bytes;
    this.#writeAhead?.stored(this.#storedPosition);
    this.#schedule();
    this.#announceDurable();
    for (const ended of this.#onGroupEnd.splice(0)) ended();
  }

  /**
   * Called when the keeper has made more units durable, or has failed; then the file must take over at once.
   */
  #onKept(): void {
    if (this.#failure !== null) return;
    if (this.#writeAhead?.isOver === true) {
      this.#urgentPosition = this.#position;
      this.#schedule();
    } else this.#announceDurable();
  }

  #announceDurable(): void {
    const durable = this.durablePosition;
    const ready = this.#waiters.filter((waiter) => waiter.position <= durable);
    if (ready.length > 0) this.#waiters = this.#waiters.filter((waiter) => waiter.position > durable);
    for (const waiter of ready) waiter.resolve();
    for (const listener of this.#durableListeners) listener(durable);
  }

  /** Records a disk failure and rejects all waiters. No further unit becomes durable. */
  fail(reason: unknown): void {
    if (this.#failure !== null) return;
    const what = reason instanceof Error ? reason.message : String(reason);
    const failure = new StoreFailure(
      `The store's disk failed after position ${this.durablePosition}: ${what}. The replica must stop. ` +
        "Free or replace the disk, then start it again.",
      { cause: reason },
    );
    this.#failure = failure;
    clearInterval(this.#watchdog);
    for (const waiter of this.#waiters) waiter.reject(failure);
    this.#waiters = [];
    for (const ended of this.#onGroupEnd.splice(0)) ended();
    this.#listener.failed(failure);
  }

  #checkCommitTime(): void {
    if (this.#startedMillis === null) return;
    this.#checks += 1;
    const seconds = (WATCHDOG_CHECKS_MAX * WATCHDOG_MILLIS) / 1_000;
    if (this.#checks > WATCHDOG_CHECKS_MAX) this.fail(new Error(`no answer to a commit for ${seconds} s`));
  }
}
