import type { Digest } from "../../../kernel/ids.ts";
import type { Rules } from "../../../kernel/rules.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { keyOfEvent } from "./event-questions.ts";
import type { EventRecords, Header } from "./event-records.ts";
import { openRecords } from "./level-9/open-records.ts";
import { LostPrefixes } from "./lost-prefixes.ts";

/** A number of events, and their size. */
export interface Amount {
  readonly count: number;
  readonly bytes: number;
}

/** An encoded event with its number. */
export interface KeptEvent {
  readonly number: number;
  readonly encoded: Uint8Array;
}

/**
 * The newest events of one identity that have left the log, and a summary of the identity's deleted events.
 */
export class WriterQuota {
  /** Marks the identity's events in the log. At least 1. */
  readonly tag: number;
  identity: Digest = "";
  /** The events with this tag that are still in the log. */
  readonly #inLog = { count: 0, bytes: 0 };
  readonly lost: LostPrefixes = new LostPrefixes();
  readonly #entries: Entries;
  readonly #limit: Amount;
  /** An event's label is its number in the log. */
  readonly #records: EventRecords;
  /** The kept events are the records from `#first` to before `#end`. */
  #first = 0;
  #end = 0;
  /** The size of the kept events. */
  bytes = 0;

  /** The key of the quota's own entry is its tag. */
  constructor(entries: Entries, tag: number, limit: Amount, rules: Rules) {
    this.tag = tag;
    this.#entries = entries;
    this.#limit = limit;
    const saved = entries.get(Uint8Array.of(tag));
    if (saved !== undefined) this.#load(new Reader(saved));
    this.#records = openRecords(entries, { tag, next: { number: this.#end, start: 0 } }, this.#first, rules);
  }

  #load(input: Reader): void {
    this.identity = input.digest();
    this.#inLog.count = input.u48();
    this.#inLog.bytes = input.u48();
    this.#first = input.u48();
    this.#end = input.u48();
    this.bytes = input.u48();
    this.lost.read(input);
  }

  /** Counts a new event of the log. */
  count(bytes: number): void {
    this.#inLog.count += 1;
    this.#inLog.bytes += bytes;
  }

  /**
   * Takes an event that leaves the log. The event is kept unless newer events of the identity fill the quota.
   */
  take({ number, encoded }: KeptEvent): void {
    const { count, bytes } = this.#limit;
    const isKept = this.#inLog.count <= count && this.#inLog.bytes <= bytes;
    this.#inLog.count -= 1;
    this.#inLog.bytes -= encoded.length;
    if (!isKept) return this.lost.add(keyOfEvent(encoded), number);
    this.#records.add(encoded, number);
    this.#end += 1;
    this.bytes += encoded.length;
    while (this.#end - this.#first > count || this.bytes > bytes) this.deleteOldest();
  }

  /** The kept events with numbers above `after`, oldest first. The bytes are valid until the log changes. */
  *after(after: number): Generator<KeptEvent, undefined> {
    let low = this.#first;
    let high = this.#end;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.#records.header(middle).label > after) high = middle;
      else low = middle + 1;
    }
    for (; low < this.#end; low += 1) yield this.#read(low);
  }

  flush(): void {
    this.#records.flush();
    const out = new Writer(128).digest(this.identity).u48(this.#inLog.count).u48(this.#inLog.bytes);
    this.lost.write(out.u48(this.#first).u48(this.#end).u48(this.bytes));
    this.#entries.put(Uint8Array.of(this.tag), out.finish());
  }

  /** Deletes the oldest kept event, and returns its size. */
  deleteOldest(): number {
    const header = this.#records.header(this.#first);
    const { number, encoded } = this.#read(this.#first, header);
    this.lost.add(keyOfEvent(encoded), number);
    this.#records.deleteOldest(this.#first, header);
    this.#first += 1;
    this.bytes -= encoded.length;
    return encoded.length;
  }

  /** Deletes the oldest kept event if its number is at most `last`. Returns the event's size, or else 0. */
  eraseOldest(last: number): number {
    if (this.#first < this.#end && this.#records.header(this.#first).label <= last)
      return this.deleteOldest();
    this.#records.eraseBefore(this.#first);
    return 0;
  }

  #read(place: number, header: Header = this.#records.header(place)): KeptEvent {
    return { number: header.label, encoded: this.#records.read(place, header) };
  }
}
