import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import { compareEntries, endOf, FIRST } from "./level-9/page-bytes.ts";

/**
 * One instruction of a delta: copy bytes `[from, to)` of the base, then bytes `[start, end)` of the new page.
 */
interface Part {
  readonly from: number;
  readonly to: number;
  readonly start: number;
  end: number;
}

const PART_BYTES = 6;

/**
 * Encodes `page` as a delta against `base`. Returns null if the delta would exceed `bytesMax`. Both pages
 * must be smaller than 64 KiB.
 */
export function differenceOf(base: Uint8Array, page: Uint8Array, bytesMax: number): Uint8Array | null {
  const parts = partsOf(base, page);
  const bytes = parts.reduce((sum, { start, end }) => sum + PART_BYTES + end - start, 0);
  if (bytes > bytesMax) return null;
  const out = Writer.pooled(bytes);
  for (const { from, to, start, end } of parts)
    out
      .u16(from)
      .u16(to - from)
      .u16(end - start)
      .raw(page.subarray(start, end));
  return out.finish();
}

/** Rebuilds a page from its base and its delta, in `room` if it fits. Throws `DecodeError` if the delta is truncated. */
export function withDifference(base: Uint8Array, difference: Uint8Array, room?: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [];
  const input = new Reader(difference);
  while (input.remaining > 0) {
    const from = input.u16();
    parts.push(base.subarray(from, from + input.u16()));
    parts.push(input.raw(input.u16()));
  }
  const size = parts.reduce((sum, { length }) => sum + length, 0);
  const page = room !== undefined && size <= room.length ? room.subarray(0, size) : new Uint8Array(size);
  let at = 0;
  for (const part of parts) {
    page.set(part, at);
    at += part.length;
  }
  return page;
}

/** Computes the instructions of the delta in one pass, which relies on both pages being sorted by key. */
function partsOf(base: Uint8Array, page: Uint8Array): readonly Part[] {
  let part: Part = { from: 0, to: FIRST, start: FIRST, end: FIRST };
  const parts = [part];
  const baseWords = wordsOf(base);
  const pageWords = wordsOf(page);
  let at = FIRST;
  for (let next = FIRST; next < page.length;) {
    const end = endOfEntries(page, next, next + equalBytes(baseWords, at, pageWords, next));
    if (end > next) {
      const isJoined: boolean = part.start === part.end && part.to === at;
      part = { from: isJoined ? part.from : at, to: at + end - next, start: end, end };
      parts[parts.length - Number(isJoined)] = part;
      at = part.to;
      next = end;
    } else if (at < base.length && compareEntries(base, at, page, next) < 0) at = endOf(base, at);
    else {
      next = endOf(page, next);
      part.end = next;
    }
  }
  return parts;
}

/** The end of the entries from `start` on that lie wholly before `limit`. */
function endOfEntries(page: Uint8Array, start: number, limit: number): number {
  let end = start;
  while (end < limit && endOf(page, end) <= limit) end = endOf(page, end);
  return end;
}

function wordsOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

/** How many bytes are equal from `at` in `base` and from `start` in `page`. */
function equalBytes(base: DataView, at: number, page: DataView, start: number): number {
  const most = Math.min(base.byteLength - at, page.byteLength - start);
  let count = 0;
  while (count + 4 <= most && base.getInt32(at + count, true) === page.getInt32(start + count, true))
    count += 4;
  while (count < most && base.getUint8(at + count) === page.getUint8(start + count)) count += 1;
  return count;
}
