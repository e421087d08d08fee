import { rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { BoundedMap } from "@destiny/core/kernel/containers/bounded-map";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { syncPath } from "@destiny/system/files/background-writing";
import { replaceFile } from "@destiny/system/files/replace-file";
import { syncDirectory } from "@destiny/system/files/writing";
import { type DiskWatch, UNWATCHED } from "../file/disk-health.ts";
import { withAdvice } from "../file/opening-errors.ts";
import { SegmentFile } from "../file/segment-file.ts";
import { damageAt, readVerified, type SegmentIndex, scanSegment, segmentsIn } from "./segments.ts";

/**
 * The size at which a segment (one file of the log) is closed, after the slot that reaches this size. The
 * limit bounds the work of serving an old slot, for which the replica scans one segment.
 */
const SEGMENT_BYTES_MAX = 8_388_608;
/**
 * If the log's size limit is small, segments are made smaller so that at least this many fit. Deleting one
 * then removes only a small part of the log.
 */
const SEGMENTS_MIN = 8;
/** The number of buffered bytes at which a write starts without waiting for the next checkpoint. */
const WRITE_BYTES = 1_048_576;
/** The most buffered bytes. Beyond this limit, execution blocks while they are written. */
const WAITING_BYTES_MAX = 67_108_864;
const CACHED_INDEXES = 16;

export interface AuditLogOptions {
  readonly dir: string;
  /** The size above which the oldest segments are deleted. With 0 nothing is kept. */
  readonly bytesMax: number;
  /**
   * The slot of the checkpoint from which the replica starts. Records of later slots are deleted, because
   * these slots execute again.
   */
  readonly restored: SequenceNumber;
  /** Called when more slots have become durable, so that a checkpoint that waits for them can be saved. */
  readonly stored: () => void;
  /** Called when the disk has refused a write. The replica must stop. */
  readonly failed: (reason: unknown) => void;
  readonly health?: DiskWatch;
}

/** The place of all records of one slot. */
export interface SlotExtent {
  readonly slot: SequenceNumber;
  readonly path: string;
  readonly start: number;
  readonly length: number;
}

/** The slots after `after`, up to and including `last`, which the log lacks. */
export interface Hole {
  readonly after: SequenceNumber;
  readonly last: SequenceNumber;
}

/**
 * The records of what a replica has executed, in append-only segments. The log is synced at checkpoints only,
 * and the store saves a checkpoint only after that sync. So a crash loses no record that the replay from the
 * saved checkpoint does not make again. All slots count from the genesis, so one log spans all epochs.
 */
export class AuditLog {
  readonly #options: AuditLogOptions;
  readonly #segments: SegmentFile[];
  readonly #indexes = new BoundedMap<SegmentFile, SegmentIndex>(CACHED_INDEXES);
  /** The segments that are still open or not yet durable, oldest first. */
  readonly #unsynced = new Map<SegmentFile, SegmentIndex>();
  /** The segment that takes the next slot; null if the next slot begins a new segment. */
  #current: SegmentFile | null = null;
  #hasNewFiles = false;
  #bytesMax: number;
  /** Whether a lower limit waits for the deletion of segments. */
  #isLowered = false;
  #end: SequenceNumber;
  #syncUpToSlot: SequenceNumber;
  #durableSlot: SequenceNumber;
  #backgroundWrite: Promise<void> | null = null;
  /** The highest slot from which a reader has wanted records since the log was opened. */
  #wantedSlot: SequenceNumber = 0;
  #hasFailed = false;
  #isClosed = false;

  /** @throws ConfigurationError when the files cannot be read or cut */
  constructor(options: AuditLogOptions) {
    const { dir, restored, bytesMax } = options;
    this.#options = options;
    this.#bytesMax = bytesMax;
    this.#segments = withAdvice(dir, () => cutAfter(options, bytesMax === 0 ? 0 : restored));
    this.#end = restored + 1;
    this.#syncUpToSlot = restored;
    this.#durableSlot = restored;
  }

  /** The size of the log's files. */
  get bytes(): number {
    return this.#segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The oldest slot that the log has, and whether a reader has come that far. Such a reader can go on without a gap. */
  get reach(): { readonly firstSlot: SequenceNumber; readonly isFollowed: boolean } {
    const firstSlot = this.#segments[0]?.number ?? this.#end;
    return { firstSlot, isFollowed: this.#wantedSlot >= firstSlot };
  }

  /** The slot after the last one that was appended or skipped. */
  get end(): SequenceNumber {
    return this.#end;
  }

  /**
   * Appends all records of a slot, unless the log has the slot already. The slots between `end` and this slot
   * have no records.
   */
  append(slot: SequenceNumber, parts: readonly Uint8Array[]): void {
    if (slot < this.#end) return;
    if (this.#bytesMax > 0) this.#failOnError(() => this.#addSlot(slot, parts));
    this.#end = slot + 1;
  }

  /** Replaces the option `bytesMax`. What exceeds a lower limit is deleted in the background. */
  limit(bytesMax: number): void {
    const isLower = bytesMax < this.#bytesMax;
    this.#bytesMax = bytesMax;
    if (!isLower || this.#isClosed || this.bytes <= bytesMax) return;
    if ((this.#current?.bytes ?? 0) > bytesMax) this.#current = null;
    this.#isLowered = true;
    this.#startBackgroundWrite();
  }

  /** Leaves a hole from `end` up to and including this slot. */
  skip(slot: SequenceNumber): void {
    if (slot < this.#end) return;
    this.#current = null;
    this.#end = slot + 1;
  }

  /** Begins to make all appended slots durable, and returns the last of them. */
  beginSync(): SequenceNumber {
    this.#syncUpToSlot = this.#end - 1;
    this.#startBackgroundWrite();
    return this.#syncUpToSlot;
  }

  /**
   * Whether the records up to `slot`, which `beginSync` has returned, are durable. With `isUrgent`, blocks until
   * they are.
   */
  isDurable(slot: SequenceNumber, isUrgent: boolean): boolean {
    if (this.#durableSlot < slot && isUrgent) {
      this.#failOnError(() => {
        for (const segment of this.#unsynced.keys()) segment.syncNow();
        syncDirectory(this.#options.dir);
        this.#durableSlot = Math.max(slot, this.#end - 1);
      });
    }
    return this.#durableSlot >= slot;
  }

  /**
   * The slots that have records, from a slot on, until the log ends or has a hole. Yields nothing if the log
   * lacks that slot.
   */
  *extents(from: SequenceNumber): Generator<SlotExtent> {
    this.#wantedSlot = Math.max(this.#wantedSlot, Math.min(from, this.#end));
    let at = this.#segments.findLastIndex(({ number }) => number <= from);
    for (let segment = this.#segments[at]; segment !== undefined; segment = this.#segments[at]) {
      const { slots, ends } = this.#indexOf(segment);
      for (let i = slots.findLastIndex((slot) => slot < from) + 1; i < slots.length; i += 1) {
        const start = ends[i - 1] ?? 0;
        yield { slot: slots[i] ?? 0, path: segment.path, start, length: (ends[i] ?? 0) - start };
      }
      at += 1;
      if (this.#segments[at]?.number !== (slots.at(-1) ?? -1) + 1) return;
    }
  }

  /** The slots that have records, from `last` backwards, until the log has a hole. Returns that hole. */
  *extentsBackFrom(last: SequenceNumber): Generator<SlotExtent, Hole> {
    let expected = last;
    for (const segment of this.#segments.filter(({ number }) => number <= last).reverse()) {
      const { slots, ends } = this.#indexOf(segment);
      const after = slots.at(-1) ?? segment.number - 1;
      if (after < expected) return { after, last: expected };
      for (let i = slots.findLastIndex((slot) => slot <= expected); i >= 0; i -= 1) {
        const start = ends[i - 1] ?? 0;
        yield { slot: slots[i] ?? 0, path: segment.path, start, length: (ends[i] ?? 0) - start };
      }
      expected = segment.number - 1;
    }
    return { after: 0, last: expected };
  }

  /**
   * Stores the records of the slots from `first` to the end of a hole, durably. A closed log ignores the
   * call.
   */
  fill(first: SequenceNumber, records: Uint8Array): void {
    if (this.#isClosed) return;
    const segment = new SegmentFile(this.#options.dir, "audit", first, records.length);
    this.#failOnError(() => {
      replaceFile(segment.path, records, 0o600);
      const at = this.#segments.findLastIndex((each) => each.number < first) + 1;
      this.#segments.splice(at, Number(this.#segments[at]?.number === first), segment);
    });
  }

  /**
   * Fills `target` with bytes of a segment that `extents` has named. Returns false if the disk does not have
   * them, or if a record among them is damaged.
   */
  read(path: string, start: number, target: Uint8Array): boolean {
    const segment = this.#segments.find((each) => each.path === path);
    if (segment === undefined || this.#isClosed) return false;
    this.#failOnError(() => segment.writeNow());
    try {
      target.set(readVerified(segment, this.#indexOf(segment), start, start + target.length));
      return true;
    } catch (error) {
      this.#options.health?.reportDamage(path, error);
      return false; // The reader asks another replica.
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#backgroundWrite;
    for (const segment of this.#unsynced.keys()) segment.close();
    this.#unsynced.clear();
  }

  #addSlot(slot: SequenceNumber, parts: readonly Uint8Array[]): void {
    const { dir } = this.#options;
    if (this.#current === null) {
      this.#current = SegmentFile.create(dir, "audit", this.#end);
      this.#unsynced.set(this.#current, { slots: [], ends: [] });
      this.#segments.push(this.#current);
      this.#hasNewFiles = true;
    }
    const segment = this.#current;
    const { slots, ends } = this.#indexOf(segment);
    segment.add(parts);
    slots.push(slot);
    ends.push(segment.bytes);
    if (segment.bytes >= Math.min(SEGMENT_BYTES_MAX, this.#bytesMax / SEGMENTS_MIN)) this.#current = null;
    if (segment.waitingBytes >= WRITE_BYTES) this.#startBackgroundWrite();
    let waitingBytes = 0;
    for (const each of this.#unsynced.keys()) waitingBytes += each.waitingBytes;
    if (waitingBytes > WAITING_BYTES_MAX) for (const each of this.#unsynced.keys()) each.writeNow();
  }

  #startBackgroundWrite(): void {
    if (!this.#hasFailed)
      this.#backgroundWrite ??= this.#writeInBackground().catch((error) => this.#fail(error));
  }

  async #writeInBackground(): Promise<void> {
    do {
      const wanted = this.#syncUpToSlot;
      const segments = [...this.#unsynced.keys()];
      const current = this.#current;
      const isLowered = this.#isLowered;
      this.#isLowered = false;
      await this.#timed(segments.map((segment) => segment.write()));
      if (wanted <= this.#durableSlot && !isLowered) continue;
      await this.#timed([...segments.map((segment) => segment.syncData()), this.#syncFolder()]);
      for (const segment of segments) if (segment !== current) this.#closeSegment(segment);
      this.#durableSlot = Math.max(this.#durableSlot, wanted);
      this.#options.stored();
      await this.#deleteExcess();
    } while ((this.#syncUpToSlot > this.#durableSlot || this.#isLowered) && !this.#hasFailed);
    this.#backgroundWrite = null;
  }

  #timed(writes: readonly Promise<void>[]): Promise<unknown> {
    return (this.#options.health ?? UNWATCHED).timed(Promise.all(writes));
  }

  async #syncFolder(): Promise<void> {
    if (!this.#hasNewFiles) return;
    this.#hasNewFiles = false;
    await syncPath(this.#options.dir);
  }

  #closeSegment(segment: SegmentFile): void {
    this.#indexes.set(segment, this.#indexOf(segment));
    this.#unsynced.delete(segment);
    segment.close();
  }

  async #deleteExcess(): Promise<void> {
    let excess = this.#segments.reduce((sum, { bytes }) => sum + bytes, -this.#bytesMax);
    while (excess > 0 && this.#segments.length > this.#unsynced.size) {
      const { path, bytes } = this.#segments.shift() as SegmentFile;
      excess -= bytes;
      await this.#timed([rm(path, { force: true })]);
    }
  }

  #indexOf(segment: SegmentFile): SegmentIndex {
    const known = this.#unsynced.get(segment) ?? this.#indexes.get(segment);
    if (known !== undefined) return known;
    try {
      const index = scanSegment(segment);
      if (index.damagedAt !== null)
        this.#options.health?.reportDamage(segment.path, damageAt(index.damagedAt));
      this.#indexes.set(segment, index);
      return index;
    } catch (error) {
      this.#options.health?.reportDamage(segment.path, error);
      return { slots: [], ends: [] }; // A file that cannot be read is a hole.
    }
  }

  #failOnError(work: () => void): void {
    try {
      if (!this.#hasFailed) work();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(reason: unknown): void {
    this.#hasFailed = true;
    this.#options.failed(reason);
  }
}

/** Deletes the records after a slot, with any torn tail, and returns the segments that remain. */
function cutAfter({ dir, health }: AuditLogOptions, last: SequenceNumber): SegmentFile[] {
  const found = segmentsIn(dir);
  const kept = found.filter(({ number }) => number <= last);
  for (const { path } of found.slice(kept.length)) rmSync(path);
  const newest = kept.at(-1);
  if (newest !== undefined) {
    const { ends, mayBeCut, damagedAt } = scanSegment(newest, last);
    if (damagedAt !== null) health?.reportDamage(newest.path, damageAt(damagedAt));
    // A replica that has crashed and then fetched a later state may have written only a part of its last
    // slot.
    newest.cut(ends.at(mayBeCut ? -2 : -1) ?? 0);
  }
  if (found.length > kept.length) syncDirectory(dir);
  return kept;
}
