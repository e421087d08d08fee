import { Leaf } from "../../wire/merkle.ts";
import { DecodeError } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { Entry } from "../entries.ts";
import { DRAFT_BYTES_MAX, newDraft } from "./workspace.ts";

/** Size of an entry's header: the key's length (16 bits) and the value's length (32 bits), little-endian. */
export const HEAD_BYTES = 6;
/** Offset of the first entry, which follows the page's one-byte tag. */
export const FIRST = 1;

/** A page without entries. */
export const EMPTY_PAGE: Uint8Array = Uint8Array.of(Leaf.TreePage);

/** Pages are divided and merged here, because moving an entry within one array needs no view of that entry. */
const WORKSPACE = new Uint8Array(2 * DRAFT_BYTES_MAX);

/** The offset of the key's entry or, if the key is absent, the complement (`~`) of its insertion offset. */
export function findEntry(page: Uint8Array, key: Uint8Array): number {
  let at = FIRST;
  while (at < page.length) {
    const order = compareKey(page, at, key);
    if (order >= 0) return order === 0 ? at : ~at;
    at = endOf(page, at);
  }
  return ~at;
}

/** A view of the value of the entry at offset `at`. */
export function valueAt(page: Uint8Array, at: number): Uint8Array {
  return page.subarray(startOfValue(page, at), endOf(page, at));
}

/** The offset of the value of the entry at offset `at`. */
export function startOfValue(page: Uint8Array, at: number): number {
  return at + HEAD_BYTES + keyLength(page, at);
}

/** Whether the page contains `bytes` at offset `start`. */
export function hasBytesAt(page: Uint8Array, start: number, bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i += 1) if (page[start + i] !== bytes[i]) return false;
  return true;
}

/**
 * The page with this entry, or for null with none, at the place that {@link findEntry} gave. The page is changed in
 * place if the result has at most `room` bytes. Otherwise the result is a draft.
 */
export function changed(page: Uint8Array, found: number, entry: Entry | null, room = 0): Uint8Array {
  const at = found < 0 ? ~found : found;
  const rest = found < 0 ? at : endOf(page, at);
  const end = entry === null ? at : at + HEAD_BYTES + entry.key.length + entry.value.length;
  const next = withRestAt(page, { at, rest, end }, room);
  if (entry === null) return next;
  writeLittleEndian(next, at, entry.key.length, 2);
  writeLittleEndian(next, at + 2, entry.value.length, 4);
  next.set(entry.key, at + HEAD_BYTES);
  next.set(entry.value, end - entry.value.length);
  return next;
}

/** The page with its bytes from `rest` on moved to `end`. The caller fills it from `at` to `end`. */
function withRestAt(
  page: Uint8Array,
  { at, rest, end }: Record<"at" | "rest" | "end", number>,
  room: number,
): Uint8Array {
  const length = page.length - rest + end;
  if (length <= room) {
    const resized = new Uint8Array(page.buffer, page.byteOffset, length);
    if (end !== rest) (end > rest ? resized : page).copyWithin(end, rest, page.length);
    return resized;
  }
  const copy = newDraft(length);
  copy.set(page.subarray(0, at));
  copy.set(page.subarray(rest), end);
  return copy;
}

/** A new page with this entry, at the place that {@link findEntry} gave. */
export function withEntry(page: Uint8Array, found: number, entry: Entry): Uint8Array {
  return changed(page, found, entry).slice();
}

/** Whether a new entry and a page are kept apart until they are divided, because one of them is long. */
export function staysApart(page: Uint8Array, value: Uint8Array): boolean {
  return page.length > FIRST && Math.max(page.length, value.length) > DRAFT_BYTES_MAX / 2;
}

/** Whether there is at most one entry: such a page cannot be divided. */
export function isIndivisible(page: Uint8Array): boolean {
  return page.length === FIRST || endOf(page, FIRST) === page.length;
}

/** Splits a page in two. Entries whose key satisfies `second` go to the second page. */
export function divide(
  page: Uint8Array,
  second: (key: Uint8Array) => boolean,
): readonly [Uint8Array, Uint8Array] {
  const { length } = page;
  if (length === FIRST) return [EMPTY_PAGE, EMPTY_PAGE];
  if (isIndivisible(page)) return second(keyAt(page, FIRST)) ? [EMPTY_PAGE, page] : [page, EMPTY_PAGE];
  if (2 * length > WORKSPACE.length) return divideLarge(page, second);
  WORKSPACE.set(page);
  const ends: [number, number] = [FIRST, length + FIRST];
  for (let at = FIRST; at < length;) {
    const end = endOf(page, at);
    const half = second(keyAt(page, at)) ? 1 : 0;
    WORKSPACE.copyWithin(ends[half], at, end);
    ends[half] += end - at;
    at = end;
  }
  return [pageOf(WORKSPACE, 0, ends[0]), pageOf(WORKSPACE, length, ends[1])];
}

