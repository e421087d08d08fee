import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { type Rules, rulesOf } from "../../../kernel/rules.ts";
import { DEFAULT_RETENTION, type Parameters } from "../../../parameters.ts";
import { labelOfReader } from "../../../service/interface/event-readers.ts";
import type { ServiceEvent } from "../../../service/interface/invocation.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { configuredLimits } from "../retention/retention.ts";
import { type DirectPart, Part } from "../tree/tree-parts.ts";
import { FILTER_BYTES_MAX } from "./event-questions.ts";
import { EVENT_QUOTAS, EventQuotas } from "./event-quotas.ts";
import { type EventRecords, type Header, LOG_TAG } from "./event-records.ts";
import { openRecords } from "./level-9/open-records.ts";

/** Number of the newest events whose keys are also in memory, where many filters can be tried cheaply. */
export const RECENT_KEYS = 1_024;
/** What the quota counts for the header of an event. */
const HEADER_BYTES = 12;
/**
 * The key of the entry that stores the marks `#end`, `#expiredUpTo` and `#deletedUpTo`, and after a restore
 * also `#shift` and `#restoreMark`, which a last byte for `#hasRestricted` may follow. The first event or a
 * restore creates the entry.
 */
const MARKS_KEY = new Uint8Array(0);
/** The key of the entry with the last `eventsAfter` whose erasure is complete. */
const ERASED_KEY = new Uint8Array(2);
/**
 * The log stores an eighth more than its retention limits demand, so that new events do not at once delete
 * the events that a slow reader is about to read.
 */
const STORED_PER_KEPT = 1.125;
/**
 * One trimming passes as many bytes as were appended since the last, and then 8 MiB, of which an event counts
 * as at least 4 KiB.
 */
const TRIM_WORK = { bytes: 8_388_608, eventBytesMin: 4_096 } as const;

/** A place in the log: the number of events before it, and their size. */
interface Mark {
  readonly count: number;
  readonly bytes: number;
}

const LOG_START: Mark = { count: 0, bytes: 0 };

/**
 * The events that commands have emitted, numbered from 1, in the state's tree. Old events are deleted as new
 * ones come.
 */
export class EventLog implements DirectPart {
  readonly part: Part = Part.Events;
  /** Is told each new event. Only a replay sets it. */
  onAppend: ((event: ServiceEvent, number: number) => void) | undefined = undefined;
  readonly #configuredLimit: Mark;
  readonly #rules: Rules;
  /** The log's entries in the state tree; null before {@link open}. */
  #entries: Entries | null = null;
  /** An event's label is the tag of its writer's quota, or 0. */
  #records: EventRecords | null = null;
  #quotas: EventQuotas | null = null;
  #hasUnwrittenMarks = false;
  #end = LOG_START;
  #expiredUpTo = LOG_START;
  #deletedUpTo = LOG_START;
  /** An event's number minus the number in the keys of its entries. Only restores raise the shift. */
  #shift = 0;
  #restoreMark = 0;
  #hasRestricted = false;
  /**
   * The keys of the newest events, indexed by event number modulo `RECENT_KEYS`. A key is truncated to one
   * byte more than the longest filter, so filters match as they would on the whole key.
   */
  readonly #recentKeys: Uint8Array[] = [];
  /** The readers of the same events. */
  readonly #recentReaders: (ReadonlySet<string> | undefined)[] = [];
  /** The number of events when the log was opened. `#recentKeys` has no keys of those events. */
  #openedAt = 0;
  /** The retention of the last trimming. It serves only estimates, because a restart forgets it. */
  #bytesKept: number;
  /** The log's size at the last trimming. */
  #trimmedAtBytes = 0;
  readonly #lastToErase: number;
  #isErasing = false;

  /** {@link append} limits the number of events, and {@link trim} their size. */
  constructor(parameters: Partial<Parameters>) {
    this.#rules = rulesOf(parameters);
    this.#lastToErase = parameters.retention?.eventsAfter ?? 0;
    const { eventsKept: count = DEFAULT_RETENTION.eventsKept } = parameters;
    this.#bytesKept = configuredLimits(parameters).events;
    this.#configuredLimit = { count, bytes: this.#bytesKept };
  }

  /** The number of the newest event; 0 if there is none. */
  get count(): number {
    return this.#end.count;
  }

  /** The number of the newest event that the retention no longer covers. */
  get expired(): number {
    return this.#expiredUpTo.count;
  }

  /** The number of the newest event that is no longer stored. At most {@link expired}. */
  get deleted(): number {
    return this.#deletedUpTo.count;
  }

  /** The number of the newest event directly after the last restore; 0 if the log was never restored. */
  get restoreMark(): number {
    return this.#restoreMark;
  }

  /** The number before that of the first event, even if that event has expired. Only restores raise it. */
  get origin(): number {
    return this.#shift;
  }

  /** Whether any event has named its readers, even one that has expired since. */
  get hasRestricted(): boolean {
    return this.#hasRestricted;
  }

  /**
   * The events that are kept for their writers after they have left the log; null if the log has no quotas.
   */
  get quotas(): Pick<EventQuotas, "covers" | "after"> | null {
    return this.#quotas;
  }

