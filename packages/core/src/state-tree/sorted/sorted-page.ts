import { Leaf } from "../../wire/merkle.ts";
import { DecodeError } from "../../wire/reader.ts";
import type { Entry } from "../entries.ts";
import { type Owner, Page, type Resizing } from "../node.ts";
import { ORDERED_PART } from "../tree-content.ts";
import { Span } from "./span.ts";
import { Tally } from "./tally.ts";

/** The size of a page without entries: its tag and its count. */
export const EMPTY_BYTES = 3;
/** The size of an entry beyond its key and its value: the key's length, and the entry's start in the table. */
export const ENTRY_BYTES = 4;
/** With keys of this size, all entries of a branch still start within the reach of 16 bits. */
export const KEY_BYTES_MAX = 8_192;

/**
 * A leaf of the sorted tree, or the table of a branch. Its bytes follow from its entries:
 *
 * * a tag;
 * * the entries in the order of their keys, each with the length of its key, the key and the value;
 * * the offset at which each entry starts;
 * * the number of entries.
 *
 * All numbers have 16 bits, little-endian. The last entry ends where the offsets begin, so it may have any size. All
 * methods need the page in memory, and those that return an offset return one into `bytes`.
 */
export class SortedPage extends Page {
  /** Null until it is needed, and after each change. */
  tally: Tally | null = null;
  /** Changes whenever a key may have got another slot or another page. */
  stamp = 0;

  /** A page for reading these bytes, which are not copied. */
  static over(bytes: Uint8Array): SortedPage {
    const page = new SortedPage(null, bytes.length);
    page.bytes = bytes;
    return page;
  }

  get count(): number {
    return readU16(this.bytes as Uint8Array, this.offset + this.length - 2);
  }

  /** The start of an entry. For the slot after the last, the end of the entries. */
  startOf(slot: number): number {
    const { count, offset } = this;
    const at = offset + this.length - 2 * (count + 1 - slot);
    return slot === count ? at - 2 * count : offset + readU16(this.bytes as Uint8Array, at);
  }

  valueStartOf(slot: number): number {
    const start = this.startOf(slot);
    return start + 2 + readU16(this.bytes as Uint8Array, start);
  }

  /** The size of the entries before a slot. */
  bytesBefore(slot: number): number {
    return this.startOf(slot) - this.offset - 1 + 2 * slot;
  }

  keyAt(slot: number): Span {
    return Span.of(this.bytes as Uint8Array, this.startOf(slot) + 2, this.valueStartOf(slot));
  }

  valueAt(slot: number): Uint8Array {
    return (this.bytes as Uint8Array).subarray(this.valueStartOf(slot), this.startOf(slot + 1));
  }

  *entries(first = 0): Generator<Entry> {
    for (let slot = first; slot < this.count; slot += 1)
      yield { key: this.keyAt(slot).view(), value: this.valueAt(slot) };
  }

  /** Makes this an empty page. */
  clear(memory: Resizing, tag: number): this {
    memory.resize(this, EMPTY_BYTES);
    (this.bytes as Uint8Array)[this.offset] = tag;
    this.#writeCount(0);
    return this;
  }

  insert(memory: Resizing, slot: number, key: Span, value: Span): void {
    const start = this.startOf(slot) - this.offset;
    const { count } = this;
    this.#shift(memory, slot, 2 + key.length + value.length, 1);
    const bytes = this.bytes as Uint8Array;
    const at = this.offset + start;
    writeU16(bytes, this.offset + this.length - 2 * (count + 2 - slot), start);
    writeU16(bytes, at, key.length);
    key.copyTo(bytes, at + 2);
    value.copyTo(bytes, at + 2 + key.length);
    this.stamp += 1;
  }

  /** Gives a value another length, and returns its start. The caller writes the whole value. */
  resizeValue(memory: Resizing, slot: number, length: number): number {
    const start = this.valueStartOf(slot) - this.offset;
    const growth = this.offset + start + length - this.startOf(slot + 1);
    if (growth !== 0) this.#shift(memory, slot + 1, growth, 0);
    return this.offset + start;
  }

  remove(memory: Resizing, slot: number): void {
    this.#shift(memory, slot + 1, this.startOf(slot) - this.startOf(slot + 1), -1);
    this.stamp += 1;
  }

