// Writes canonical JSON directly as UTF-8. A text would be made of many pieces, joined, and then encoded.
// Each function takes the position at which it writes, and returns the position after what it has written.
import { pooledBytes } from "../../wire/pooled-bytes.ts";
import { utf8Length, writeUtf8 } from "../../wire/utf8.ts";
import type { CheckedContainer, CheckedData } from "./checked-data.ts";
import { countSize, countsSizes } from "./function-guard.ts";
import { SIZE_STEPS } from "./work.ts";

const KEPT_BYTES = 65_536;
const KEPT = new Uint8Array(KEPT_BYTES);
/** The work is counted after this many bytes, or characters of one text. */
const PIECE = 8_192;
/** The length of V8's longest text. Longer JSON could not be parsed. */
export const TEXT_BYTES_MAX = 536_870_888;
const INTEGER_BYTES_MAX = 17;
/** From this length on, the platform is faster than a loop. */
const LONG_TEXT = 512;
const QUOTE = 0x22;
const COMMA = 0x2c;
const MINUS = 0x2d;
const ZERO = 0x30;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const LIST_START = 0x5b;
const LIST_END = 0x5d;
const OBJECT_START = 0x7b;
const OBJECT_END = 0x7d;
const BILLION = 1_000_000_000;
const { charCodeAt } = String.prototype;

const output = {
  bytes: KEPT,
  /** The room in `bytes`. In a realm, reading the length of the process's `Uint8Array` is a call. */
  length: KEPT_BYTES,
  /** Longer JSON is only measured: its pieces overwrite each other. */
  keptMax: TEXT_BYTES_MAX,
  /** The size of the overwritten pieces. */
  dropped: 0,
  stepsPerByte: 0,
  /** The position up to which the bytes are counted. */
  counted: 0,
};

/** The canonical JSON of checked data, as a view that is valid until the next call. Counts no work. */
export function briefJsonOf(data: CheckedData): Uint8Array {
  return write(data, "", TEXT_BYTES_MAX, 0) as Uint8Array;
}

/** As {@link briefJsonOf}, in memory of its own, and also beyond the length of a text. */
export function longJsonOf(data: CheckedData): Uint8Array {
  return (write(data, "", Number.POSITIVE_INFINITY, 0) as Uint8Array).slice();
}

/** As {@link briefJsonOf}, as work of the running call and in memory of its own. */
export function ownedJsonOf(data: CheckedData): Uint8Array {
  return (write(data, "", TEXT_BYTES_MAX, SIZE_STEPS.writtenByte) as Uint8Array).slice();
}

/** As {@link briefJsonOf}, as work of the running call, with a `suffix` of ASCII and in {@link pooledBytes}. */
export function pooledJsonOf(data: CheckedData, suffix: string): Uint8Array {
  return jsonWithin(TEXT_BYTES_MAX, data, suffix) as Uint8Array;
}

/** As {@link pooledJsonOf}. Of JSON above `bytesMax`, only the size is returned, and little is held in memory. */
export function jsonWithin(bytesMax: number, data: CheckedData, suffix = ""): Uint8Array | number {
  const json = write(data, suffix, bytesMax, SIZE_STEPS.writtenByte);
  if (typeof json === "number") return json;
  const bytes = pooledBytes(json.length);
  bytes.set(json);
  return bytes;
}

/** The size of the JSON, as work of the running call. */
export function jsonSizeOf(data: CheckedData): number {
  return write(data, "", 0, SIZE_STEPS.measuredByte) as number;
}

/** Counts the JSON of data that is written later, such as for a quota or a checkpoint. */
export function countJson(data: CheckedData): void {
  if (countsSizes()) jsonSizeOf(data);
}

function write(
  data: CheckedData,
  suffix: string,
  keptMax: number,
  stepsPerByte: number,
): Uint8Array | number {
  output.keptMax = keptMax;
  output.stepsPerByte = stepsPerByte;
  output.counted = 0;
  output.dropped = 0;
  try {
    const end = endPiece(writeAscii(suffix, writeData(data, 0)));
    return output.dropped > 0 ? output.dropped : output.bytes.subarray(0, end);
  } finally {
    output.bytes = KEPT;
    output.length = KEPT_BYTES;
  }
}

/** Counts the bytes since the last piece, and returns the position of the next piece. */
function endPiece(end: number): number {
  if (output.stepsPerByte > 0) countSize(output.stepsPerByte * (end - output.counted));
  output.counted = end;
  if (output.dropped + end <= output.keptMax) return end;
  output.dropped += end;
  output.counted = 0;
  output.length = Math.min(output.length, TEXT_BYTES_MAX - output.dropped);
  return 0;
}

function bytesUpTo(end: number): Uint8Array {
  if (end > output.length) grow(end);
  return output.bytes;
}

