import { joinBytes } from "../../../kernel/bytes.ts";
import type { Digest } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { keyOfEvent } from "./event-questions.ts";
import { EventRecords } from "./event-records.ts";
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

/** A record begins with the event's number and length. */
const HEADER_BYTES = 10;

/**
 * The newest events of one identity that have left the log, and a summary of the identity's deleted events.
 */
export class WriterShare {
  /** Marks the identity's events in the log. At least 1. */
  readonly tag: number;
  identity: Digest = "";
  /** The events with this tag that are still in the log. */
  readonly inLog = { count: 0, bytes: 0 };
  readonly lost: LostPrefixes = new LostPrefixes();
  readonly #entries: Entries;
  readonly #limit: Amount;
  readonly #records: EventRecords;
  /** The kept events are the records from `#first` to before `#end`. */
  #first = 0;
  #end = 0;
  /** The size of the kept events. */
  bytes = 0;

  /** The keys of a share have 1 or 8 bytes, and those of the log have 0, 2 or 7. */
  constructor(entries: Entries, tag: number, limit: Amount) {
    this.tag = tag;
    this.#entries = entries;
    this.#limit = limit;
    const prefix = Uint8Array.of(tag);
    this.#records = new EventRecords({
      get: (key) => entries.get(joinBytes(prefix, key)),
      put: (key, value) => entries.put(joinBytes(prefix, key), value),
      delete: (key) => entries.delete(joinBytes(prefix, key)),
    });
    const saved = entries.get(prefix);
    if (saved === undefined) return;
    const input = new Reader(saved);
    this.identity = input.digest();
    this.inLog.count = input.u48();
    this.inLog.bytes = input.u48();
    this.#first = input.u48();
    this.#end = input.u48();
    this.bytes = input.u48();
    this.lost.read(input);
  }

  /**
   * Takes an event that leaves the log. The event is kept unless newer events of the identity fill the share.
   */
  take({ number, encoded }: KeptEvent): void {
    const { count, bytes } = this.#limit;
    const isKept = this.inLog.count <= count && this.inLog.bytes <= bytes;
    this.inLog.count -= 1;
    this.inLog.bytes -= encoded.length;
    if (!isKept) return this.lost.add(keyOfEvent(encoded), number);
    const record = new Writer(HEADER_BYTES + encoded.length).u48(number).bytes(encoded);
    this.#records.add(this.#end, record.finish());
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
      if (new Reader(this.#records.start(middle)).u48() > after) high = middle;
      else low = middle + 1;
    }
    for (; low < this.#end; low += 1) yield this.#read(low);
  }

  flush(): void {
    this.#records.flush();
    const out = new Writer(128).digest(this.identity).u48(this.inLog.count).u48(this.inLog.bytes);
    this.lost.write(out.u48(this.#first).u48(this.#end).u48(this.bytes));
    this.#entries.put(Uint8Array.of(this.tag), out.finish());
  }

  /** Deletes the oldest kept event, and returns its size. */
  deleteOldest(): number {
    const { number, encoded } = this.#read(this.#first);
    this.lost.add(keyOfEvent(encoded), number);
    this.#records.deleteOldest(this.#first, HEADER_BYTES + encoded.length);
    this.#first += 1;
    this.bytes -= encoded.length;
    return encoded.length;
  }

  /** Deletes the oldest kept event if its number is at most `last`. Returns the event's size, or else 0. */
  eraseOldest(last: number): number {
    if (this.#first < this.#end && this.#read(this.#first).number <= last) return this.deleteOldest();
    this.#records.eraseBefore(this.#first);
    return 0;
  }

  #read(place: number): KeptEvent {
    const start = this.#records.start(place);
    const input = new Reader(start);
    const number = input.u48();
    const length = input.u32();
    return {
      number,
      encoded: this.#records.whole(place, start, HEADER_BYTES + length).subarray(HEADER_BYTES),
    };
  }
}
