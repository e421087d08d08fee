import { BoundedMap } from "../../../kernel/containers/bounded-map.ts";
import { present } from "../../../kernel/invariant.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";

/** Enough for the places at which events expire and are deleted, and for a reader's. */
const REMEMBERED_SEGMENTS = 4;

export type SegmentEntries = Pick<Entries, "get" | "put" | "delete">;

export interface SegmentsOptions {
  /** The key of the entry with the stream's start and end. A segment's key adds the segment's number. */
  readonly name: Uint8Array;
  readonly segmentBytes: number;
  /** The first position, if the stream has never been written. */
  readonly origin: number;
}

/**
 * A stream of bytes that grows at its end and is deleted from its start. Segment n has the positions from
 * n × `segmentBytes` on, and is one entry of the tree. It is stored when it is full, and until then at each
 * {@link flush}. A stored segment lacks the bytes that were deleted before, so positions count from its end.
 */
export class Segments {
  readonly #entries: SegmentEntries;
  readonly #name: Uint8Array;
  readonly #segmentBytes: number;
  #start: number;
  /** The bytes after the last full segment, from the position `#openAt` on. */
  #open = new Writer(0);
  #openAt: number;
  #hasChanged = false;
  #remembered = new BoundedMap<number, Uint8Array>(REMEMBERED_SEGMENTS);

  constructor(entries: SegmentEntries, { name, segmentBytes, origin }: SegmentsOptions) {
    this.#entries = entries;
    this.#name = name;
    this.#segmentBytes = segmentBytes;
    const bounds = entries.get(name);
    const input = bounds && new Reader(bounds);
    this.#start = input?.u48() ?? origin;
    const end = input?.u48() ?? origin;
    const open = input && entries.get(this.#keyOf(this.#segmentAt(end)));
    if (open !== undefined) this.#open.raw(open);
    this.#openAt = end - this.#open.length;
  }

  /** The position of the first byte that is not deleted. */
  get start(): number {
    return this.#start;
  }

  get end(): number {
    return this.#openAt + this.#open.length;
  }

  /** The stream's end, to which the caller appends. It must then call {@link commit}. */
  get out(): Writer {
    return this.#open;
  }

  /** Stores the segments that the appended bytes have filled. */
  commit(): void {
    this.#hasChanged = true;
    const { end } = this;
    let segment = this.#segmentAt(this.#openAt);
    if (this.#endOf(segment) > end) return;
    for (; this.#endOf(segment) <= end; segment += 1) this.#store(segment);
    const restAt = segment * this.#segmentBytes;
    // The room beyond a segment is for the record that crosses its end.
    this.#open = new Writer(1.125 * this.#segmentBytes).raw(this.read(restAt, end));
    this.#openAt = restAt;
  }

  /** Bytes that are not deleted. They are copied only if they cross the end of a stored segment. */
  read(from: number, to: number): Uint8Array {
    if (from >= this.#openAt) return this.#open.view(from - this.#openAt, to - this.#openAt);
    const segment = this.#segmentAt(from);
    const end = this.#endOf(segment);
    if (to > end) return this.#readAcross(from, to);
    const bytes = this.#stored(segment);
    return bytes.subarray(bytes.length - (end - from), bytes.length - (end - to));
  }

  /** Deleted bytes stay in the entry of the first full segment until that is deleted, or until {@link erase}. */
  deleteBefore(position: number): void {
    const first = this.#segmentAt(position);
    for (let segment = this.#segmentAt(this.#start); segment < first; segment += 1)
      this.#entries.delete(this.#keyOf(segment));
    this.#start = position;
    this.#hasChanged = true;
  }

  /** Removes all deleted bytes from the entries. */
  erase(): void {
    this.flush();
    if (this.#start >= this.#openAt) return;
    const segment = this.#segmentAt(this.#start);
    // `put` must not get a view of the value that it replaces.
    this.#entries.put(this.#keyOf(segment), this.read(this.#start, this.#endOf(segment)).slice());
    this.#remembered = new BoundedMap(REMEMBERED_SEGMENTS);
  }

  flush(): void {
    if (!this.#hasChanged) return;
    this.#hasChanged = false;
    this.#store(this.#segmentAt(this.end));
    this.#entries.put(this.#name, new Writer(12).u48(this.#start).u48(this.end).finish());
  }

  #store(segment: number): void {
    const from = Math.max(this.#start, segment * this.#segmentBytes);
    const to = Math.min(this.end, this.#endOf(segment));
    if (from === to) this.#entries.delete(this.#keyOf(segment));
    else this.#entries.put(this.#keyOf(segment), this.read(from, to));
  }

  #stored(segment: number): Uint8Array {
    let bytes = this.#remembered.get(segment);
    if (bytes !== undefined) return bytes;
    bytes = present(this.#entries.get(this.#keyOf(segment)), "a segment that the stream stores");
    this.#remembered.set(segment, bytes);
    return bytes;
  }

  #readAcross(from: number, to: number): Uint8Array {
    const out = new Writer(to - from);
    for (let at = from; at < to; at = from + out.length)
      out.raw(this.read(at, Math.min(to, this.#endOf(this.#segmentAt(at)))));
    return out.finish();
  }

  #segmentAt(position: number): number {
    return Math.floor(position / this.#segmentBytes);
  }

  #endOf(segment: number): number {
    return (segment + 1) * this.#segmentBytes;
  }

  /** The number's highest byte comes first, so that the tree has the segments in their order. */
  #keyOf(segment: number): Uint8Array {
    const number = new Writer(6).u48(segment).finish().reverse();
    return new Writer(this.#name.length + 6).raw(this.#name).raw(number).finish();
  }
}
