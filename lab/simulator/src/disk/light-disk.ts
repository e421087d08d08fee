import type { LogRecord, SavedCheckpoint, Watermark } from "@destiny/core/effects/effects";
import type { InstanceId, Micros, SequenceNumber } from "@destiny/core/kernel/ids";
import { MESSAGES } from "@destiny/protocols/frames";
import type { Engine } from "../engine/engine.ts";
import type { Server } from "../machine/processors.ts";
import { SimulatedDisk } from "./disk.ts";

type Write =
  | { readonly type: "record"; readonly record: LogRecord }
  | { readonly type: "checkpoint"; readonly keep: () => void }
  | { readonly type: "retire"; readonly watermarks: readonly Watermark[] };

type Slots = Map<SequenceNumber, Map<number, LogRecord>>;

interface Log {
  readonly records: Map<InstanceId, Slots>;
  readonly watermarks: Map<InstanceId, SequenceNumber>;
}

function isKept({ message }: LogRecord): boolean {
  return MESSAGES[message.kind]?.log === "state";
}

/** The options of a {@link LightDisk}. */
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
 * A disk that keeps records as objects, for the experiments and for scripted tests. Writes become durable in
 * order, each after a delay. A crash loses the writes that are not durable yet, except the oldest `kept`.
 */
export class LightDisk extends SimulatedDisk<Log> {
  readonly #engine: Engine;
  readonly #options: DiskOptions;
  #onDurable: () => void;
  #pending: Write[] = [];
  #position = 0;
  #durablePosition = 0;
  #crashes = 0;
  /** Writes become durable only while this is false. */
  #stalled = false;
  #due = 0;
  /** Whether this replica's writes are queued at a shared disk or are being synced there. */
  #syncing = false;
  #records = new Map<InstanceId, Slots>();
  #watermarks = new Map<InstanceId, SequenceNumber>();

  constructor(engine: Engine, options: DiskOptions) {
    super();
    this.#engine = engine;
    this.#options = options;
    this.#onDurable = options.durable;
  }

  attach(onDurable: () => void): void {
    this.#onDurable = onDurable;
  }

  barrier(): number {
    return this.#position;
  }

  get durablePosition(): number {
    return this.#durablePosition;
  }

  append(record: LogRecord): void {
    this.#write({ type: "record", record });
  }

  saveCheckpoint(checkpoint: SavedCheckpoint): void {
    this.#write({ type: "checkpoint", keep: this.beginCheckpoint(checkpoint) });
  }

  protected writeWatermarks(watermarks: readonly Watermark[]): void {
    this.#write({ type: "retire", watermarks });
  }

  stall(): void {
    this.#stalled = true;
  }

  resume(): void {
    this.#stalled = false;
    this.#commit();
  }

  protected countRecords(instance: InstanceId, above: SequenceNumber): number {
    const low = Math.max(above, this.#watermarks.get(instance) ?? 0);
    let count = 0;
    for (const [seq, kinds] of this.#records.get(instance) ?? []) if (seq > low) count += kinds.size;
    return count;
  }

  *records(): Iterable<LogRecord> {
    for (const [instance, slots] of this.#records) {
      const low = this.#watermarks.get(instance) ?? 0;
      for (const [seq, kinds] of slots) {
        for (const record of kinds.values()) if (seq > low || isKept(record)) yield record;
      }
    }
  }

  *retained(instance: InstanceId, first: SequenceNumber, last: SequenceNumber): Iterable<LogRecord> {
    const slots = this.#records.get(instance);
    if (slots === undefined) return;
    for (let seq = first; seq <= last; seq += 1) yield* slots.get(seq)?.values() ?? [];
  }

  protected loseWrites(kept: number): number {
    const reached = this.#durablePosition + kept;
    this.#crashes += 1;
    for (const write of this.#pending.slice(0, kept)) this.#apply(write);
    this.#pending = [];
    this.#due = 0;
    this.#syncing = false;
    this.#durablePosition = this.#position;
    return reached;
  }

  protected beginLog(): void {
    this.replaceLog(null);
  }

  protected copyLog(): Log {
    return copyOf({ records: this.#records, watermarks: this.#watermarks });
  }

  protected replaceLog(log: Log | null): void {
    const { records, watermarks } = copyOf(log ?? { records: new Map(), watermarks: new Map() });
    this.#records = records;
    this.#watermarks = watermarks;
  }

  protected corruptLog(rot: (record: LogRecord) => LogRecord): void {
    for (const slots of this.#records.values()) {
      for (const kinds of slots.values()) {
        for (const [kind, record] of kinds) kinds.set(kind, rot(record));
      }
    }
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
        return write.keep();
      case "retire":
        for (const watermark of write.watermarks) this.#retire(watermark);
    }
  }

  #retire({ instance, seq }: Watermark): void {
    this.#watermarks.set(instance, Math.max(seq, this.#watermarks.get(instance) ?? 0));
    const slots = this.#records.get(instance);
    for (const [old, kinds] of slots ?? []) {
      if (old > seq - this.retainedSlotsMax) continue;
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
}

function copyOf({ records, watermarks }: Log): Log {
  const copied = [...records].map(([instance, slots]): [InstanceId, Slots] => [
    instance,
    new Map([...slots].map(([seq, kinds]) => [seq, new Map(kinds)])),
  ]);
  return { records: new Map(copied), watermarks: new Map(watermarks) };
}