  /** An estimate of how many events the retention covers, if their sizes stay as they are. */
  get capacity(): number {
    const count = this.count - this.expired;
    const bytes = this.retainedBytes;
    return count === 0
      ? this.#configuredLimit.count
      : Math.min(this.#configuredLimit.count, (this.#bytesKept * count) / bytes);
  }

  /** The size of all events that were ever appended. */
  get appendedBytes(): number {
    return this.#end.bytes;
  }

  /** The size of the events that the retention covers. */
  get retainedBytes(): number {
    return this.#end.bytes - this.#expiredUpTo.bytes;
  }

  /** The size of all stored events, with their headers and the writers' quotas. */
  get storedBytes(): number {
    const headerBytes = (this.count - this.deleted) * HEADER_BYTES;
    return this.#end.bytes - this.#deletedUpTo.bytes + headerBytes + (this.#quotas?.bytes ?? 0);
  }

  /** Whether events up to the retention's `eventsAfter` may still be stored. */
  get isErasing(): boolean {
    return this.#isErasing;
  }

  /** Whether {@link trim} has work. */
  needsTrim(bytesKept: number): boolean {
    return (
      this.#isErasing ||
      this.#exceedsBytes(this.#expiredUpTo, bytesKept) ||
      this.#mayDelete(bytesKept) ||
      this.#quotas?.above(bytesKept) !== undefined
    );
  }

  /** To be called after each entry. Expires and deletes events beyond a retention, with bounded work. */
  trim(bytesKept: number): void {
    const appended = this.#end.bytes - this.#trimmedAtBytes;
    this.#trimmedAtBytes = this.#end.bytes;
    this.#bytesKept = bytesKept;
    if (this.#isErasing) repeat(0, () => this.#eraseOne());
    if (this.#end.count === 0 || !this.needsTrim(bytesKept)) return;

    this.#hasUnwrittenMarks = true;
    repeat(appended, () => (this.#exceedsBytes(this.#expiredUpTo, bytesKept) ? this.#expireOldest() : 0));
    repeat(appended, () => (this.#mayDelete(bytesKept) ? this.#deleteOldest() : 0));
    repeat(appended, () => this.#quotas?.above(bytesKept)?.deleteOldest() ?? 0);
  }

  open(entries: Entries): void {
    this.#entries = entries;
    this.#hasUnwrittenMarks = false;
    const marks = entries.get(MARKS_KEY);
    const input = marks === undefined ? null : new Reader(marks);
    const read = (): Mark => (input === null ? LOG_START : { count: input.u48(), bytes: input.u48() });
    this.#end = read();
    this.#expiredUpTo = read();
    this.#deletedUpTo = read();
    [this.#shift, this.#restoreMark] = input?.remaining ? [input.u48(), input.u48()] : [0, 0];
    this.#hasRestricted = input?.remaining ? input.flag() : false;
    const next = { number: this.count + 1 - this.#shift, start: this.#end.bytes };
    this.#records = openRecords(entries, { tag: LOG_TAG, next }, this.deleted + 1 - this.#shift, this.#rules);
    if (this.#configuredLimit.count >= EVENT_QUOTAS.perRetention)
      this.#quotas = new EventQuotas(entries, this.#configuredLimit, this.deleted, this.#rules);
    this.#trimmedAtBytes = this.#end.bytes;
    this.#openedAt = this.count;
    const erased = this.#lastToErase === 0 ? undefined : entries.get(ERASED_KEY);
    this.#isErasing = this.#lastToErase !== (erased === undefined ? 0 : new Reader(erased).u48());
  }

  /**
   * Gives the stored events the numbers that follow `last`, which must be above {@link count}. Every lower
   * number then counts as expired, so a reader cannot continue from a position of the exported cluster.
   */
  renumberAfter(last: number): void {
    const step = last - this.deleted;
    const moved = ({ count, bytes }: Mark): Mark => ({ count: count + step, bytes });
    this.#end = moved(this.#end);
    this.#expiredUpTo = moved(this.#expiredUpTo);
    this.#deletedUpTo = moved(this.#deletedUpTo);
    this.#shift += step;
    this.#quotas?.expireAll(last);
    this.#quotas?.flush();
    this.#restoreMark = this.count;
    this.#openedAt = this.count;
    this.#writeMarks();
  }

  /**
   * The event's key must not change afterwards. An event without a key gets no quota, because no filter could
   * tell it from the events of other writers.
   */
  append(event: ServiceEvent, writer?: Digest): void {
    const { key } = event;
    const quota = writer !== undefined && key.length > 0 ? this.#quotas?.shareOf(writer) : undefined;
    const bytes = this.#stored.add(event, quota?.tag ?? 0);
    quota?.count(bytes);
    this.#end = { count: this.#end.count + 1, bytes: this.#end.bytes + bytes };
    this.#recentKeys[this.count % RECENT_KEYS] =
      key.length > FILTER_BYTES_MAX ? key.slice(0, FILTER_BYTES_MAX + 1) : key;
    this.#recentReaders[this.#end.count % RECENT_KEYS] =
      event.readers && new Set(event.readers.map(labelOfReader));
    this.onAppend?.(event, this.count);
    this.#hasRestricted ||= event.readers !== undefined;
    const kept = this.#configuredLimit.count;
    while (this.#exceedsCount(this.#expiredUpTo, kept)) this.#expireOldest();
    // The factor is exact in binary, so all replicas compute the same product.
    while (this.#exceedsCount(this.#deletedUpTo, Math.ceil(kept * STORED_PER_KEPT))) this.#deleteOldest();
    this.#hasUnwrittenMarks = true;
  }

  /** Writes the marks and the newest events, which the log keeps in memory between checkpoints. */
  flush(): void {
    if (!this.#hasUnwrittenMarks) return;
    this.#stored.flush();
    this.#quotas?.flush();
    this.#writeMarks();
    this.#hasUnwrittenMarks = false;
  }

  /** The key of an event, if the key is in memory. */
  recentKey(number: number): Uint8Array | undefined {
    const isRecent = number > this.#openedAt && number > this.count - RECENT_KEYS;
    return isRecent ? this.#recentKeys[number % RECENT_KEYS] : undefined;
  }

  /** The readers of an event that has a {@link recentKey}; undefined if it names none. */
  recentReaders(number: number): ReadonlySet<string> | undefined {
    return this.#recentReaders[number % RECENT_KEYS];
  }

  /** The size of the stored events `after` + 1 to `last`. */
  bytesOf(after: number, last: number): number {
    return this.#header(last).end - this.#header(after + 1).start;
  }

  /** A stored event, encoded. The bytes are valid until the log changes. */
  read(number: number): Uint8Array {
    return this.#stored.read(number - this.#shift);
  }

  get #stored(): EventRecords {
    return present(this.#records ?? undefined, "a log with events is open");
  }

  #writeMarks(): void {
    const marks = Writer.pooled(48);
    for (const { count, bytes } of [this.#end, this.#expiredUpTo, this.#deletedUpTo])
      marks.u48(count).u48(bytes);
    if (this.#restoreMark > 0 || this.#hasRestricted) marks.u48(this.#shift).u48(this.#restoreMark);
    if (this.#hasRestricted) marks.u8(1);
    present(this.#entries, "a log with events is open").put(MARKS_KEY, marks.finish());
  }

  /** Returns the event's size. */
  #expireOldest(): number {
    const count = this.#expiredUpTo.count + 1;
    const { start, end } = this.#header(count);
    this.#expiredUpTo = { count, bytes: end };
    return end - start;
  }

  /** Returns the event's size. */
  #deleteOldest(): number {
    const number = this.#deletedUpTo.count + 1;
    const header = this.#header(number);
    const { start, end, label: tag } = header;
    if (tag === 0) this.#quotas?.expireAll(number);
    else this.#quotas?.take(tag, { number, encoded: this.#stored.read(number - this.#shift, header) });
    this.#stored.deleteOldest(number - this.#shift, header);
    this.#deletedUpTo = { count: number, bytes: end };
    return end - start;
  }

  /** Returns the size of the erased event, or 0 when the erasure is complete. */
  #eraseOne(): number {
    this.#hasUnwrittenMarks = true;
    if (this.deleted < Math.min(this.#lastToErase, this.count)) {
      if (this.expired === this.deleted) this.#expireOldest();
      return this.#deleteOldest();
    }
    const bytes = this.#quotas?.eraseOne(this.#lastToErase) ?? 0;
    if (bytes > 0) return bytes;
    this.#stored.eraseBefore(this.deleted + 1 - this.#shift);
    this.#entries?.put(ERASED_KEY, new Writer(6).u48(this.#lastToErase).finish());
    this.#isErasing = false;
    return 0;
  }

  #mayDelete(bytesKept: number): boolean {
    const hasExpired = this.#deletedUpTo.count < this.#expiredUpTo.count;
    return hasExpired && this.#exceedsBytes(this.#deletedUpTo, Math.ceil(bytesKept * STORED_PER_KEPT));
  }

  /** Only a retention of 0 drops the newest event. */
  #exceedsBytes(from: Mark, bytesMax: number): boolean {
    return this.#end.bytes - from.bytes > bytesMax && (bytesMax === 0 || this.#end.count - from.count > 1);
  }

  /** Whether there are more events after the mark `from` than `countMax`. A single event is never too many. */
  #exceedsCount(from: Mark, countMax: number): boolean {
    return this.#end.count - from.count > Math.max(1, countMax);
  }

  #header(number: number): Header {
    return this.#stored.header(number - this.#shift);
  }
}

/** Repeats a step, which returns the size of an event or 0 at the end, within `TRIM_WORK`. */
function repeat(appendedBytes: number, step: () => number): void {
  for (let credit = appendedBytes, work = 0; work < TRIM_WORK.bytes;) {
    const bytes = step();
    if (bytes === 0) return;
    if (credit > 0) credit -= bytes;
    else work += Math.max(bytes, TRIM_WORK.eventBytesMin);
  }
}