/** As {@link divide}, but copies each entry only once. */
function divideLarge(page: Uint8Array, second: (key: Uint8Array) => boolean): [Uint8Array, Uint8Array] {
  const runs: [Uint8Array[], Uint8Array[]] = [[EMPTY_PAGE], [EMPTY_PAGE]];
  for (let at = FIRST; at < page.length; at = endOf(page, at))
    runs[second(keyAt(page, at)) ? 1 : 0].push(page.subarray(at, endOf(page, at)));
  const join = (parts: Uint8Array[]): Uint8Array => {
    if (parts.length === runs[0].length + runs[1].length - 1) return page;
    const out = new Writer(parts.reduce((sum, { length }) => sum + length, 0));
    for (const part of parts) out.raw(part);
    return out.finish();
  };
  return [join(runs[0]), join(runs[1])];
}

/** Merges two pages that fit together and have no key in common. */
export function unite(a: Uint8Array, b: Uint8Array): Uint8Array {
  if (b.length === FIRST) return a;
  if (a.length === FIRST) return pageOf(b, 0, b.length);
  const start = a.length + b.length;
  WORKSPACE.set(a);
  WORKSPACE.set(b, a.length);
  const next: [number, number] = [FIRST, a.length + FIRST];
  let end = start + FIRST;
  while (next[0] < a.length || next[1] < start) {
    const isFirst =
      next[1] === start || (next[0] < a.length && compareEntries(a, next[0], WORKSPACE, next[1]) < 0);
    const side = isFirst ? 0 : 1;
    const from = next[side];
    next[side] = endOf(WORKSPACE, from);
    WORKSPACE.copyWithin(end, from, next[side]);
    end += next[side] - from;
  }
  return pageOf(WORKSPACE, start, end);
}

/** The entries in the order of their keys' bytes. */
export function* entriesOf(page: Uint8Array): Generator<Entry> {
  for (let at = FIRST; at < page.length; at = endOf(page, at)) {
    yield { key: keyAt(page, at), value: valueAt(page, at) };
  }
}

/** Throws {@link DecodeError} unless the bytes are a canonically encoded page. */
export function checkPage(page: Uint8Array): void {
  if (page[0] !== Leaf.TreePage) throw new DecodeError("no page of a state's tree");
  let last = 0;
  for (let at = FIRST; at < page.length;) {
    const fits = at + HEAD_BYTES <= page.length && endOf(page, at) <= page.length;
    if (!fits) throw new DecodeError("a page that ends within an entry");
    if (last > 0 && compareEntries(page, at, page, last) <= 0) throw new DecodeError("keys out of order");
    last = at;
    at = endOf(page, at);
  }
}

/** A page with these bytes, of which the first becomes the tag. */
function pageOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  if (end - start === FIRST) return EMPTY_PAGE;
  const page = newDraft(end - start);
  page.set(bytes.subarray(start, end));
  page[0] = Leaf.TreePage;
  return page;
}

/** Compares the key at offset `at` of page `a` with the key at offset `next` of page `b`. */
function compareEntries(a: Uint8Array, at: number, b: Uint8Array, next: number): number {
  const common = HEAD_BYTES + Math.min(keyLength(a, at), keyLength(b, next));
  for (let i = HEAD_BYTES; i < common; i += 1) {
    const difference = (a[at + i] as number) - (b[next + i] as number);
    if (difference !== 0) return difference;
  }
  return keyLength(a, at) - keyLength(b, next);
}

/** A view of the key of the entry at offset `at`. */
export function keyAt(page: Uint8Array, at: number): Uint8Array {
  return page.subarray(at + HEAD_BYTES, at + HEAD_BYTES + keyLength(page, at));
}

/** The size of the key of the entry at offset `at`. */
export function keyLength(page: Uint8Array, at: number): number {
  return (page[at] as number) | ((page[at + 1] as number) << 8);
}

/** The offset just after the entry at offset `at`. */
export function endOf(page: Uint8Array, at: number): number {
  const low = (page[at + 2] as number) | ((page[at + 3] as number) << 8) | ((page[at + 4] as number) << 16);
  return at + HEAD_BYTES + keyLength(page, at) + low + (page[at + 5] as number) * 0x100_0000;
}

/** Compares the key of the entry at offset `at` with `key`, in lexicographic order of bytes. */
export function compareKey(page: Uint8Array, at: number, key: Uint8Array): number {
  const length = keyLength(page, at);
  const common = Math.min(length, key.length);
  for (let i = 0; i < common; i += 1) {
    const difference = (page[at + HEAD_BYTES + i] as number) - (key[i] as number);
    if (difference !== 0) return difference;
  }
  return length - key.length;
}

function writeLittleEndian(bytes: Uint8Array, at: number, value: number, count: number): void {
  for (let i = 0; i < count; i += 1) bytes[at + i] = value >>> (8 * i);
}
