import type { ServiceEvent } from "../../../service/interface/invocation.ts";
import { Reader } from "../../../wire/reader.ts";
import { writeEvent } from "./event-questions.ts";
import { type SegmentEntries, Segments } from "./segments.ts";

/** Where an event's bytes begin and end among those of all events, and the label with which it was added. */
export interface Header {
  readonly start: number;
  readonly end: number;
  readonly label: number;
}

/** Events with consecutive numbers, in the state's tree: those of the log, or those of one writer's quota. */
export interface EventRecords {
  /** Stores an event, which may be encoded, under the next number. Returns its encoded size. */
  add(event: ServiceEvent | Uint8Array, label: number): number;
  header(number: number): Header;
  /** The encoded event. The bytes are valid until the records change. */
  read(number: number, header?: Header): Uint8Array;
  deleteOldest(number: number, header: Header): void;
  /** Removes the deleted events that still share an entry with the event `first`, the oldest that is stored. */
  eraseBefore(first: number): void;
  /** Writes what is kept in memory between checkpoints. */
  flush(): void;
}

/** Whose records are opened, and the number and the `start` of the next event. */
export interface RecordsOptions {
  /** The tag of a quota, or `LOG_TAG`. */
  readonly tag: number;
  readonly next: { readonly number: number; readonly start: number };
}

export const LOG_TAG = 0;

/** An event's start (48 bits), size (32) and label (48). */
const HEADER_BYTES = 16;
/**
 * Each checkpoint writes the open segments again, so only the log's events have large ones. The sizes leave room
 * for what the tree and the disk add, within 4 and 64 KiB.
 */
const SEGMENT_BYTES = { small: 3_840, large: 65_280 } as const;
/** The first byte of all keys, which have 3 or 9 bytes. No other key of the events' part has such a length. */
const SEGMENTS = 0xff;
const Stream = { Headers: 0, Events: 1 } as const;

/**
 * Stores the encoded events one after the other in one stream of segments, and their headers in a second. Headers
 * have one size, so an event is found by its number, and sizes are known without reading events.
 */
export class SegmentedRecords implements EventRecords {
  readonly #headers: Segments;
  readonly #events: Segments;

  constructor(entries: SegmentEntries, { tag, next }: RecordsOptions) {
    this.#headers = new Segments(entries, {
      name: Uint8Array.of(SEGMENTS, tag, Stream.Headers),
      segmentBytes: SEGMENT_BYTES.small,
      origin: next.number * HEADER_BYTES,
    });
    this.#events = new Segments(entries, {
      name: Uint8Array.of(SEGMENTS, tag, Stream.Events),
      segmentBytes: tag === LOG_TAG ? SEGMENT_BYTES.large : SEGMENT_BYTES.small,
      origin: next.start,
    });
  }

  /** The number of the oldest event, or of the next one if there is none. */
  get first(): number {
    return this.#headers.start / HEADER_BYTES;
  }

  add(event: ServiceEvent | Uint8Array, label: number): number {
    const start = this.#events.end;
    writeEvent(event, this.#events.out);
    const size = this.#events.end - start;
    this.#events.commit();
    this.#headers.out.u48(start).u32(size).u48(label);
    this.#headers.commit();
    return size;
  }

  header(number: number): Header {
    const input = new Reader(this.#headers.read(number * HEADER_BYTES, (number + 1) * HEADER_BYTES));
    const start = input.u48();
    return { start, end: start + input.u32(), label: input.u48() };
  }

  read(number: number, { start, end }: Header = this.header(number)): Uint8Array {
    return this.#events.read(start, end);
  }

  deleteOldest(number: number, { end }: Header): void {
    this.#headers.deleteBefore((number + 1) * HEADER_BYTES);
    this.#events.deleteBefore(end);
  }

  eraseBefore(): void {
    this.#headers.erase();
    this.#events.erase();
  }

  flush(): void {
    this.#headers.flush();
    this.#events.flush();
  }
}
