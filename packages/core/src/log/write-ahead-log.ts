import type { Watermark } from "../effects/effects.ts";
import { Writer } from "../wire/writer.ts";
import {
  type Entry,
  type Group,
  type LogKey,
  RecordKind,
  readValue,
  type StoredRecord,
} from "./log-format.ts";
import { encodeHead, type LogIndex, writeWatermarks } from "./log-index.ts";
import { LogReader, type LogReaderOptions } from "./log-reader.ts";
import { confirmSegment, recoverLog } from "./recovery.ts";

/** The size after which the next group begins a new segment: 4 MiB. */
export const SEGMENT_BYTES = 4_194_304;
/** The most bytes of values in a group, unless one value has more: 16 MiB. Larger groups only add latency. */
export const GROUP_BYTES_MAX = 16_777_216;

export interface WriteAheadLogOptions extends LogReaderOptions {
  /** Kinds whose sequence number is no slot. Such records are never retired, only replaced. */
  readonly keptKinds: readonly number[];
  /** {@link SEGMENT_BYTES} if absent. */
  readonly segmentBytes?: number | undefined;
  /** Called after each group, when {@link WriteAheadLog.durablePosition} has advanced. */
  readonly durable: () => void;
}

/**
 * A replica's log (docs/design.md#the-log). Records are numbered from 1 by their *position*, and become
 * durable in that order, in groups. The driver decides when to {@link flush}.
 */
export class WriteAheadLog {
  readonly reader: LogReader;
  readonly #options: WriteAheadLogOptions;
  readonly #index: LogIndex;
  /** The records that are in no group yet. */
  readonly #queue: StoredRecord[] = [];
  /** The positions after which nothing may be written for now, ascending. */
  readonly #holds: number[] = [];
  #position: number;
  #urgentPosition = 0;
  #pendingBytes = 0;
  #isWriting = false;

