import { realpathSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { COUNTER_MAX, type InstanceId, type SequenceNumber } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { AuditLog } from "./audit/audit-log.ts";
import { finishCompaction } from "./compaction-files.ts";
import { DataFile } from "./file/data-file.ts";
import { DirectoryLock } from "./file/directory-lock.ts";
import { releaseFilePages } from "./file/file-pages.ts";
import {
  dataPath,
  keyAfter,
  type LogKey,
  logKey,
  METADATA_KEYS,
  parseLogKey,
  retirementKey,
} from "./file/layout.ts";
import type { SealedDatabase } from "./file/sealed-database.ts";
import { Eviction } from "./log/eviction.ts";
import { GroupCommit, type KeptRun } from "./log/group-commit.ts";
import { KeptTail } from "./log/recall.ts";
import { Retention, type Watermark } from "./log/retention.ts";
import { type Change, type Unit, unitOf } from "./log/unit.ts";
import * as opening from "./opening.ts";
import { type Checkpoint, Checkpoints, type NewCheckpoint } from "./state/checkpoint.ts";
import type { NodeFile } from "./state/node-file.ts";
import { NodeTable } from "./state/node-table.ts";
import type { StoredRecord, StoreOptions, StoreStatistics } from "./store-types.ts";

export type { StoreOptions };

/** Interval at which mapped pages of the file are released to the operating system. */
const RELEASE_MILLIS = 250;

/**
 * Maximum number of queued checkpoints and retirements. Beyond it, all are written at once, and commands wait
 * for that write, which can be large. One busy client causes about two checkpoints a second.
 */
const QUEUED_WRITES_MAX = 32;
/** The same limit when the state is not a tree, so that each checkpoint carries its changed pages. */
const QUEUED_PAGE_WRITES_MAX = 4;

/**
 * The durable log and checkpoints of one replica. Each write becomes a `Unit`, and `GroupCommit` syncs units
 * in order off the event loop; tree nodes go through `NodeTable`. Reads see only units in the file.
 */
export class Store {
  readonly #options: StoreOptions;
  readonly #lock: DirectoryLock;
  readonly #database: SealedDatabase;
  readonly #file: DataFile;
  #epoch: number;
  #retention: Retention;
  readonly #groupCommit: GroupCommit;
  /** Position of the newest retirement. Eviction waits until the file has all units up to it. */
  #retiredAt = 0;
  #eviction: Eviction;
  #evictionPosition = 0;
  readonly #releaseTimer: NodeJS.Timeout;
  readonly #checkpoints: Checkpoints;
  readonly #nodes: NodeTable;
  /** Whether queued checkpoints must be written without waiting for their nodes. */
  #isUrgent = false;
  /** Queued checkpoints and retirements, written in order; the first may be partly written. */
  readonly #writeQueue: Iterator<Unit | null, Unit | null>[] = [];
  /** Position of the checkpoint piece that was added last. */
  #pieceAt = 0;
  #auditLog: AuditLog | null = null;
  #closed = false;

  private constructor(
    options: StoreOptions,
    lock: DirectoryLock,
    { database, nodeFile }: { readonly database: SealedDatabase; readonly nodeFile: NodeFile },
    kept: KeptRun | null,
  ) {
    this.#options = options;
    this.#lock = lock;
    this.#database = database;
    this.#retention = new Retention(options.historyBytesMax, options.keptKinds ?? []);
    const account = opening.restore(database, options.dir, this.#retention);
    this.#epoch = opening.epochIn(database);
    this.#eviction = new Eviction(database, this.#retention, this.#epoch);
    this.#file = new DataFile(dataPath(options.dir));
    const { failed, synced = () => undefined } = options;
    this.#groupCommit = new GroupCommit({ database, file: this.#file, account }, { failed, synced }, kept);
    this.#nodes = new NodeTable({
      database,
      file: nodeFile,
      commit: (operations) => this.#groupCommit.commit(operations),
      stored: () => this.#write(),
      failed: (reason) => this.#groupCommit.fail(reason),
    });
    opening.checkNodes(options.dir, nodeFile);
    this.#checkpoints = new Checkpoints(database, this.#nodes);
    const leftovers = this.#checkpoints.takeLeftovers();
    if (leftovers !== null) this.#groupCommit.add(leftovers, false);
    this.#groupCommit.onDurable(() => {
      this.#write();
      this.#evict();
    });
    // LMDB reads through a memory mapping, whose touched pages would otherwise stay in our resident set.
    const path = realpathSync(dataPath(options.dir));
    this.#releaseTimer = setInterval(() => releaseFilePages(path), RELEASE_MILLIS).unref();
    this.#evict();
  }

  /**
   * Opens the store of a replica, or makes a new one.
   * @throws ConfigurationError when the directory is another replica's, is in use, is damaged or cannot be
   * written
   */
  static async open(options: StoreOptions): Promise<Store> {
    const { dir } = options;
    opening.prepareDirectory(dir);
    const lock = DirectoryLock.take(dir);
    let database: SealedDatabase | null = null;
    let nodeFile: NodeFile | null = null;
    try {
      finishCompaction(dir);
      const expected = opening.identityOf(options.cluster, options.replica);
      const exists = opening.checkDataFile(dir);
      const tail = await KeptTail.recall(await options.keeper?.());
      if (!exists) await opening.initialise(dir, expected, tail?.progress);
      const opened = opening.openDatabase(dir);
      database = opened;
      opening.withReadAdvice(dir, () => opening.checkIdentity(opened, dir, expected));
      const kept = (await tail?.takeOver(opened, dir)) ?? null;
      const nodes = opening.openNodes(dir);
      nodeFile = nodes;
      const files = { database: opened, nodeFile: nodes };
      return opening.withReadAdvice(dir, () => new Store(options, lock, files, kept));
    } catch (error) {
      nodeFile?.close();
      await database?.close();
      lock.release();
      throw error;
    }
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
   * store. The caller must write nothing meanwhile. Rejects with {@link StoreFailure}.
   */
  async beginEpoch(epoch: number): Promise<void> {
    invariant(epoch >= this.#epoch, "a store never returns to an earlier epoch");
    this.#nodes.hurry();
    while (this.#writeQueue.length > 0) await Promise.all([this.#groupCommit.flush(), sleep(1)]);
    const free = epoch > this.#epoch ? this.#enter(epoch) : [];
    await this.#groupCommit.flush();
    this.#nodes.remove(free);
    this.#checkpoints.listLeftNodes();
  }

  /** Adds the unit that begins an epoch, and returns the nodes that it frees. The old records are deleted later, by the eviction. */
  #enter(epoch: number): readonly number[] {
    const { cluster, replica, historyBytesMax, keptKinds = [] } = this.#options;
    const { changes, free } = this.#checkpoints.relabel();
    const labels = opening.epochChanges(opening.identityOf(cluster, replica), epoch);
    this.#groupCommit.add(unitOf([...labels, ...this.#eviction.end(), ...changes]), false);
    this.#evictionPosition = this.#groupCommit.position;
    this.#epoch = epoch;
    this.#retention = new Retention(historyBytesMax, keptKinds);
    this.#eviction = new Eviction(this.#database, this.#retention, epoch);
    return free;
  }

  /**
   * Adds a record to the current group, or replaces the record under its key. The value must not change until
   * it is durable. A record at or below a retired watermark is dropped. `wanted` makes the write urgent.
   */
  append(key: LogKey, value: Uint8Array, wanted = true): void {
    const bytes = this.#encodeKey(key);
    const retired = this.#retention.isRetired(key);
    const isNew = !retired && this.#retention.add(key, value.byteLength);
    this.#groupCommit.add(unitOf(retired ? [] : [{ key: bytes, value, isNew }]), wanted);
  }

  /** The position of everything written so far. */
  barrier(): number {
    return this.#groupCommit.position;
  }

  /** Everything up to this position is durable. */
  get durablePosition(): number {
    return this.#groupCommit.durablePosition;
  }

  /** Writes up to this position become durable before the keeper performs any request made from now on. */
  get entrustedPosition(): number {
    return this.#groupCommit.entrustedPosition;
  }

  /**
   * Resolves when everything up to the position is durable; rejects with {@link StoreFailure} if it never
   * will be.
   */
  whenDurable(position: number): Promise<void> {
    return this.#groupCommit.whenDurable(position);
  }

  /** Calls back with the durable position after every group, in order, until the returned function is called. */
  onDurable(callback: (position: number) => void): () => void {
    return this.#groupCommit.onDurable(callback);
  }

  /**
   * Replaces the checkpoint atomically: a crash leaves the old one, or the new one with all earlier writes.
   * Pages not given stay; pages from `pageCount` on are dropped. Checkpoints named in `kept` stay readable by
   * {@link page}. The bytes must not change until they are durable. A large checkpoint is written in pieces,
   * so later records can become durable before it, unless `first` is set.
   */
  saveCheckpoint(checkpoint: NewCheckpoint): void {
    this.#writeQueue.push(this.#saving(checkpoint, this.#auditLog?.sync() ?? 0));
    const most = checkpoint.nodes === undefined ? QUEUED_PAGE_WRITES_MAX : QUEUED_WRITES_MAX;
    this.#write(checkpoint.first === true || this.#writeQueue.length > most);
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
    const failed = (reason: unknown): void => this.#groupCommit.fail(reason);
    this.#auditLog ??= new AuditLog({
      dir: this.#options.dir,
      bytesMax,
      restored,
      stored: () => this.#write(),
      failed,
    });
    this.#auditLog.skip(restored);
    return this.#auditLog;
  }

  /** Keeps a checkpoint that is saved, or will be, until the returned function is called or the epoch ends. */
  pin(seq: SequenceNumber): () => void {
    return this.#checkpoints.pin(seq);
  }

  /** Discards the checkpoints after a slot, all or none. Only for a store that was just opened and is closed next. */
  discardCheckpointsAfter(seq: SequenceNumber): void {
    this.#groupCommit.add(this.#checkpoints.discardAfter(seq), true);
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
   * All stored records that are not retired, in key order, starting at `from`.
   * @throws DamagedRecordError at a record whose checksum does not match
   */
  *records(from?: LogKey): Generator<StoredRecord> {
    const start = from === undefined ? Buffer.alloc(0) : this.#encodeKey(from);
    for (const { instance, kind, firstSeq } of this.#retention.lanes()) {
      const first = this.#encodeKey({ instance, kind, seq: firstSeq });
      const end = keyAfter(this.#encodeKey({ instance, kind, seq: COUNTER_MAX }));
      yield* this.#stored(start.compare(first) > 0 ? start : first, end);
    }
  }

  /**
   * The durable records of one instance and kind, live or history, from `fromSeq` to `toSeq` inclusive.
   * Returns as many as fit in `bytesMax`, but at least one if there is one.
   * @throws DamagedRecordError at a record whose checksum does not match
   */
  range(
    lane: { readonly instance: InstanceId; readonly kind: number },
    fromSeq: SequenceNumber,
    toSeq: SequenceNumber,
    bytesMax: number,
  ): { readonly seq: SequenceNumber; readonly value: Uint8Array }[] {
    const records: { seq: SequenceNumber; value: Uint8Array }[] = [];
    if (fromSeq > toSeq) return records;
    let bytes = 0;
    const end = keyAfter(this.#encodeKey({ ...lane, seq: toSeq }));
    for (const { key, value } of this.#stored(this.#encodeKey({ ...lane, seq: fromSeq }), end)) {
      bytes += value.byteLength;
      if (records.length > 0 && bytes > bytesMax) break;
      records.push({ seq: key.seq, value });
    }
    return records;
  }

  /**
   * Called when a checkpoint has become stable: turns each named instance's records up to its watermark into
   * history. When the history takes more than `historyBytesMax`, its oldest records are deleted.
   */
  retire(watermarks: readonly Watermark[]): void {
    this.#writeQueue.push(this.#retirement(watermarks));
    this.#write();
  }

  /** Retires records. Queued behind earlier checkpoints: a restart needs the records until then. */
  *#retirement(watermarks: readonly Watermark[]): Generator<null, Unit | null> {
    const retired = this.#retention.retire(watermarks, (key) => this.#database.measure(this.#encodeKey(key)));
    if (retired === null) return null;
    const { number, ...content } = retired.piece;
    const changes: Change[] = [
      { key: retirementKey(number), value: Buffer.from(JSON.stringify(content)), isNew: retired.isNew },
      { key: METADATA_KEYS.watermarks, value: Buffer.from(JSON.stringify(this.#retention.watermarks())) },
    ];
    this.#retiredAt = this.#groupCommit.position + 1;
    return unitOf(changes);
  }

  /**
   * Writes queued checkpoints and retirements: each piece after the previous one is stored, or all at once.
   */
  #write(atOnce = false): void {
    this.#isUrgent = atOnce;
    for (let next = this.#writeQueue[0]; next !== undefined; next = this.#writeQueue[0]) {
      if (!atOnce && this.#groupCommit.storedPosition < this.#pieceAt) return;
      const { value, done = false } = next.next();
      if (value !== null) this.#groupCommit.add(value, !done);
      if (done) this.#writeQueue.shift();
      else if (value === null) return;
      else this.#pieceAt = this.#groupCommit.position;
    }
  }

  statistics(): StoreStatistics {
    return {
      liveRecords: this.#retention.liveRecords,
      historyBytes: this.#retention.historyBytes,
      pendingBytes: this.#groupCommit.pendingBytes + this.#nodes.waitingBytes,
      fileBytes: this.#file.bytes + this.#nodes.fileBytes,
      groups: this.#groupCommit.groups,
    };
  }

  /** Makes all writes durable, then unlocks the directory. No write may follow. */
  async close(): Promise<void> {
    invariant(!this.#closed, `the store in ${this.#options.dir} is closed once`);
    if (!this.#groupCommit.hasFailed) this.#write(true);
    this.#closed = true;
    clearInterval(this.#releaseTimer);
    await this.#auditLog?.close();
    await this.#nodes.close(this.#groupCommit.hasFailed);
    await this.#groupCommit.close();
    await this.#database.close();
    await this.#file.close();
    this.#lock.release();
  }

  #encodeKey(key: LogKey): Buffer {
    return logKey(key, this.#epoch);
  }

  /** Yields the log records in a key range, and skips records that are deleted during the scan. */
  *#stored(start: Buffer, end: Buffer): Generator<StoredRecord> {
    for (const bytes of this.#database.keys(start, end)) {
      const key = parseLogKey(bytes);
      const value = this.#database.read(bytes);
      if (key === null || value === undefined) continue;
      this.#retention.measured(key, value.byteLength);
      yield { key, value };
    }
  }

  /** Deletes a batch of old records once the newest retirement is stored. Called after each group. */
  #evict(): void {
    const stored = this.#groupCommit.storedPosition;
    if (this.#closed || stored < this.#retiredAt || stored < this.#evictionPosition) return;
    const unit = this.#eviction.next();
    if (unit === null) return;
    this.#groupCommit.add(unit, false);
    this.#evictionPosition = this.#groupCommit.position;
  }
}
