// Parts of arrays, named by their offsets. Making a view takes longer than copying or comparing a short part.
import { viewOfRange } from "./range-views.ts";

/** Up to this length, a loop is faster than a view. */
const SHORT_BYTES = 48;
const { set } = Uint8Array.prototype;

/** The bytes from `start` up to, but not including, `end`. */
export interface ByteRange {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

export const NO_BYTES: ByteRange = { bytes: new Uint8Array(0), start: 0, end: 0 };

export function rangeOf(bytes: Uint8Array): ByteRange {
  return { bytes, start: 0, end: bytes.length };
}

export function sizeOf({ start, end }: ByteRange): number {
  return end - start;
}

/** Copies a range to the offset `at` of `target`, and returns the offset after the copy. */
export function copyRange({ bytes, start, end }: ByteRange, target: Uint8Array, at: number): number {
  if (end - start > SHORT_BYTES) set.call(target, viewOfRange(bytes, start, end), at);
  else for (let from = start, to = at; from < end; from += 1, to += 1) target[to] = bytes[from] as number;
  return at + end - start;
}

/** In the lexicographic order of bytes. */
export function compareRanges(one: ByteRange, other: ByteRange): number {
  const { bytes, start } = one;
  const { bytes: others, start: otherStart } = other;
  const size = one.end - start;
  const otherSize = other.end - otherStart;
  for (let at = 0; at < size && at < otherSize; at += 1) {
    const difference = (bytes[start + at] as number) - (others[otherStart + at] as number);
    if (difference !== 0) return difference;
  }
  return size - otherSize;
}

export function areSameBytes(one: ByteRange, other: ByteRange): boolean {
  return sizeOf(one) === sizeOf(other) && compareRanges(one, other) === 0;
}
