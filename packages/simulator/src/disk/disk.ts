import type { LogRecord, SavedCheckpoint, Watermark } from "@destiny/core/effects/effects";
import { MESSAGES } from "@destiny/core/frames";
import type { InstanceId, Micros, SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { RestoredCheckpoint } from "@destiny/core/replica/checkpointer";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import type { Piece } from "@destiny/core/wire/state-transfer";
import type { Engine } from "../engine/engine.ts";
import type { Server } from "../machine/processors.ts";
import { SimulatedNodes } from "./nodes.ts";

type Write =
  | { readonly type: "record"; readonly record: LogRecord }
  | { readonly type: "checkpoint"; readonly checkpoint: SavedCheckpoint; readonly settle: () => void }
  | { readonly type: "retire"; readonly watermarks: readonly Watermark[] };

type Slots = Map<SequenceNumber, Map<number, LogRecord>>;

/** Everything durable on a disk at one time. */
export interface DiskImage {
  readonly epoch: number;
  readonly records: ReadonlyMap<InstanceId, Slots>;
  readonly watermarks: ReadonlyMap<InstanceId, SequenceNumber>;
  readonly checkpoints: readonly RestoredCheckpoint[];
  /** The nodes of the state tree. */
  readonly nodes: SimulatedNodes;
}

function isKept({ message }: LogRecord): boolean {
  return MESSAGES[message.kind]?.log === "state";
}

/** The options of a {@link SimulatedDisk}. */
export interface DiskOptions {
  /** How long a write takes to become durable. */
  readonly delay: Micros;
  /**
   * The queue of a disk that several replicas share, as they do on one machine. The disk syncs the writes of
   * one replica at a time, and writes that come during a sync wait for the next sync. Without this queue,
   * every write starts at once.
   */
  readonly shared?: Server | undefined;
  /** Called whenever more writes have become durable. */
  readonly durable: () => void;
}

/**
 * One replica's log store. Writes become durable in order, each after a delay, and a crash loses the writes
 * that are not durable yet. Records below the watermarks are kept for lagging peers, unless a test limits
 * them.
 */
export class SimulatedDisk {
  readonly #engine: Engine;
  readonly #options: DiskOptions;
  #onDurable: () => void;
  #epoch = 0;
  #pending: Write[] = [];
  /**
   * The number of writes so far, including those lost in crashes. The next field counts the durable or lost
   * ones.
   */
  #position = 0;
  #durablePosition = 0;
  #crashes = 0;
  /** How many retired slots of each instance are kept for lagging peers. Older slots are deleted. */
  historySlotsMax: number = Number.POSITIVE_INFINITY;
  /** Writes become durable only while this is false. */
  #stalled = false;
  #due = 0;
  /** Whether this replica's writes are queued at a shared disk or are being synced there. */
  #syncing = false;
  #records = new Map<InstanceId, Slots>();
  #watermarks = new Map<InstanceId, SequenceNumber>();
  /** The checkpoints that are still readable, oldest first. */
  #checkpoints: readonly RestoredCheckpoint[] = [];
  #nodes = new SimulatedNodes();

  constructor(engine: Engine, options: DiskOptions) {
    this.#engine = engine;
    this.#options = options;
    this.#onDurable = options.durable;
  }

  /**
   * Replaces the listener that is called when more writes are durable. A disk serves one host after another.
   */
  attach(onDurable: () => void): void {
    this.#onDurable = onDurable;
  }

  /** The epoch to which the log and the checkpoints belong. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Deletes the log, and relabels the newest checkpoint as slot 0 of a later epoch. No replica may be running on the disk. */
  beginEpoch(epoch: number): void {
    this.#epoch = epoch;
    this.#records.clear();
    this.#watermarks.clear();
    this.#checkpoints = this.#checkpoints.slice(-1).map(({ pages }) => ({ seq: 0, pages }));
    this.#nodes.beginEpoch();
  }

  /** The position of everything written so far. */
  barrier(): number {
    return this.#position;
  }

  /** Every write up to this position is durable, or was lost in a crash. */
  get durablePosition(): number {
    return this.#durablePosition;
  }

  /** The store for the nodes of the state tree, for a replica that starts now. */
  get nodes(): NodeStore {
    return this.#nodes;
  }

  append(record: LogRecord): void {
    this.#write({ type: "record", record });
  }

  saveCheckpoint(checkpoint: SavedCheckpoint): void {
    this.#write({ type: "checkpoint", checkpoint, settle: this.#nodes.begin() });
  }

  retire(watermarks: readonly Watermark[]): void {
    this.#write({ type: "retire", watermarks });
  }

  /** Nothing becomes durable until {@link resume}. */
  stall(): void {
    this.#stalled = true;
  }

  resume(): void {
    this.#stalled = false;
    this.#commit();
  }

  /**
   * Loses the writes that are not durable, except the oldest `kept`, which reached the disk without being
   * reported.
   */
  crash(kept = 0): void {
    this.#crashes += 1;
    for (const write of this.#pending.slice(0, kept)) this.#apply(write);
    this.#pending = [];
    this.#nodes.crash();
    this.#due = 0;
    this.#syncing = false;
    this.#durablePosition = this.#position;
  }

  /** Erases the disk. */
  wipe(): void {
    this.crash();
    this.#epoch = 0;
    this.#records.clear();
    this.#watermarks.clear();
    this.#checkpoints = [];
    this.#nodes = new SimulatedNodes();
  }

  /** A copy of the disk's durable contents. */
  image(): DiskImage {
    return copyOf({
      epoch: this.#epoch,
      records: this.#records,
      watermarks: this.#watermarks,
      checkpoints: this.#checkpoints,
      nodes: this.#nodes,
    });
  }

  /** Replaces the disk's contents by an image, such as an old backup. */
  putBack(image: DiskImage): void {
    this.crash();
    const { records, watermarks, checkpoints, nodes } = copyOf(image);
    this.#epoch = image.epoch;
    this.#records = new Map(records);
    this.#watermarks = new Map(watermarks);
    this.#checkpoints = checkpoints;
    this.#nodes = nodes;
  }

  /** Silently replaces the durable records, pages and nodes by what `rot` returns for them. */
  corrupt(rot: { record(record: LogRecord): LogRecord; page(bytes: Uint8Array): Uint8Array }): void {
    for (const slots of this.#records.values()) {
      for (const kinds of slots.values()) {
        for (const [kind, record] of kinds) kinds.set(kind, rot.record(record));
      }
    }
    this.#checkpoints = this.#checkpoints.map((checkpoint) => ({
      ...checkpoint,
      pages: checkpoint.pages.map((page) => rot.page(page)),
    }));
    this.#nodes.corrupt((bytes) => rot.page(bytes));
  }

  /** The number of an instance's durable records above its watermark. */
  recordsAbove(instance: InstanceId): number {
    const low = this.#watermarks.get(instance) ?? 0;
    let count = 0;
    for (const [seq, kinds] of this.#records.get(instance) ?? []) if (seq > low) count += kinds.size;
    return count;
  }

  /** The newest durable checkpoint, with the older ones that are still kept. */
  loadCheckpoint(): RestoredCheckpoint | null {
    const newest = this.#checkpoints.at(-1);
    return newest === undefined ? null : { ...newest, older: this.#checkpoints.slice(0, -1) };
  }

  /**
   * Reads pieces of a durable checkpoint. Returns null if the checkpoint is not kept or lacks one of the
   * pieces.
   */
  pieces(seq: SequenceNumber, pieces: readonly Piece[]): Uint8Array[] | null {
    const checkpoint = this.#checkpoints.find((kept) => kept.seq === seq);
    if (checkpoint === undefined) return null;
    const found: Uint8Array[] = [];
    for (const { index, offset, length } of pieces) {
      const page = checkpoint.pages[index];
      if (page === undefined || page.length < offset + length) return null;
      found.push(page.subarray(offset, offset + length));
    }
    return found;
  }

  /** Durable records above the watermarks, by instance and slot. */
  *records(): Iterable<LogRecord> {
    for (const [instance, slots] of this.#records) {
      const low = this.#watermarks.get(instance) ?? 0;
      for (const [seq, kinds] of slots) {
        for (const record of kinds.values()) if (seq > low || isKept(record)) yield record;
      }
    }
  }

  /** Durable records of a range of slots. */
  *history(instance: InstanceId, first: SequenceNumber, last: SequenceNumber): Iterable<LogRecord> {
    const slots = this.#records.get(instance);
    if (slots === undefined) return;
    for (let seq = first; seq <= last; seq += 1) yield* slots.get(seq)?.values() ?? [];
  }

  #write(write: Write): void {
    this.#pending.push(write);
    this.#position += 1;
    const { delay, shared } = this.#options;
    if (shared !== undefined) return this.#sync(shared);
    this.#unlessCrashed(delay, () => {
      this.#due += 1;
      this.#commit();
    });
  }

  #sync(shared: Server): void {
    if (this.#syncing || this.#pending.length === 0) return;
    this.#syncing = true;
    const { delay } = this.#options;
    const { now } = this.#engine;
    this.#unlessCrashed(shared.serve(now, delay) - delay - now, () => {
      const reached = this.#position;
      this.#unlessCrashed(delay, () => {
        this.#due = reached - this.#durablePosition;
        this.#syncing = false;
        this.#commit();
        this.#sync(shared);
      });
    });
  }

  #unlessCrashed(delay: Micros, call: () => void): void {
    const crashes = this.#crashes;
    this.#engine.after(delay, () => {
      if (crashes === this.#crashes) call();
    });
  }

  #commit(): void {
    if (this.#stalled || this.#due === 0) return;
    for (const write of this.#pending.splice(0, this.#due)) {
      this.#apply(write);
      this.#durablePosition += 1;
    }
    this.#due = 0;
    this.#onDurable();
  }

  #apply(write: Write): void {
    switch (write.type) {
      case "record":
        return this.#keep(write.record);
      case "checkpoint":
        write.settle();
        return this.#keepCheckpoint(write.checkpoint);
      case "retire":
        for (const watermark of write.watermarks) this.#retire(watermark);
    }
  }

  #retire({ instance, seq }: Watermark): void {
    this.#watermarks.set(instance, Math.max(seq, this.#watermarks.get(instance) ?? 0));
    const slots = this.#records.get(instance);
    for (const [old, kinds] of slots ?? []) {
      if (old > seq - this.historySlotsMax) continue;
      for (const [kind, record] of kinds) if (!isKept(record)) kinds.delete(kind);
      if (kinds.size === 0) slots?.delete(old);
    }
  }

  #keep(record: LogRecord): void {
    const slots = this.#records.get(record.instance) ?? (new Map() as Slots);
    this.#records.set(record.instance, slots);
    const kinds = slots.get(record.seq) ?? new Map<number, LogRecord>();
    slots.set(record.seq, kinds);
    kinds.set(record.message.kind, record);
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

function copyOf({ epoch, records, watermarks, checkpoints, nodes }: DiskImage): DiskImage {
  const copied = [...records].map(([instance, slots]): [InstanceId, Slots] => [
    instance,
    new Map([...slots].map(([seq, kinds]) => [seq, new Map(kinds)])),
  ]);
  return {
    epoch,
    records: new Map(copied),
    watermarks: new Map(watermarks),
    checkpoints,
    nodes: nodes.copy(),
  };
}
