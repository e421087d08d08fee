import { realpathSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Watermark } from "@destiny/core/effects/effects";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import type { LogKey, StoredRecord } from "@destiny/core/log/log-format";
import type { LogReader } from "@destiny/core/log/log-reader";
import type { WriteAheadLog } from "@destiny/core/log/write-ahead-log";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { AuditLog } from "./audit/audit-log.ts";
import { DataFile } from "./file/data-file.ts";
import { releaseAfterUse, releaseFilePages } from "./file/file-pages.ts";
import { GroupCommit } from "./file/group-commit.ts";
import { dataPath } from "./file/layout.ts";
import { type Unit, unitOf } from "./file/unit.ts";
import type { DurableLog } from "./log/durable-log.ts";
import { openParts, type StoreParts } from "./open-parts.ts";
import * as opening from "./opening.ts";
import { type Checkpoint, Checkpoints, type NewCheckpoint } from "./state/checkpoint.ts";
import { NodeTable, WAITING_BYTES_MAX } from "./state/node-table.ts";
import type { StoreLimits, StoreOptions, StoreStatistics } from "./store-types.ts";

export type { StoreOptions };

/**
 * Maximum number of queued checkpoints and retirements. Beyond it, all are written at once, and commands wait
 * for that write, which can be large. One busy client causes about two checkpoints a second.
 */
const QUEUED_WRITES_MAX = 32;

/**
 * The durable log and checkpoints of one replica. Records go into the append-only log. Checkpoints become
 * units, which `GroupCommit` writes to the LMDB file; tree nodes go through `NodeTable`. Reads see only what
 * is durable.
 */
export class Store {
  /** Numbers the logs of this replica. A store that replaces a lost one has the next run. */
  readonly run: number;
  readonly #options: StoreOptions;
  readonly #parts: StoreParts;
  readonly #durable: DurableLog;
  readonly #log: WriteAheadLog;
  readonly #file: DataFile;
  #epoch: number;
  readonly #groupCommit: GroupCommit;
  readonly #stopReleasing: () => void;
  readonly #checkpoints: Checkpoints;
  readonly #nodes: NodeTable;
  /** Whether queued checkpoints must be written without waiting for their nodes. */
  #isUrgent = false;
  /**
   * Queued checkpoints and retirements, in order, each with the log's position at its time. The first may be
   * partly written.
   */
  readonly #writeQueue: { readonly units: Iterator<Unit | null, Unit | null>; readonly after: number }[] = [];
  /** What is done to the log once the LMDB file has the units up to a position. */
  readonly #afterStoring: { readonly position: number; readonly act: () => void }[] = [];
  /** Position of the checkpoint piece that was added last. */
  #pieceAt = 0;
  #auditLog: AuditLog | null = null;
  #closed = false;

