import { invariant } from "@destiny/core/kernel/invariant";
import type { RecordKeeper } from "@destiny/crypto/trusted/subsystem";
import type { DataFile } from "./data-file.ts";
import { METADATA_KEYS } from "./layout.ts";
import type { Operation, SealedDatabase } from "./sealed-database.ts";
import { StoreFailure } from "./store-errors.ts";
import { type Account, accountAfter, type StoredAccount, type Unit } from "./unit.ts";
import { WriteAhead } from "./write-ahead.ts";

/** Bytes after which a group takes no further unit. Larger ones only add latency. */
export const GROUP_BYTES_MAX: number = 16 * 1024 * 1024;
/** How long what nobody waits for may wait for company. */
const LEISURE_MILLIS = 20;
/** The same where others wait for a keeper, and the file only takes its load off. */
const KEPT_LEISURE_MILLIS = 200;
/** Bytes that nobody waits for and that go out all the same. */
const LEISURE_BYTES_MAX = 1024 * 1024;
/** A disk that has not answered when we looked so often has failed. Time in which we were stopped does not count. */
const PATIENCE_CHECKS = 12;
const PATIENCE_CHECK_MILLIS = 5_000;

interface Waiter {
  readonly position: number;
  readonly resolve: () => void;
  readonly reject: (reason: Error) => void;
}

/** Who hears of groups. */
interface GroupCommitListener {
  failed(failure: StoreFailure): void;
  synced(units: number, seconds: number): void;
}

/** A second place where units may become durable first. */
export interface KeptRun {
  readonly keeper: RecordKeeper;
  /** Names this run's units among those that are kept. */
  readonly run: number;
}

/**
 * Makes units durable in order. Those that somebody waits for are given to a keeper, if there is one. The file takes all, one
 * transaction and sync at a time; whatever comes meanwhile forms the next group. Positions count units from 1: all units
 * up to the durable position are on the disk, and all up to the stored one in the file.
 */
export class GroupCommit {
  readonly #database: SealedDatabase;
  readonly #file: DataFile;
  readonly #told: GroupCommitListener;
  readonly #watchdog: NodeJS.Timeout;
  readonly #ahead: WriteAhead | null;
  readonly #listeners: ((position: number) => void)[] = [];
  #queue: Unit[] = [];
  #waiters: Waiter[] = [];
  #account: Account;
  #position = 0;
  #stored = 0;
  #groups = 0;
  #pendingBytes = 0;
  /** Somebody waits until the file has this position. */
  #wanted = 0;
  #leisure: NodeJS.Timeout | null = null;
  #scheduled = false;
  #startedMillis: number | null = null;
  /** How often we looked since then. */
  #checks = 0;
  #failure: StoreFailure | null = null;
  /** Called at the end of each group. */
  #ended: () => void = () => {};

  constructor(
    { database, file, account }: { database: SealedDatabase; file: DataFile; account: Account },
    told: GroupCommitListener,
    kept: KeptRun | null,
  ) {
    this.#database = database;
    this.#file = file;
    this.#account = account;
    this.#told = told;
    this.#ahead = kept === null ? null : new WriteAhead(kept.keeper, kept.run, () => this.#onKept());
    this.#watchdog = setInterval(() => this.#watch(), PATIENCE_CHECK_MILLIS).unref();
  }

  /** Nothing can become durable any more. */
  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  get position(): number {
    return this.#position;
  }

