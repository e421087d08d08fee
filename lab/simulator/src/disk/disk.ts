import type { LogRecord, SavedCheckpoint, Watermark } from "@destiny/core/effects/effects";
import type { InstanceId, SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Durability } from "@destiny/core/log/held-effects";
import type { RestoredCheckpoint } from "@destiny/core/replica/checkpoints/checkpointer";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { SimulatedNodes } from "./nodes.ts";

/** Everything durable on a disk at one time. Only the same kind of disk can take the image back. */
export interface DiskImage<Log = unknown> {
  readonly epoch: number;
  readonly lastSigner: number | null;
  readonly log: Log;
  readonly checkpoints: readonly RestoredCheckpoint[];
  /** The nodes of the state tree. */
  readonly nodes: SimulatedNodes;
}

/**
 * One replica's store. This class keeps the checkpoints. A subclass keeps the log, and decides when writes
 * become durable: `LoggedDisk` runs the node's log, and `LightDisk` is a faster model of that log.
 */
export abstract class SimulatedDisk<Log = unknown> implements Durability {
  /** How many retired slots of each instance are kept for lagging peers. Older slots are deleted. */
  retainedSlotsMax: number = Number.POSITIVE_INFINITY;
  #epoch = 0;
  #run = 0;
  #lastSigner: number | null = null;
  /** The signer that becomes the {@link lastSigner} when the log is durable up to a position. */
  #nextSigner: { readonly bootEpoch: number; readonly position: number } | null = null;
  /** The checkpoints that are still readable, oldest first. */
  #checkpoints: readonly RestoredCheckpoint[] = [];
  #nodes = new SimulatedNodes();
  /** The highest watermarks that the running replica has requested. They may still wait for the disk. */
  readonly #requested = new Map<InstanceId, SequenceNumber>();

  /**
   * Prepares the disk for a replica that starts now. `onDurable` is called whenever more writes are durable.
   */
  abstract attach(onDurable: () => void): void;
  /** The position of everything written so far. Positions go on rising after a crash. */
  abstract barrier(): number;
  /** Every write up to this position is durable, or was lost in a crash. */
  abstract get durablePosition(): number;
  /** Adds a record. A record is urgent if effects wait for it. */
  abstract append(record: LogRecord, isUrgent: boolean): void;
  abstract saveCheckpoint(checkpoint: SavedCheckpoint): void;
  /** Nothing becomes durable until {@link resume}. */
  abstract stall(): void;
  abstract resume(): void;
  /** Durable records above the watermarks. */
  abstract records(): Iterable<LogRecord>;
  /** Durable records of a range of slots, with at least those that peers may ask for. */
  abstract retained(instance: InstanceId, first: SequenceNumber, last: SequenceNumber): Iterable<LogRecord>;

  /** Writes watermarks behind the earlier writes. */
  protected abstract writeWatermarks(watermarks: readonly Watermark[]): void;
  /** The number of an instance's durable records above both `seq` and the durable watermark. */
  protected abstract countRecords(instance: InstanceId, seq: SequenceNumber): number;
  /** See {@link crash}. */
  protected abstract loseWrites(kept: number): number;
  /** Drops the records and watermarks of the epochs before this one. */
  protected abstract beginLog(epoch: number): void;
  protected abstract copyLog(): Log;
  /** Replaces the log by a copy of this one, or by an empty one. */
  protected abstract replaceLog(log: Log | null): void;
  protected abstract corruptLog(rot: (record: LogRecord) => LogRecord): void;

  /** The epoch to which the log and the checkpoints belong. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Identifies the log. Rises when the disk is erased. */
  get run(): number {
    return this.#run;
  }

  /** The boot epoch of the signer with which this data last served; null if none is recorded. */
  get lastSigner(): number | null {
    const next = this.#nextSigner;
    return next !== null && next.position <= this.durablePosition ? next.bootEpoch : this.#lastSigner;
  }

  /** Records the {@link lastSigner} once everything written so far is durable. */
  confirmSigner(bootEpoch: number): void {
    this.#lastSigner = this.lastSigner;
    this.#nextSigner = { bootEpoch, position: this.barrier() };
  }

