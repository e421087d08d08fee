import type { LogRecord, SavedCheckpoint, Watermark } from "@destiny/core/effects/effects";
import type { InstanceId, Micros, SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Random } from "@destiny/core/kernel/random";
import type { LogKey, StoredRecord } from "@destiny/core/log/log-format";
import { WriteAheadLog } from "@destiny/core/log/write-ahead-log";
import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { MESSAGES, SERVED_KINDS, STATE_KINDS } from "@destiny/protocols/frames";
import type { Engine } from "../engine/engine.ts";
import { SimulatedDisk } from "./disk.ts";
import { MemoryDevice } from "./memory-device.ts";

/** As in the node: how long a record that is not urgent may wait for a group. */
const LAZY_FLUSH_MICROS: Micros = 200_000;
/** About what the records of one slot of each instance take in a small cluster. */
const BYTES_PER_SLOT = 1_000;
const SALT = 0x5a17_c3e9_b7d1;

/** The sizes in which a {@link LoggedDisk} stores its log. */
export interface LogSizes {
  readonly segmentBytes: number;
  /** A power failure keeps or loses each sector as a whole. */
  readonly sectorBytes: number;
}

export interface LoggedDiskOptions extends LogSizes {
  /** How long a group of the log, or a checkpoint, takes to become durable. */
  readonly delay: Micros;
  /** Decides what a crash leaves. */
  readonly random: Random;
}

/** The stored value of a record is its index in `records`, which saves the time to encode messages. */
interface Log {
  readonly device: MemoryDevice;
  readonly records: LogRecord[];
}

/**
 * A checkpoint, which waits until the log is durable up to `after`; or a retirement, which waits for earlier
 * checkpoints.
 */
interface Queued {
  readonly after: number | null;
  readonly finish: () => void;
}

/**
 * A disk with the node's log and recovery, on a {@link MemoryDevice}. Groups and checkpoints are written in
 * the order that the node's store keeps. A crash with an even `kept` is a power failure, which leaves any
 * sectors of the group under way. With an odd `kept` only the process is killed: that group is whole, but not
 * synced.
 */
export class LoggedDisk extends SimulatedDisk<Log> {
  readonly #engine: Engine;
  readonly #options: LoggedDiskOptions;
  #stored: Log;
  #log: WriteAheadLog;
  #onDurable: () => void = () => {};
  /** Added to the log's positions, which go back in a crash. */
  #base = 0;
  /** Records up to this position of the log are written without delay, although they were not urgent. */
  #wanted = 0;
  #queue: Queued[] = [];
  /**
   * The kinds of work for which an event is scheduled. A crash replaces the set, and so cancels the events.
   */
  #scheduled = new Set<string>();
  /** The work that waits for the end of a stall; null if the disk is not stalled. */
  #stalled: (() => void)[] | null = null;

  constructor(engine: Engine, options: LoggedDiskOptions) {
    super();
    this.#engine = engine;
    this.#options = options;
    this.#stored = this.#emptyLog();
    this.#log = this.#recovered();
  }

  attach(onDurable: () => void): void {
    this.#onDurable = onDurable;
    this.#log = this.#recovered();
    this.#log.repair();
  }

  barrier(): number {
    return this.#base + this.#log.barrier();
  }

  get durablePosition(): number {
    return this.#base + this.#log.durablePosition;
  }

  /** The position of the newest record that something waits for. */
  get urgentPosition(): number {
    return this.#base + this.#log.urgentPosition;
  }

  append(record: LogRecord, isUrgent: boolean): void {
    const index = this.#stored.records.push(record) - 1;
    // The padding makes the value longer than its entry in the group's table, like a real message.
    const value = new Uint8Array(32 + (index % 29)).fill(0xa5);
    new Writer(value).u32(index);
    const { instance, seq, message } = record;
    this.appendBytes({ instance, kind: message.kind, seq }, value, isUrgent);
  }

  /** Adds a record that is no message. */
  appendBytes(key: LogKey, value: Uint8Array, isUrgent: boolean): void {
    this.#log.append(key, value, isUrgent);
    this.#proceed();
  }

  /** The live records of kinds that are no messages. */
  storedRecords(isWanted: (kind: number) => boolean): Iterable<StoredRecord> {
    return this.#log.reader.records(isWanted);
  }

  saveCheckpoint(checkpoint: SavedCheckpoint): void {
    const keep = this.beginCheckpoint(checkpoint);
    const isFirst = checkpoint.first === true;
    this.#wanted = this.#log.barrier();
    if (isFirst) this.#log.hold();
    const finish = (): void => {
      keep();
      if (isFirst) this.#log.release();
    };
    this.#queue.push({ after: this.#wanted, finish });
    this.#proceed();
  }

  protected writeWatermarks(watermarks: readonly Watermark[]): void {
    this.#queue.push({ after: null, finish: () => this.#log.retire(watermarks) });
    this.#proceed();
  }

