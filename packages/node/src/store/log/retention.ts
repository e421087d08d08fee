import type { InstanceId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { LogKey } from "../file/layout.ts";

/**
 * Marks an instance's log records up to `seq` as retired: a stable checkpoint covers them, so they are
 * history.
 */
export interface Watermark {
  readonly instance: InstanceId;
  readonly seq: SequenceNumber;
}

/**
 * A piece of history: the records that one or more consecutive advances of the watermarks have retired. A
 * piece is deleted as a whole.
 */
export interface Retirement {
  /** Orders the retirements, and forms their key on the disk. */
  readonly number: number;
  readonly watermarks: readonly Watermark[];
  /** Disk space of the records that these retirements made history. */
  readonly bytes: number;
}

/** Sequence numbers `first` to `last` of an instance, both included. */
export interface Span {
  readonly instance: InstanceId;
  readonly first: SequenceNumber;
  readonly last: SequenceNumber;
}

/** History is deleted in pieces of about `historyBytesMax / HISTORY_PIECE_COUNT` bytes. */
const HISTORY_PIECE_COUNT = 64;
/** The largest record that LMDB stores within a leaf page. A larger value gets pages of its own. */
const INLINE_BYTES_MAX = 1_900;
const PAGE_BYTES = 4_096;
const RECORD_OVERHEAD_BYTES = 32;

/**
 * Tracks which log records are live, which are history (retired by a stable checkpoint, and kept only for
 * peers), and when the history is too large. Records of the kinds in `keptKinds` never become history,
 * because their sequence number is not a slot.
 */
export class Retention {
  readonly #historyBytesMax: number;
  readonly #keptKinds: ReadonlySet<number>;
  /** For each instance and kind: the size of each live record by sequence number; null until it is known. */
  readonly #liveRecordSizes: Map<number, Map<SequenceNumber, number | null>> = new Map();
  readonly #watermarks: Map<InstanceId, SequenceNumber> = new Map();
  readonly #evictedUpTo: Map<InstanceId, SequenceNumber> = new Map();
  #history: Retirement[] = [];
  #historyBytes = 0;
  #nextNumber = 0;

  constructor(historyBytesMax: number, keptKinds: readonly number[]) {
    this.#historyBytesMax = historyBytesMax;
    this.#keptKinds = new Set(keptKinds);
  }

  /** Restores the stored watermarks and history on opening. Retirements must be given in order. */
  restore(watermarks: readonly Watermark[], history: readonly Retirement[]): void {
    for (const { instance, seq } of watermarks) this.#watermarks.set(instance, seq);
    this.#history = [...history];
    this.#historyBytes = history.reduce((sum, retirement) => sum + retirement.bytes, 0);
    this.#nextNumber = (history.at(-1)?.number ?? -1) + 1;
  }

  get historyBytes(): number {
    return this.#historyBytes;
  }

  /** The pieces of history whose eviction has not begun, oldest first. */
  get history(): readonly Retirement[] {
    return this.#history;
  }

  get liveRecords(): number {
    let count = 0;
    for (const lane of this.#liveRecordSizes.values()) count += lane.size;
    return count;
  }

  /** Whether a stable checkpoint covers the record. */
  isRetired(key: LogKey): boolean {
    return !this.#keptKinds.has(key.kind) && key.seq <= (this.#watermarks.get(key.instance) ?? -1);
  }

  /**
   * Registers a live record; `bytes` is null if its size is unknown. Returns false if it replaces a record.
   */
  add(key: LogKey, bytes: number | null): boolean {
    const laneId = laneOf(key);
    const lane = this.#liveRecordSizes.get(laneId) ?? new Map<SequenceNumber, number | null>();
    this.#liveRecordSizes.set(laneId, lane);
    const isNew = !lane.has(key.seq);
    lane.set(key.seq, bytes);
    return isNew;
  }

  /** Sets the size of a live record once it has been read. */
  measured(key: LogKey, bytes: number): void {
    const lane = this.#liveRecordSizes.get(laneOf(key));
    if (lane?.has(key.seq)) lane.set(key.seq, bytes);
  }

  /**
   * Instance and kind of all live records, in key order, each with the first sequence number that can be
   * live.
   */
  lanes(): { readonly instance: InstanceId; readonly kind: number; readonly firstSeq: SequenceNumber }[] {
    const lanes = [...this.#liveRecordSizes.keys()].sort((a, b) => a - b);
    return lanes.map((laneId) => {
      const instance = laneId >>> 8;
      const kind = laneId & 0xff;
      const firstSeq = this.#keptKinds.has(kind) ? 0 : (this.#watermarks.get(instance) ?? -1) + 1;
      return { instance, kind, firstSeq };
    });
  }

  /** The highest retired sequence number of each instance. */
  watermarks(): Watermark[] {
    return [...this.#watermarks].map(([instance, seq]) => ({ instance, seq }));
  }

  /**
   * Makes live records history and returns the piece of history that has changed, and whether it is new.
   * `measure` tells the size of a record that was never read.
   */
  retire(
    watermarks: readonly Watermark[],
    measure: (key: LogKey) => number,
  ): { readonly piece: Retirement; readonly isNew: boolean } | null {
    const advanced = watermarks.filter(({ instance, seq }) => seq > (this.#watermarks.get(instance) ?? -1));
    if (advanced.length === 0) return null;
    let bytes = 0;
    for (const { instance, seq } of advanced) {
      this.#watermarks.set(instance, seq);
      bytes += this.#forget(instance, seq, measure);
    }
    const next = this.#nextNumber;
    const piece = this.#pieceFor(advanced, bytes);
    this.#history.push(piece);
    this.#historyBytes += bytes;
    return { piece, isNew: piece.number === next };
  }

  /** Removes and returns the oldest piece of history, even the only one, if history exceeds its limit. */
  takeExcess(): Retirement | null {
    if (this.#historyBytes <= this.#historyBytesMax) return null;
    const oldest = this.#history.shift();
    if (oldest === undefined) return null;
    this.#historyBytes -= oldest.bytes;
    return oldest;
  }

  /**
   * The spans of log records to delete for a piece of history: for each instance, from after the last evicted
   * record up to the piece's watermark.
   */
  evict(piece: Retirement): Span[] {
    return piece.watermarks.map(({ instance, seq }) => {
      const first = (this.#evictedUpTo.get(instance) ?? -1) + 1;
      this.#evictedUpTo.set(instance, seq);
      return { instance, first, last: seq };
    });
  }

  /** Whether records of this kind stay until overwritten. */
  isKept(kind: number): boolean {
    return this.#keptKinds.has(kind);
  }

  #forget(instance: InstanceId, seq: SequenceNumber, measure: (key: LogKey) => number): number {
    let bytes = 0;
    for (const [laneId, lane] of this.#liveRecordSizes) {
      const kind = laneId & 0xff;
      if (laneId >>> 8 !== instance || this.#keptKinds.has(kind)) continue;
      for (const [recordSeq, known] of lane) {
        if (recordSeq > seq) continue;
        bytes += diskBytes(known ?? measure({ instance, kind, seq: recordSeq }));
        lane.delete(recordSeq);
      }
      if (lane.size === 0) this.#liveRecordSizes.delete(laneId);
    }
    return bytes;
  }

  /**
   * Returns the piece of history for a retirement. A small retirement is merged into the newest piece, which
   * bounds the number of pieces.
   */
  #pieceFor(advanced: readonly Watermark[], bytes: number): Retirement {
    const newest = this.#history.at(-1);
    if (newest === undefined || newest.bytes + bytes > this.#historyBytesMax / HISTORY_PIECE_COUNT) {
      return { number: this.#nextNumber++, watermarks: advanced, bytes };
    }
    this.#history.pop();
    const merged = new Map(newest.watermarks.map(({ instance, seq }) => [instance, seq]));
    for (const { instance, seq } of advanced) merged.set(instance, seq);
    const watermarks = [...merged].map(([instance, seq]) => ({ instance, seq }));
    return { number: newest.number, watermarks, bytes: newest.bytes + bytes };
  }
}

/** Packs a record's instance and kind into one number. The records with the same number form a lane. */
function laneOf(key: LogKey): number {
  return key.instance * 256 + key.kind;
}

function diskBytes(valueBytes: number): number {
  const bytes = valueBytes + RECORD_OVERHEAD_BYTES;
  return bytes <= INLINE_BYTES_MAX ? bytes : Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;
}