  retire(watermarks: readonly Watermark[]): void {
    for (const { instance, seq } of watermarks)
      this.#requested.set(instance, Math.max(seq, this.#requested.get(instance) ?? 0));
    this.writeWatermarks(watermarks);
  }

  /** The number of an instance's durable records above the watermark that the replica has requested. */
  recordsAbove(instance: InstanceId): number {
    return this.countRecords(instance, this.#requested.get(instance) ?? 0);
  }

  /** The store for the nodes of the state tree, for a replica that starts now. */
  get nodes(): NodeStore {
    return this.#nodes;
  }

  /**
   * Deletes the log, and relabels the newest checkpoint as slot 0 of a later epoch. No replica may be running
   * on the disk.
   */
  beginEpoch(epoch: number): void {
    this.#epoch = epoch;
    this.beginLog(epoch);
    this.#requested.clear();
    this.#checkpoints = this.#checkpoints.slice(-1).map(({ pages }) => ({ seq: 0, pages }));
    this.#nodes.beginEpoch();
  }

  /**
   * Loses writes that are not durable. With `kept` above 0, some of them have reached the disk without being
   * reported, and with infinity all of them. Returns the position up to which no write was lost.
   */
  crash(kept = 0): number {
    this.#lastSigner = this.lastSigner;
    this.#nextSigner = null;
    const reached = this.loseWrites(kept);
    this.#nodes.crash();
    this.#requested.clear();
    return reached;
  }

  /** Erases the disk. */
  wipe(): void {
    this.crash();
    this.#epoch = 0;
    this.#run += 1;
    this.#lastSigner = null;
    this.replaceLog(null);
    this.#checkpoints = [];
    this.#nodes = new SimulatedNodes();
  }

  /** A copy of the disk's durable contents. */
  image(): DiskImage<Log> {
    const nodes = this.#nodes.copy();
    const { epoch, lastSigner } = this;
    return { epoch, lastSigner, log: this.copyLog(), checkpoints: this.#checkpoints, nodes };
  }

  /** Replaces the disk's contents by an image, such as an old backup. */
  putBack({ epoch, lastSigner, log, checkpoints, nodes }: DiskImage<Log>): void {
    this.crash();
    this.#epoch = epoch;
    this.#lastSigner = lastSigner;
    this.replaceLog(log);
    this.#checkpoints = checkpoints;
    this.#nodes = nodes.copy();
  }

  /** Silently replaces the durable records, pages and nodes by what `rot` returns for them. */
  corrupt(rot: { record(record: LogRecord): LogRecord; page(bytes: Uint8Array): Uint8Array }): void {
    this.corruptLog((record) => rot.record(record));
    this.#checkpoints = this.#checkpoints.map((checkpoint) => ({
      ...checkpoint,
      pages: checkpoint.pages.map((page) => rot.page(page)),
    }));
    this.#nodes.corrupt((bytes) => rot.page(bytes));
  }

  /** The newest durable checkpoint, with the older ones that are still kept. */
  loadCheckpoint(): RestoredCheckpoint | null {
    const newest = this.#checkpoints.at(-1);
    return newest === undefined ? null : { ...newest, older: this.#checkpoints.slice(0, -1) };
  }

  /** Begins to write a checkpoint. Returns the function that makes the checkpoint durable. */
  protected beginCheckpoint(saved: SavedCheckpoint): () => void {
    const settle = this.#nodes.begin();
    return () => {
      settle();
      this.#keepCheckpoint(saved);
    };
  }

  #keepCheckpoint(saved: SavedCheckpoint): void {
    const { seq, pages, pageCount, kept } = saved;
    const before = this.#checkpoints.at(-1)?.pages ?? [];
    const changed = new Map(pages.map(({ index, bytes }) => [index, bytes]));
    const all = Array.from({ length: pageCount }, (_, index) =>
      present(changed.get(index) ?? before[index], "a page that was saved, now or before"),
    );
    const others = this.#checkpoints.filter((other) => other.seq !== seq && kept.includes(other.seq));
    this.#checkpoints = [...others, { seq, pages: all }];
    this.#nodes.save(saved);
  }
}