  /** Recovers the log. Nothing on the device changes before {@link repair}. Throws `DamagedRecordError`. */
  constructor(options: WriteAheadLogOptions) {
    this.#options = options;
    this.#index = recoverLog(options, options.keptKinds);
    this.#position = this.#index.position;
    this.reader = new LogReader(options, this.#index);
  }

  /**
   * Removes an incomplete last group, and makes the rest durable: the sync of the last group may have failed,
   * or never begun. Must be called before the first flush, and before anything that depends on a record
   * leaves the replica.
   */
  repair(): void {
    const { device } = this.#options;
    const { segments, end } = this.#index;
    for (const name of device.segments()) if (name >= end) device.remove(name);
    const newest = segments.at(-1)?.name;
    if (newest !== undefined) confirmSegment(this.#options, newest, end - newest);
  }

  /** The position of the newest record. */
  barrier(): number {
    return this.#position;
  }

  get durablePosition(): number {
    return this.#index.position;
  }

  /** The position of the newest record that something waits for. */
  get urgentPosition(): number {
    return this.#urgentPosition;
  }

  /** The bytes of the values that are not durable yet. The caller must limit this number. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Whether records wait that no {@link hold} keeps from the device. */
  get hasWritable(): boolean {
    return (this.#holds[0] ?? this.#position) > this.durablePosition;
  }

  /** What is durable. Callers may only read from the index. */
  get index(): LogIndex {
    return this.#index;
  }

  /**
   * Adds a record. The value must not change until it is durable. A record at or below a watermark is
   * dropped.
   */
  append(key: LogKey, value: Uint8Array, isUrgent: boolean): void {
    this.#queue.push({ key, value });
    this.#position += 1;
    this.#pendingBytes += value.length;
    if (isUrgent) this.#urgentPosition = this.#position;
  }

  /** Turns the records up to the watermarks into the retained log. The checkpoint that covers them must be durable. */
  retire(watermarks: readonly Watermark[]): void {
    const value = writeWatermarks(new Writer(), watermarks).finish();
    this.append({ instance: 0, kind: RecordKind.Retirement, seq: 0 }, value, false);
  }

  /** Sets the space that retired records may take, and deletes the segments beyond it. */
  limitRetained(bytesMax: number): void {
    this.reader.historyBytesMax = bytesMax;
    this.#removeSegmentsBefore(Math.min(this.#index.replayFrom, this.reader.retainedStart));
  }

  /** Drops all earlier records and watermarks. */
  beginEpoch(epoch: number): void {
    this.append({ instance: 0, kind: RecordKind.Epoch, seq: epoch }, new Uint8Array(0), true);
  }

  /** Keeps all later records from the device, until the matching call of {@link release}. */
  hold(): void {
    this.#holds.push(this.#position);
  }

  /** Ends the oldest {@link hold}. */
  release(): void {
    this.#holds.shift();
  }

  /** Writes the waiting records as one group, unless a write is under way. */
  flush(): void {
    const writable = (this.#holds[0] ?? this.#position) - this.durablePosition;
    if (this.#isWriting || writable === 0) return;
    let count = 0;
    let bytes = 0;
    for (const { value } of this.#queue) {
      if (count === writable || (count > 0 && bytes + value.length > GROUP_BYTES_MAX)) break;
      bytes += value.length;
      count += 1;
    }
    const { segments, end, liveBytes } = this.#index;
    const { segmentBytes = SEGMENT_BYTES } = this.#options;
    const isFull = end - (segments.at(-1)?.name ?? Number.NEGATIVE_INFINITY) >= segmentBytes;
    // A few records stay live for long. Copying them forward bounds what a recovery reads, and frees the old segments.
    this.#write(this.#queue.splice(0, count), bytes, isFull ? end - 2 * (liveBytes + segmentBytes) : null);
  }

  /**
   * Copies all live records into a new segment, so that the older segments belong only to the retained log. No write may be
   * under way.
   */
  rewrite(): void {
    this.#write([], 0, this.#index.end);
  }

  /**
   * With `carryBefore`, the group begins a segment, and repeats the live records that lie before that offset
   * in the log.
   */
  #write(taken: readonly StoredRecord[], bytes: number, carryBefore: number | null): void {
    const index = this.#index;
    const opening = carryBefore === null ? null : this.#openingOfSegment(carryBefore);
    const records = opening?.records ?? [];
    for (const record of taken) if (!index.isRetired(record.key) || hasEpoch(taken)) records.push(record);
    const segment = opening === null ? (index.segments.at(-1)?.name ?? 0) : index.end;
    const { device, salt } = this.#options;
    const position = index.position + taken.length;
    this.#isWriting = true;
    device.write({ salt, segment, offset: index.end - segment, position, records }, (group) => {
      if (opening !== null) index.segments.push({ name: segment, spans: new Map() });
      this.#apply(segment, group, records);
      if (opening !== null)
        this.#removeSegmentsBefore(Math.min(opening.replayFrom, this.reader.retainedStart));
      this.#pendingBytes -= bytes;
      this.#isWriting = false;
      this.#options.durable();
    });
  }

  #apply(segment: number, { entries, position, end }: Group, records: readonly StoredRecord[]): void {
    const valueAt = (entry: Entry): Uint8Array => (records[entries.indexOf(entry)] as StoredRecord).value;
    for (const entry of entries) this.#index.apply(entry, valueAt);
    this.#index.position = position;
    this.#index.end = segment + end;
  }

  /** The records with which a segment begins: its head, and the live records that are carried forward. */
  #openingOfSegment(carryBefore: number): { readonly records: StoredRecord[]; readonly replayFrom: number } {
    const { segments, end, epoch, epochStart, watermarks } = this.#index;
    const carried: StoredRecord[] = [];
    let replayFrom = end;
    for (const entry of this.#index.live()) {
      if (entry.segment + entry.offset > carryBefore) replayFrom = Math.min(replayFrom, entry.segment);
      else carried.push({ key: entry, value: readValue(this.#options.device, entry) });
    }
    const spans = segments.at(-1)?.spans ?? new Map();
    const value = encodeHead({ replayFrom, epoch, epochStart, watermarks, spans });
    return {
      records: [{ key: { instance: 0, kind: RecordKind.Head, seq: 0 }, value }, ...carried],
      replayFrom,
    };
  }

  #removeSegmentsBefore(offset: number): void {
    const { segments } = this.#index;
    while ((segments[1]?.name ?? Number.POSITIVE_INFINITY) <= offset)
      this.#options.device.remove((segments.shift() as { name: number }).name);
  }
}

/** Whether an epoch begins among the records. The earlier watermarks then say nothing about the records. */
function hasEpoch(records: readonly StoredRecord[]): boolean {
  return records.some(({ key }) => key.kind === RecordKind.Epoch);
}
