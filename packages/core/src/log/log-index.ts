import type { Watermark } from "../effects/effects.ts";
import type { InstanceId, SequenceNumber } from "../kernel/ids.ts";
import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import { type Entry, type LogKey, RecordKind } from "./log-format.ts";

const WATERMARK_BYTES = 8;

/** The lowest and the highest slot that one instance has in a segment. */
export interface Span {
  first: SequenceNumber;
  last: SequenceNumber;
}

/** A segment, and the slots that it has of each instance. */
export interface Segment {
  readonly name: number;
  readonly spans: Map<InstanceId, Span>;
}

/** The value of a segment's first record: what a recovery must know of the earlier segments. */
export interface SegmentHead {
  /** The oldest segment with a live record. */
  readonly replayFrom: number;
  readonly epoch: number;
  /** The offset in the log at which the epoch began. */
  readonly epochStart: number;
  readonly watermarks: readonly Watermark[];
  /** The spans of the segment before this one. */
  readonly spans: Map<InstanceId, Span>;
}

const KINDS = 512;

/**
 * What the durable part of a log contains. Writing and recovering build it in the same way, by {@link apply}.
 * A record is *live* until a later record replaces it, a watermark retires it, or its epoch ends.
 */
export class LogIndex {
  /** Oldest first. */
  readonly segments: Segment[] = [];
  /** The offset in the log at which the next group begins. */
  end = 0;
  /** The position of the newest group. */
  position = 0;
  epoch = 0;
  epochStart = 0;
  liveBytes = 0;
  /** The oldest segment that a recovery reads. */
  replayFrom = 0;
  readonly #keptKinds: ReadonlySet<number>;
  /** By instance and kind, then by sequence number. */
  readonly #live = new Map<number, Map<SequenceNumber, Entry>>();
  readonly #watermarks = new Map<InstanceId, SequenceNumber>();

  /** The sequence number of a record of the `keptKinds` is no slot, so no watermark retires such a record. */
  constructor(keptKinds: readonly number[]) {
    this.#keptKinds = new Set(keptKinds);
  }

  get watermarks(): Watermark[] {
    return [...this.#watermarks].map(([instance, seq]) => ({ instance, seq }));
  }

  /** The number of live messages. */
  get liveMessages(): number {
    let count = 0;
    for (const [lane, entries] of this.#live) if (isMessage(lane % KINDS)) count += entries.size;
    return count;
  }

  isRetired({ instance, kind, seq }: LogKey): boolean {
    return seq <= (this.#watermarks.get(instance) ?? -1) && this.isOfSlot(kind);
  }

  /**
   * Takes the next record of the log, which is in the newest segment. `valueAt` is called only for the log's
   * own records.
   */
  apply(entry: Entry, valueAt: (entry: Entry) => Uint8Array): void {
    if (entry.kind === RecordKind.Head) this.#applyHead(decodeHead(valueAt(entry)));
    else if (entry.kind === RecordKind.Retirement) this.#retire(readWatermarks(new Reader(valueAt(entry))));
    else if (entry.kind === RecordKind.Epoch) this.#beginEpoch(entry);
    else if (!this.isRetired(entry)) this.#add(entry);
  }

  /** The live records of one instance and kind, in any order. */
  lane({ instance, kind }: Omit<LogKey, "seq">): Iterable<Entry> {
    return this.#live.get(instance * KINDS + kind)?.values() ?? [];
  }

  /** All live records, in any order. */
  live(): Entry[] {
    return [...this.#live.values()].flatMap((entries) => [...entries.values()]);
  }

  /** Whether records of this kind belong to a slot, so that a checkpoint can cover them. */
  isOfSlot(kind: number): boolean {
    return isMessage(kind) && !this.#keptKinds.has(kind);
  }

  #add(entry: Entry): void {
    const { instance, kind, seq } = entry;
    let lane = this.#live.get(instance * KINDS + kind);
    if (lane === undefined) {
      lane = new Map();
      this.#live.set(instance * KINDS + kind, lane);
    }
    this.liveBytes += entry.length - (lane.get(seq)?.length ?? 0);
    lane.set(seq, entry);
    if (!this.isOfSlot(kind)) return;
    const { spans } = this.segments.at(-1) as Segment;
    const span = spans.get(instance);
    if (span === undefined) spans.set(instance, { first: seq, last: seq });
    else if (seq > span.last) span.last = seq;
    else if (seq < span.first) span.first = seq;
  }

  #retire(watermarks: readonly Watermark[]): void {
    for (const { instance, seq } of watermarks)
      this.#watermarks.set(instance, Math.max(seq, this.#watermarks.get(instance) ?? -1));
    for (const [lane, entries] of this.#live) {
      const low = this.#watermarks.get(Math.floor(lane / KINDS));
      if (low === undefined || !this.isOfSlot(lane % KINDS)) continue;
      for (const { seq, length } of entries.values()) {
        if (seq > low) continue;
        entries.delete(seq);
        this.liveBytes -= length;
      }
    }
  }

  #beginEpoch({ seq, segment, offset }: Entry): void {
    this.epoch = seq;
    this.epochStart = segment + offset;
    this.liveBytes = 0;
    this.#live.clear();
    this.#watermarks.clear();
  }

  #applyHead({ epoch, epochStart, watermarks, replayFrom }: SegmentHead): void {
    this.replayFrom = replayFrom;
    this.epoch = epoch;
    this.epochStart = epochStart;
    this.#retire(watermarks);
  }
}

/** Whether records of this kind are messages of the protocol. */
export function isMessage(kind: number): boolean {
  return kind < RecordKind.Head;
}

/** Appends watermarks, for a retirement or a segment's head. */
export function writeWatermarks(out: Writer, watermarks: readonly Watermark[]): Writer {
  out.u32(watermarks.length);
  for (const { instance, seq } of watermarks) out.u16(instance).u48(seq);
  return out;
}

function readWatermarks(input: Reader): Watermark[] {
  const length = input.count(input.remaining, WATERMARK_BYTES);
  return Array.from({ length }, () => ({ instance: input.u16(), seq: input.u48() }));
}

/** The bytes of a segment's head. */
export function encodeHead({ replayFrom, epoch, epochStart, watermarks, spans }: SegmentHead): Uint8Array {
  const out = writeWatermarks(new Writer().u48(replayFrom).u48(epoch).u48(epochStart), watermarks);
  for (const [instance, { first, last }] of spans) out.u16(instance).u48(first).u48(last);
  return out.finish();
}

/** Reads what {@link encodeHead} wrote. */
export function decodeHead(bytes: Uint8Array): SegmentHead {
  const input = new Reader(bytes);
  const replayFrom = input.u48();
  const epoch = input.u48();
  const epochStart = input.u48();
  const watermarks = readWatermarks(input);
  const spans = new Map<InstanceId, Span>();
  while (input.remaining > 0) spans.set(input.u16(), { first: input.u48(), last: input.u48() });
  return { replayFrom, epoch, epochStart, watermarks, spans };
}
