// A row is the value of a collection's entry in the tree: its amounts, a header, and a body of JSON or of fields.
//
//   no header      the body is JSON, of generation 0 and in no index
//   0x10 + flags   then, each if its flag is set: the generation, the index keys, the failure, the number of the layout
//   @[…] and \n    the header of feature level 9, before JSON

import { textOfKey, writeKeyText } from "../../../state-tree/text-keys.ts";
import { amountsEndIn } from "../../../state-tree/totals.ts";
import { type ByteRange, copyRange, NO_BYTES, rangeOf, sizeOf } from "../../../wire/byte-ranges.ts";
import { decodeRange, viewOfRange } from "../../../wire/range-views.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { Scratch } from "../../../wire/scratch.ts";
import { encodeJson, parseStored } from "../../values/canonical-json.ts";
import type { Failure, StoredEntry } from "../stored-entry.ts";
import { readVarint, VARINT_BYTES_MAX, varintBytes, writeVarint } from "./varint.ts";

const Flag = { Header: 0x10, Generation: 1, Keys: 2, Failure: 4, Layout: 8 } as const;
const TEXT_HEADER = { start: 0x40, end: 0x0a } as const;
const KEY = new Scratch(1_024);

/** In place of the number of a layout. */
export const JSON_BODY = -1;

export interface RowHeader {
  readonly amounts: ByteRange;
  readonly generation: number;
  /** For each key: the id of its index, its size, and its bytes. */
  readonly keys: ByteRange;
  /** The JSON of a {@link Failure}. */
  readonly failure: ByteRange;
  readonly layout: number;
  readonly body: ByteRange;
}

/** The most bytes that {@link writeRow} takes. */
export function rowBytesMax({ amounts, keys, failure, body }: RowHeader): number {
  return 1 + 4 * VARINT_BYTES_MAX + sizeOf(amounts) + sizeOf(keys) + sizeOf(failure) + sizeOf(body);
}

/** Returns the offset after the row. */
export function writeRow(row: RowHeader, bytes: Uint8Array, start: number): number {
  const { generation, keys, failure, layout } = row;
  const flags =
    (generation > 0 ? Flag.Generation : 0) |
    (sizeOf(keys) > 0 ? Flag.Keys : 0) |
    (sizeOf(failure) > 0 ? Flag.Failure : 0) |
    (layout === JSON_BODY ? 0 : Flag.Layout);
  let at = copyRange(row.amounts, bytes, start);
  if (flags !== 0) bytes[at++] = Flag.Header | flags;
  if (flags & Flag.Generation) at = writeVarint(generation, bytes, at);
  if (flags & Flag.Keys) at = writeSized(keys, bytes, at);
  if (flags & Flag.Failure) at = writeSized(failure, bytes, at);
  if (flags & Flag.Layout) at = writeVarint(layout, bytes, at);
  return copyRange(row.body, bytes, at);
}

/** Finds the parts of a row of any feature level. Throws {@link DecodeError}. */
export function readRow(bytes: Uint8Array, start: number, end: number): RowHeader {
  let at = amountsEndIn(bytes, start, end);
  const amounts = at === start ? NO_BYTES : { bytes, start, end: at };
  const first = at < end ? (bytes[at] as number) : 0;
  if (first === TEXT_HEADER.start) return readTextRow(amounts, { bytes, start: at + 1, end });
  const flags = (first & 0xf0) === Flag.Header ? first : 0;
  let generation = 0;
  let keys = NO_BYTES;
  let failure = NO_BYTES;
  let layout = JSON_BODY;
  if (flags !== 0) at += 1;
  if (flags & Flag.Generation) {
    generation = readVarint(bytes, at, end);
    at += varintBytes(generation);
  }
  if (flags & Flag.Keys) {
    keys = readSized(bytes, at, end);
    at = keys.end;
  }
  if (flags & Flag.Failure) {
    failure = readSized(bytes, at, end);
    at = failure.end;
  }
  if (flags & Flag.Layout) {
    layout = readVarint(bytes, at, end);
    at += varintBytes(layout);
  }
  return { amounts, generation, keys, failure, layout, body: { bytes, start: at, end } };
}