function grow(end: number): void {
  const room = output.keptMax === Number.POSITIVE_INFINITY ? output.keptMax : TEXT_BYTES_MAX - output.dropped;
  if (end > room) throw new RangeError("Invalid string length");
  const larger = new Uint8Array(Math.min(2 * end, room));
  larger.set(output.bytes);
  output.bytes = larger;
  output.length = larger.length;
}

function writeData(data: CheckedData, at: number): number {
  if (typeof data === "string") return writeText(data, at);
  if (typeof data === "number") return writeNumber(data, at);
  if (typeof data === "object" && data !== null) return writeContainer(data, at);
  return writeAscii(`${data}`, at);
}

function writeContainer({ keys, members }: CheckedContainer, start: number): number {
  let at = start;
  bytesUpTo(at + 1)[at++] = keys === null ? LIST_START : OBJECT_START;
  for (let index = 0; index < members.length; index += 1) {
    if (index > 0) bytesUpTo(at + 1)[at++] = COMMA;
    if (keys !== null) {
      at = writeText(keys[index] as string, at);
      bytesUpTo(at + 1)[at++] = COLON;
    }
    at = writeData(members[index] as CheckedData, at);
    if (at > output.counted + PIECE) at = endPiece(at);
  }
  bytesUpTo(at + 1)[at++] = keys === null ? LIST_END : OBJECT_END;
  return at;
}

function writeText(text: string, start: number): number {
  const { length } = text;
  if (length > PIECE) return writeInPieces(text, start);
  if (length >= LONG_TEXT) return writeVerbatim(JSON.stringify(text), start);
  const bytes = bytesUpTo(start + 3 * length + 2);
  let at = start;
  bytes[at++] = QUOTE;
  for (let index = 0; index < length; index += 1) {
    const unit = charCodeAt.call(text, index);
    if (unit < 0x20 || unit >= 0xd800 || unit === QUOTE || unit === BACKSLASH)
      return writeVerbatim(JSON.stringify(text), start);
    if (unit < 0x80) bytes[at++] = unit;
    else at = writeWideUnit(unit, at);
  }
  bytes[at++] = QUOTE;
  return at;
}

function writeInPieces(text: string, start: number): number {
  let at = writeAscii('"', start);
  for (let from = 0, to = 0; from < text.length; from = to) {
    to = from + PIECE;
    // A surrogate pair stays in one piece.
    if ((charCodeAt.call(text, to) & 0xfc00) === 0xdc00) to += 1;
    at = endPiece(writeVerbatim(JSON.stringify(text.slice(from, to)).slice(1, -1), at));
  }
  return writeAscii('"', at);
}

/** For a character of two or three bytes, for which there is room. */
function writeWideUnit(unit: number, start: number): number {
  const { bytes } = output;
  let at = start;
  if (unit >= 0x800) bytes[at++] = 0xe0 | (unit >> 12);
  bytes[at++] = (unit >= 0x800 ? 0x80 : 0xc0) | ((unit >> 6) & 0x3f);
  bytes[at++] = 0x80 | (unit & 0x3f);
  return at;
}

function writeNumber(value: number, start: number): number {
  if (!Number.isSafeInteger(value)) {
    if (output.stepsPerByte > 0) countSize(SIZE_STEPS.fraction);
    return writeAscii(`${value}`, start);
  }
  const bytes = bytesUpTo(start + INTEGER_BYTES_MAX);
  let at = start;
  if (value < 0 || Object.is(value, -0)) bytes[at++] = MINUS;
  const amount = Math.abs(value);
  if (amount < BILLION) return writeDigits(amount | 0, at, 1);
  const low = amount % BILLION;
  return writeDigits(low | 0, writeDigits(((amount - low) / BILLION) | 0, at, 1), 9);
}

/** For a whole number below a billion, for which there is room. */
function writeDigits(value: number, start: number, digitsMin: number): number {
  const { bytes } = output;
  let digits = 1;
  for (let bound = 10; bound <= value; bound *= 10) digits += 1;
  const end = start + Math.max(digits, digitsMin);
  for (let at = end - 1, rest = value; at >= start; at -= 1, rest = (rest / 10) | 0)
    bytes[at] = ZERO + (rest % 10);
  return end;
}

function writeAscii(text: string, start: number): number {
  const { length } = text;
  const bytes = bytesUpTo(start + length);
  for (let index = 0; index < length; index += 1) bytes[start + index] = charCodeAt.call(text, index);
  return start + length;
}

function writeVerbatim(text: string, start: number): number {
  const length = writeUtf8(text, bytesUpTo(start + text.length).subarray(start, output.length));
  return (
    start + (length >= 0 ? length : writeUtf8(text, bytesUpTo(start + utf8Length(text)).subarray(start)))
  );
}