  private constructor(options: StoreOptions, parts: StoreParts) {
    const { database, nodeFile, durable, account, health } = parts;
    this.#options = options;
    this.#parts = parts;
    this.#durable = durable;
    this.#log = durable.log;
    this.run = account.run ?? 0;
    this.#epoch = opening.epochIn(database);
    this.#file = new DataFile(dataPath(options.dir));
    this.#groupCommit = new GroupCommit({
      database,
      file: this.#file,
      account,
      health,
      logPosition: () => this.#log.durablePosition,
      stored: () => this.#onStored(),
    });
    this.#nodes = new NodeTable({
      database,
      file: nodeFile,
      health,
      threads: options.threads,
      cacheBytesMax: options.cacheBytesMax,
      commit: (operations) => health.timed(this.#groupCommit.commit(operations)),
      stored: () => this.#write(),
      failed: (reason) => health.fail(reason),
    });
    opening.checkNodes(options.dir, nodeFile);
    this.#checkpoints = new Checkpoints(database, this.#nodes);
    const leftovers = this.#checkpoints.takeLeftovers();
    if (leftovers !== null) this.#groupCommit.add(leftovers);
    durable.onDurable(() => this.#groupCommit.proceed());
    // LMDB reads through a memory mapping, whose touched pages would otherwise stay in our resident set.
    const path = realpathSync(dataPath(options.dir));
    this.#stopReleasing = releaseAfterUse(database, () => releaseFilePages(path));
  }

  /**
   * Opens the store of a replica, or makes a new one.
   * @throws ConfigurationError when the directory is another replica's, is in use, is damaged or cannot be
   * written
   */
  static open(options: StoreOptions): Promise<Store> {
    return openParts(options, (parts) => new Store(options, parts));
  }

  /** The store for the nodes of the state's tree. A written node is durable before the next checkpoint. */
  get nodes(): NodeStore {
    return this.#nodes;
  }

  /** The epoch of the log and the checkpoints. Their slots count from its beginning. */
  get epoch(): number {
    return this.#epoch;
  }

  /**
   * Moves the store to an epoch, after waiting for all queued writes. For a later epoch, one transaction
   * drops the log and all checkpoints but the newest, which becomes the checkpoint of slot 0. For the current
   * epoch nothing is dropped. In both cases {@link nodes} is then in the same state as after opening the
   * store. The caller must write nothing meanwhile. Rejects with `StoreFailure`.
   */
  async beginEpoch(epoch: number): Promise<void> {
    invariant(epoch >= this.#epoch, "a store never returns to an earlier epoch");
    await this.flush();
    const free = epoch > this.#epoch ? this.#enter(epoch) : [];
    await this.flush();
    this.#nodes.remove(free);
    this.#checkpoints.listLeftNodes();
  }

  /** Adds the unit that begins an epoch, and returns the nodes that it frees. */
  #enter(epoch: number): readonly number[] {
    const { cluster, replica } = this.#options;
    const { changes, free } = this.#checkpoints.relabel();
    const identity = opening.identityChange({ ...opening.identityOf(cluster, replica), epoch });
    this.#groupCommit.add(unitOf([identity, ...changes]));
    this.#whenStored(() => this.#log.beginEpoch(epoch));
    this.#epoch = epoch;
    return free;
  }

  /**
   * Adds a record to the log, or replaces the record under its key. The value must not change until it is
   * durable. A record at or below a retired watermark is dropped. Throws `StoreFailure` once the disk has
   * failed.
   */
  append(key: LogKey, value: Uint8Array, isUrgent = true): void {
    this.#durable.append(key, value, isUrgent);
  }

  /** The position of the newest record. */
  barrier(): number {
    return this.#log.barrier();
  }

  /** The position of the newest urgent record. */
  get urgentPosition(): number {
    return this.#log.urgentPosition;
  }

  /** The records up to this position are durable. */
  get durablePosition(): number {
    return this.#log.durablePosition;
  }

  /**
   * Resolves when the records up to the position are durable; rejects with `StoreFailure` if they never will
   * be.
   */
  whenDurable(position: number): Promise<void> {
    return this.#durable.whenDurable(position);
  }

  /**
   * Calls back with the durable position after every group, in order, until the returned function is called.
   */
  onDurable(callback: (position: number) => void): () => void {
    return this.#durable.onDurable(callback);
  }

  /** Resolves when all records, checkpoints and retirements are durable. Rejects with `StoreFailure`. */
  async flush(): Promise<void> {
    const { health } = this.#parts;
    this.#nodes.hurry();
    while (this.#writeQueue.length > 0 && health.failure === null) await sleep(1);
    await health.until(() => this.#groupCommit.storedPosition === this.#groupCommit.position);
    await this.whenDurable(this.barrier());
    if (health.failure !== null) throw health.failure;
  }

  /**
   * Copies the live records to the end of the log, and deletes the retained log beyond its limit. Nothing else may
   * be written meanwhile.
   */
  async rewriteLog(): Promise<void> {
    await this.flush();
    await this.#durable.rewrite();
  }

  /**
   * Replaces the checkpoint atomically: a crash leaves the old one, or the new one with all earlier writes.
   * Pages not given stay; pages from `pageCount` on are dropped. Checkpoints named in `kept` stay readable by
   * {@link page}. The bytes must not change until they are durable. A checkpoint waits for its nodes,
   * so later records can become durable before it, unless `first` is set.
   */
  saveCheckpoint(checkpoint: NewCheckpoint): void {
    const after = this.barrier();
    this.#durable.hurry(after);
    this.#writeQueue.push({ units: this.#saving(checkpoint, this.#auditLog?.beginSync() ?? 0), after });
    this.#write(checkpoint.first === true || this.#writeQueue.length > QUEUED_WRITES_MAX);
    if (checkpoint.first !== true) return;
    this.#log.hold();
    this.#whenStored(() => this.#log.release());
  }

  /**
   * Yields the units that save a checkpoint, once the audit log is durable up to slot `recorded`. The
   * checkpoint must wait, because a restart records only the slots after the checkpoint again.
   */
  *#saving(checkpoint: NewCheckpoint, recorded: SequenceNumber): Generator<Unit | null, Unit | null> {
    while (this.#auditLog?.isDurable(recorded, this.#isUrgent) === false) yield null;
    return yield* this.#checkpoints.save(checkpoint, () => !this.#isUrgent);
  }

  /** The audit log; null until {@link openAuditLog} is called. */
  get auditLog(): AuditLog | null {
    return this.#auditLog;
  }

  /** Opens the audit log at the newest checkpoint. `slotsBefore` counts the slots of earlier epochs. */
  openAuditLog(bytesMax: number, slotsBefore: SequenceNumber): AuditLog {
    const restored = slotsBefore + (this.#checkpoints.newest()?.seq ?? 0);
    const failed = (reason: unknown): void => this.#parts.health.fail(reason);
    this.#auditLog ??= new AuditLog({
      dir: this.#options.dir,
      bytesMax,
      restored,
      stored: () => this.#write(),
      failed,
      health: this.#parts.health,
    });
    this.#auditLog.skip(restored);
    return this.#auditLog;
  }

  /** Applies limits, and deletes what exceeds them. An error is a failure of the disk. */
  limit({ log, audit, backlog = WAITING_BYTES_MAX, shrinks }: StoreLimits): void {
    if (this.#closed || this.#parts.health.failure !== null) return;
    this.#nodes.waitingBytesMax = Math.min(backlog, WAITING_BYTES_MAX);
    this.#auditLog?.limit(audit);
    try {
      this.#log.limitRetained(log);
      if (shrinks === true) this.#parts.nodeFile.shrink();
    } catch (error) {
      this.#parts.health.fail(error);
    }
  }

  /**
   * Keeps a checkpoint that is saved, or will be, until the returned function is called or the epoch ends.
   */
  pin(seq: SequenceNumber): () => void {
    return this.#checkpoints.pin(seq);
  }

  /**
   * Discards the checkpoints after a slot, all or none. Only for a store that was just opened and is closed
   * next.
   */
  discardCheckpointsAfter(seq: SequenceNumber): void {
    this.#groupCommit.add(this.#checkpoints.discardAfter(seq));
  }

  /**
   * The latest durable checkpoint. Its pages are read lazily, and must be read before the next one is saved.
   * @throws DamagedRecordError when the checkpoint, or later one of its pages, cannot be read
   */
  loadCheckpoint(): Checkpoint | undefined {
    return this.#checkpoints.newest();
  }

  /**
   * A copy of a page of the checkpoint of slot `seq`; undefined if that checkpoint is not kept, or not
   * durable yet.
   * @throws DamagedRecordError when the page's checksum does not match
   */
  page(seq: SequenceNumber, index: number): Uint8Array | undefined {
    return this.#checkpoints.page(seq, index);
  }

  /**
   * The live records of the wanted kinds, by default the messages, in key order.
   * @throws DamagedRecordError at a record whose checksum does not match
   */
  records(isWanted?: (kind: number) => boolean): Generator<StoredRecord> {
    return this.#log.reader.records(isWanted);
  }

  /** See {@link LogReader.range}. */
  range(...asked: Parameters<LogReader["range"]>): ReturnType<LogReader["range"]> {
    return this.#log.reader.range(...asked);
  }

  /**
   * Called when a checkpoint has become stable: turns each named instance's records up to its watermark into
   * the retained log. When the retained log takes more than `historyBytesMax`, its oldest records are deleted.
   */
  retire(watermarks: readonly Watermark[]): void {
    // A restart needs the records until the earlier checkpoints are durable.
    const next = (): IteratorResult<null, null> => {
      this.#whenStored(() => this.#log.retire(watermarks));
      return { done: true, value: null };
    };
    this.#writeQueue.push({ units: { next }, after: 0 });
    this.#write();
  }

  /**
   * Writes queued checkpoints and retirements: each piece after the previous one is stored, or all at once.
   */
  #write(atOnce = false): void {
    this.#isUrgent = atOnce;
    for (let next = this.#writeQueue[0]; next !== undefined; next = this.#writeQueue[0]) {
      if (!atOnce && this.#groupCommit.storedPosition < this.#pieceAt) return;
      const { value, done = false } = next.units.next();
      if (value !== null) this.#groupCommit.add(value, next.after);
      if (done) this.#writeQueue.shift();
      else if (value === null) return;
      else this.#pieceAt = this.#groupCommit.position;
    }
  }

  /** Acts on the log when the units added so far are in the LMDB file. */
  #whenStored(act: () => void): void {
    this.#afterStoring.push({ position: this.#groupCommit.position, act });
    this.#actOnLog();
  }

  #actOnLog(): void {
    while ((this.#afterStoring[0]?.position ?? Number.NaN) <= this.#groupCommit.storedPosition)
      this.#afterStoring.shift()?.act();
    this.#durable.schedule();
  }

  #onStored(): void {
    this.#actOnLog();
    this.#write();
    this.#parts.health.progress();
  }

  statistics(): StoreStatistics {
    const { index, reader, pendingBytes } = this.#log;
    const logBytes = index.end - (index.segments[0]?.name ?? 0);
    return {
      liveRecords: index.liveMessages,
      historyBytes: reader.retainedBytes,
      logBytes,
      pendingBytes: pendingBytes + this.#groupCommit.pendingBytes + this.#nodes.waitingBytes,
      fileBytes: logBytes + this.#file.bytes + this.#nodes.fileBytes,
      reusableBytes: this.#parts.nodeFile.reusableBytes,
      groups: this.#durable.groups,
    };
  }

  /** Makes all writes durable, then unlocks the directory. No write may follow. */
  async close(): Promise<void> {
    invariant(!this.#closed, `the store in ${this.#options.dir} is closed once`);
    const { health, database, lock } = this.#parts;
    if (health.failure === null) this.#write(true);
    this.#closed = true;
    this.#stopReleasing();
    await this.#auditLog?.close();
    await this.#nodes.close(health.failure !== null);
    await this.#settle().catch(() => undefined); // The failure has been reported.
    this.#durable.close();
    await database.close();
    health.close();
    this.#file.close();
    lock.release();
  }

  /** Waits for all writes, and then records the end of the log in the LMDB file. */
  async #settle(): Promise<void> {
    const isStored = (): boolean => this.#groupCommit.storedPosition === this.#groupCommit.position;
    await this.#parts.health.until(isStored);
    await this.whenDurable(this.barrier());
    if (this.#groupCommit.recordedLogPosition < this.barrier()) this.#groupCommit.add(unitOf([]));
    await this.#parts.health.until(isStored);
  }
}