function readTextRow(amounts: ByteRange, { bytes, start, end }: ByteRange): RowHeader {
  const length = viewOfRange(bytes, start, end).indexOf(TEXT_HEADER.end);
  const text = decodeRange(bytes, start, start + Math.max(0, length));
  try {
    const [generation, keys = {}, failure] = parseStored(text) as [number, Record<string, string>?, Failure?];
    const indexKeys = new Map(Object.entries(keys).map(([id, key]) => [Number(id), key]));
    const body = { bytes, start: start + length + 1, end };
    return {
      amounts,
      generation,
      keys: keysOf(indexKeys),
      failure: failureOf(failure),
      layout: JSON_BODY,
      body,
    };
  } catch {
    throw new DecodeError("a row with a malformed header");
  }
}

/** The most bytes that {@link writeIndexKey} takes in addition to the key. */
export const INDEX_KEY_OVERHEAD: number = 2 * VARINT_BYTES_MAX;

/** Writes one of a header's keys, and returns the offset after it. */
export function writeIndexKey(id: number, key: ByteRange, bytes: Uint8Array, at: number): number {
  return writeSized(key, bytes, writeVarint(id, bytes, at));
}

/** The key that a header has for an index. */
export function findIndexKey({ bytes, start, end }: ByteRange, id: number): ByteRange | undefined {
  for (let at = start; at < end;) {
    const found = readVarint(bytes, at, end);
    const key = readSized(bytes, at + varintBytes(found), end);
    if (found === id) return key;
    at = key.end;
  }
  return undefined;
}

/** The index keys of a header, each with the id of its index. */
export function storedKeysIn({ bytes, start, end }: ByteRange): [id: number, key: ByteRange][] {
  const keys: [number, ByteRange][] = [];
  for (let at = start; at < end;) {
    const id = readVarint(bytes, at, end);
    const key = readSized(bytes, at + varintBytes(id), end);
    keys.push([id, key]);
    at = key.end;
  }
  return keys;
}

/** The index keys of a header as texts. */
export function indexKeysIn(header: ByteRange): StoredEntry["indexKeys"] {
  const keys = new Map<number, string>();
  for (const [id, { bytes, start, end }] of storedKeysIn(header)) keys.set(id, textOfKey(bytes, start, end));
  return keys;
}

/**
 * The reverse of {@link indexKeysIn}. The quota reads a row while that row's key is in the memory of `keyOfText`, so
 * this function has memory of its own.
 */
export function keysOf(indexKeys: StoredEntry["indexKeys"]): ByteRange {
  const room = [...indexKeys.values()].reduce((sum, key) => sum + INDEX_KEY_OVERHEAD + 3 * key.length, 0);
  const bytes = new Uint8Array(room);
  let end = 0;
  for (const [id, text] of indexKeys) {
    const key = KEY.view(3 * text.length);
    end = writeIndexKey(id, { bytes: key, start: 0, end: writeKeyText(text, key, 0) }, bytes, end);
  }
  return { bytes, start: 0, end };
}

export function failureOf(failure: Failure | undefined): ByteRange {
  return failure === undefined ? NO_BYTES : rangeOf(encodeJson(failure));
}

function writeSized(range: ByteRange, bytes: Uint8Array, at: number): number {
  return copyRange(range, bytes, writeVarint(sizeOf(range), bytes, at));
}

function readSized(bytes: Uint8Array, at: number, limit: number): ByteRange {
  const size = readVarint(bytes, at, limit);
  const start = at + varintBytes(size);
  if (start + size > limit) throw new DecodeError("a row that ends within its header");
  return { bytes, start, end: start + size };
}
