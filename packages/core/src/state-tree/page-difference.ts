import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import { compareEntries, endOf, FIRST } from "./page-bytes.ts";

/**
 * One instruction of a delta: copy bytes `[from, to)` of the base, then bytes `[start, end)` of the new page.
 */
interface Part {
  readonly from: number;
  to: number;
  start: number;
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

/** Rebuilds a page from its base and its delta. Throws `DecodeError` if the delta is truncated. */
export function withDifference(base: Uint8Array, difference: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [];
  const input = new Reader(difference);
  while (input.remaining > 0) {
    const from = input.u16();
    parts.push(base.subarray(from, from + input.u16()));
    parts.push(input.raw(input.u16()));
  }
  const page = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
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
  const [baseWords, pageWords] = [wordsOf(base), wordsOf(page)];
  let at = FIRST;
  for (let next = FIRST; next < page.length; ) {
    while (at < base.length && compareEntries(base, at, page, next) < 0) at = endOf(base, at);
    const end = endOf(page, next);
    if (!hasAt(baseWords, at, pageWords, { start: next, end })) part.end = end;
    else if (part.start === part.end && part.to === at) {
      part.to = endOf(base, at);
      part.start = end;
      part.end = end;
    } else {
      part = { from: at, to: endOf(base, at), start: end, end };
      parts.push(part);
    }
    next = end;
  }
  return parts;
}

function wordsOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

/**
 * Whether `base` contains, at offset `at`, the entry `[start, end)` of `page`. The comparison reads four
 * bytes at a time, which is safe because an entry's header alone is longer than that.
 */
function hasAt(
  base: DataView,
  at: number,
  page: DataView,
  { start, end }: Pick<Part, "start" | "end">,
): boolean {
  const last = end - start - 4;
  if (at + last + 4 > base.byteLength) return false;
  for (let i = 0; i < last; i += 4) if (base.getInt32(at + i) !== page.getInt32(start + i)) return false;
  return base.getInt32(at + last) === page.getInt32(start + last);
}