  /** Appends the entries of another page from a slot on. */
  append(memory: Resizing, source: SortedPage, first: number): void {
    const { count } = this;
    const added = source.count - first;
    const end = this.startOf(count) - this.offset;
    const entries = Span.of(source.bytes as Uint8Array, source.startOf(first), source.startOf(source.count));
    this.#shift(memory, count, entries.length, added);
    const bytes = this.bytes as Uint8Array;
    entries.copyTo(bytes, this.offset + end);
    const starts = this.offset + end + entries.length + 2 * count;
    for (let at = 0; at < added; at += 1)
      writeU16(bytes, starts + 2 * at, end + source.startOf(first + at) - entries.start);
    this.stamp += 1;
  }

  /** Removes the entries from a slot on. */
  truncate(memory: Resizing, first: number): void {
    const { count } = this;
    this.#shift(memory, count, this.startOf(first) - this.startOf(count), first - count);
    this.stamp += 1;
  }

  /** Adds the entries before a slot of a leaf to a tally. */
  addTo(tally: Tally, end: number, withSums: boolean): void {
    const bytes = this.bytes as Uint8Array;
    tally.count += end;
    tally.length += this.bytesBefore(end);
    // The keys of the part with amounts are the highest.
    for (let slot = withSums ? end - 1 : -1, stop = this.startOf(end); slot >= 0; slot -= 1) {
      const start = this.startOf(slot);
      const valueStart = start + 2 + readU16(bytes, start);
      if (valueStart === start + 2 || (bytes[start + 2] as number) < ORDERED_PART) return;
      if (bytes[start + 2] === ORDERED_PART) tally.addAmounts(bytes, valueStart, stop);
      stop = start;
    }
  }

  summarize(): Tally {
    if (this.tally !== null) return this.tally;
    const tally = new Tally();
    this.addTo(tally, this.count, true);
    tally.length = this.length;
    tally.pages = 1;
    this.tally = tally.carry();
    return tally;
  }

  successor(owner: Owner): SortedPage {
    return new SortedPage(owner, this.length);
  }

  /** Throws {@link DecodeError} unless the bytes are a canonically encoded page with this tag. */
  check(tag: number = Leaf.SortedPage): void {
    const { offset, length } = this;
    if (length < EMPTY_BYTES || this.bytes?.[offset] !== tag)
      throw new DecodeError("no page of a state's tree");
    const { count } = this;
    if (EMPTY_BYTES + ENTRY_BYTES * count > length || this.startOf(0) !== offset + 1)
      throw new DecodeError("a page with bytes that belong to no entry");
    this.#checkEntries();
  }

  /** Makes no views, because it runs for every entry of an export. */
  #checkEntries(): void {
    const bytes = this.bytes as Uint8Array;
    const { count } = this;
    const table = this.startOf(count);
    const last = new Span();
    for (let slot = 0, start = this.offset + 1; slot < count; slot += 1) {
      const end = slot + 1 === count ? table : this.offset + readU16(bytes, table + 2 * slot + 2);
      const keyEnd = start + 2 + readU16(bytes, start);
      if (end > table || keyEnd > end) throw new DecodeError("a page that ends within an entry");
      if (keyEnd - start - 2 > KEY_BYTES_MAX) throw new DecodeError("a key that is too long");
      if (slot > 0 && !last.isBelow(bytes, start + 2, keyEnd)) throw new DecodeError("keys out of order");
      last.set(bytes, start + 2, keyEnd);
      start = end;
    }
  }

  /**
   * Moves the entries from the slot `first` on by `distance` bytes and by `added` slots. Both have the same sign. The
   * caller fills a gap that opens.
   */
  #shift(memory: Resizing, first: number, distance: number, added: number): void {
    const { count } = this;
    const from = this.startOf(first) - this.offset;
    const starts = this.length - 2 - 2 * count;
    const move = distance + 2 * added;
    if (move > 0) memory.resize(this, this.length + move);
    const { offset } = this;
    const bytes = this.bytes as Uint8Array;
    const low = offset + starts + 2 * first;
    const high = offset + starts + 2 * (count - 1);
    if (move > 0)
      for (let at = high; at >= low; at -= 2) writeU16(bytes, at + move, readU16(bytes, at) + distance);
    bytes.copyWithin(offset + from + distance, offset + from, low + 2 * Math.min(0, added));
    if (move < 0) {
      for (let at = low; at <= high; at += 2) writeU16(bytes, at + move, readU16(bytes, at) + distance);
      memory.resize(this, this.length + move);
    }
    this.#writeCount(count + added);
  }

  #writeCount(count: number): void {
    writeU16(this.bytes as Uint8Array, this.offset + this.length - 2, count);
  }
}

export function readU16(bytes: Uint8Array, at: number): number {
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
}

function writeU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >> 8;
}