  get durablePosition(): number {
    return Math.max(this.#stored, this.#ahead?.durablePosition ?? 0);
  }

  /** Everything up to here is durable before anything that the keeper is asked to do from now on. */
  get entrustedPosition(): number {
    return Math.max(this.#stored, this.#ahead?.entrustedPosition ?? 0);
  }

  /** Everything up to here can be read. */
  get storedPosition(): number {
    return this.#stored;
  }

  /** Groups made durable so far. */
  get groups(): number {
    return this.#groups;
  }

  /** Bytes added and not in the file yet. Bounded by the caller: nothing here slows it down. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /**
   * A unit that is wanted goes out at once, any other with the next one that is, or after a moment: a sync that nobody
   * waits for would keep the one that somebody does wait for from starting.
   * @throws StoreFailure once the disk has failed: nothing can become durable any more
   */
  add(unit: Unit, wanted: boolean): void {
    if (this.#failure !== null) throw this.#failure;
    this.#queue.push(unit);
    this.#position += 1;
    this.#pendingBytes += unit.bytes;
    this.#ahead?.add(this.#position, unit);
    if (wanted) this.#want();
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
    if (position > this.entrustedPosition) this.#want();
    this.#schedule();
    return new Promise((resolve, reject) => this.#waiters.push({ position, resolve, reject }));
  }

  /** Calls back with the durable position after every group, in order. */
  onDurable(listener: (position: number) => void): void {
    this.#listeners.push(listener);
  }

  /** Waits until the file has all that was added, or fails. */
  async close(): Promise<void> {
    while (this.#stored < this.#position && this.#failure === null) {
      this.#wanted = this.#position;
      const ended = new Promise<void>((resolve) => {
        this.#ended = resolve;
      });
      this.#schedule();
      await ended;
    }
    clearInterval(this.#watchdog);
    if (this.#leisure !== null) clearTimeout(this.#leisure);
  }

  /** Somebody waits for the newest unit. */
  #want(): void {
    if (this.#ahead?.send() !== true) this.#wanted = this.#position;
  }

  /** All that one turn of the caller adds joins one group. */
  #schedule(): void {
    if (this.#scheduled || this.#startedMillis !== null || this.#queue.length === 0) return;
    if (this.#wanted <= this.#stored && this.#pendingBytes < LEISURE_BYTES_MAX) return this.#linger();
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      this.#start();
    });
  }

  #linger(): void {
    const millis = this.#ahead === null ? LEISURE_MILLIS : KEPT_LEISURE_MILLIS;
    this.#leisure ??= setTimeout(() => {
      this.#leisure = null;
      this.#wanted = this.#position;
      this.#schedule();
    }, millis);
  }

  #start(): void {
    if (this.#queue.length === 0 || this.#failure !== null) return;
    const group = this.#takeGroup();
    const account: StoredAccount = {
      ...accountAfter(this.#account, group),
      ...(this.#ahead !== null && { run: this.#ahead.run, position: this.#stored + group.length }),
    };
    const operations: Operation[] = [];
    for (const unit of group) for (const operation of unit.operations) operations.push(operation);
    const bytes = group.reduce((sum, unit) => sum + unit.bytes, 0);
    operations.push({ key: METADATA_KEYS.account, value: Buffer.from(JSON.stringify(account)) });
    this.#startedMillis = performance.now();
    this.#checks = 0;
    this.#commit(operations, bytes).then(
      () => this.#finish(group.length, bytes, account),
      (reason: unknown) => this.fail(reason),
    );
  }

  /** A transaction beside the groups, for what none of them has to wait for. */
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

  #finish(units: number, bytes: number, account: Account): void {
    if (this.#failure !== null) return;
    if (this.#startedMillis !== null)
      this.#told.synced(units, (performance.now() - this.#startedMillis) / 1_000);
    this.#startedMillis = null;
    this.#account = account;
    this.#stored += units;
    this.#groups += 1;
    this.#pendingBytes -= bytes;
    this.#ahead?.stored(this.#stored);
    this.#schedule();
    this.#advance();
    this.#ended();
  }

  /** The keeper has made more durable, or will no more: then the file has to. */
  #onKept(): void {
    if (this.#failure !== null) return;
    if (this.#ahead?.isOver === true) {
      this.#wanted = this.#position;
      this.#schedule();
    } else this.#advance();
  }

  #advance(): void {
    const durable = this.durablePosition;
    const ready = this.#waiters.filter((waiter) => waiter.position <= durable);
    if (ready.length > 0) this.#waiters = this.#waiters.filter((waiter) => waiter.position > durable);
    for (const waiter of ready) waiter.resolve();
    for (const listener of this.#listeners) listener(durable);
  }

  /** The disk has failed: nothing becomes durable any more. */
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
    this.#ended();
    this.#told.failed(failure);
  }

  #watch(): void {
    if (this.#startedMillis === null) return;
    this.#checks += 1;
    const seconds = (PATIENCE_CHECKS * PATIENCE_CHECK_MILLIS) / 1_000;
    if (this.#checks > PATIENCE_CHECKS) this.fail(new Error(`no answer to a commit for ${seconds} s`));
  }
}