  stall(): void {
    this.#stalled ??= [];
  }

  resume(): void {
    const waiting = this.#stalled ?? [];
    this.#stalled = null;
    for (const work of waiting) work();
  }

  *records(): Iterable<LogRecord> {
    for (const { value } of this.#log.reader.records()) yield this.#recordOf(value);
  }

  protected countRecords(instance: InstanceId, above: SequenceNumber): number {
    let count = 0;
    for (const kind of MESSAGES.keys()) {
      if (STATE_KINDS.includes(kind)) continue;
      for (const { seq } of this.#log.index.lane({ instance, kind })) if (seq > above) count += 1;
    }
    return count;
  }

  *retained(instance: InstanceId, first: SequenceNumber, last: SequenceNumber): Iterable<LogRecord> {
    for (const kind of SERVED_KINDS) {
      const found = this.#log.reader.range({ instance, kind }, first, last, Number.POSITIVE_INFINITY);
      for (const { value } of found) yield this.#recordOf(value);
    }
  }

  protected loseWrites(kept: number): number {
    const { random } = this.#options;
    const { device } = this.#stored;
    this.#onDurable = () => {};
    if (kept === Number.POSITIVE_INFINITY) this.finishWrites();
    // Most of the time no group is under way, so the crash waits for the beginning of the next one.
    if (random.chance(0.8)) this.#log.flush();
    const chance = kept === 0 ? random.below(10) / 10 : 0.9;
    if (kept % 2 === 1) device.kill();
    else device.failPower(() => random.chance(chance));
    const base = this.#base;
    this.#reopen(this.#stored);
    return base + this.#log.durablePosition;
  }

  protected beginLog(epoch: number): void {
    this.#log.repair();
    this.#log.beginEpoch(epoch);
    this.finishWrites();
  }

  protected copyLog(): Log {
    return copyOf(this.#stored);
  }

  protected replaceLog(log: Log | null): void {
    this.#reopen(log === null ? this.#emptyLog() : copyOf(log));
  }

  /** The checksums cover only the indexes, so this damage passes them. */
  protected corruptLog(rot: (record: LogRecord) => LogRecord): void {
    this.#stored = { ...this.#stored, records: this.#stored.records.map(rot) };
  }

  #emptyLog(): Log {
    return { device: new MemoryDevice(this.#options.sectorBytes), records: [] };
  }

  #recovered(): WriteAheadLog {
    return new WriteAheadLog({
      device: this.#stored.device,
      salt: SALT,
      keptKinds: STATE_KINDS,
      historyBytesMax: this.retainedSlotsMax * BYTES_PER_SLOT,
      segmentBytes: this.#options.segmentBytes,
      durable: () => this.#onDurable(),
    });
  }

  /** Forgets everything that is not on the device. */
  #reopen(stored: Log): void {
    const position = this.barrier();
    this.#stored = stored;
    this.#log = this.#recovered();
    this.#base = position - this.#log.barrier();
    this.#wanted = 0;
    this.#queue = [];
    this.#scheduled = new Set();
  }

  #recordOf(value: Uint8Array): LogRecord {
    return present(this.#stored.records[new Reader(value).u32()], "a record that was appended");
  }

  /** Schedules what can be done next. */
  #proceed(): void {
    const { delay } = this.#options;
    const log = this.#log;
    while (this.#queue[0]?.after === null) this.#queue.shift()?.finish();
    if ((this.#queue[0]?.after ?? Number.POSITIVE_INFINITY) <= log.durablePosition)
      this.#schedule("checkpoint", delay, () => this.#queue.shift()?.finish());
    const { device } = this.#stored;
    if (device.isWriting) this.#schedule("sync", delay, () => device.sync());
    else if (!log.hasWritable) return;
    else if (Math.max(log.urgentPosition, this.#wanted) > log.durablePosition)
      this.#schedule("flush", 0, () => log.flush());
    else this.#schedule("lazy flush", LAZY_FLUSH_MICROS, () => log.flush());
  }

  #schedule(name: string, delay: Micros, work: () => void): void {
    const scheduled = this.#scheduled;
    if (scheduled.has(name)) return;
    scheduled.add(name);
    const happen = (): void => {
      if (scheduled !== this.#scheduled) return;
      if (this.#stalled !== null) return void this.#stalled.push(happen);
      scheduled.delete(name);
      work();
      this.#proceed();
    };
    this.#engine.after(delay, happen);
  }

  /** Makes all writes durable at once, as an orderly stop does. */
  finishWrites(): void {
    const { device } = this.#stored;
    for (;;) {
      this.#log.flush();
      if (device.isWriting) device.sync();
      else if (this.#queue.length > 0) this.#queue.shift()?.finish();
      else return;
    }
  }
}

function copyOf({ device, records }: Log): Log {
  return { device: device.copy(), records: [...records] };
}
