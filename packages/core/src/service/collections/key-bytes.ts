// The bytes of a key. A text is its own key. A number or a list has for each part a letter for its type, the part
// and a space. The bytes are ordered as the keys are.

import { textOfKey, writeKeyUnit } from "../../state-tree/text-keys.ts";
import type { ByteRange } from "../../wire/byte-ranges.ts";

export type KeyPart = string | number | boolean | null;

/** Ends each part, and so precedes every character of a text. */
export const PART_END = 0x20;

const Type = { Null: 0x61, Boolean: 0x62, Number: 0x6e, Text: 0x73 } as const;
/** Each character up to this one is replaced by this one and a letter. */
export const ESCAPE = 0x21;
const ESCAPE_SHIFT = 0x5d;
const DIGIT_ZERO = 0x30;
const SIGN_BIT = 1 << 31;
const NUMBER_BYTES_MAX = 18;
const NUMBER = new DataView(new ArrayBuffer(8));
const { charCodeAt } = String.prototype;

/** The stored form of a key. Its text is made only for messages, cursors and observers. */
export class KeyBytes implements ByteRange {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** The text, if it is known. */
  knownText: string | undefined = undefined;

  constructor(bytes: Uint8Array, start: number, end: number) {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
  }

  get text(): string {
    this.knownText ??= textOfKey(this.bytes, this.start, this.end);
    return this.knownText;
  }
}

/** The most bytes that {@link writeParts} takes. */
export function partsBytesMax(parts: readonly KeyPart[]): number {
  let size = 0;
  for (let at = 0; at < parts.length; at += 1) {
    const part = parts[at];
    size += typeof part === "string" ? 2 + 3 * part.length : NUMBER_BYTES_MAX;
  }
  return size;
}

/** Writes parts, whose numbers must be finite. Returns the offset after them. */
export function writeParts(parts: readonly KeyPart[], bytes: Uint8Array, start: number): number {
  let at = start;
  for (let index = 0; index < parts.length; index += 1) {
    const part = parts[index] as KeyPart;
    if (typeof part === "number") at = writeNumber(part, bytes, at);
    else if (typeof part === "string") at = writeEscaped(part, bytes, at);
    else if (part === null) bytes[at++] = Type.Null;
    else {
      bytes[at++] = Type.Boolean;
      bytes[at++] = DIGIT_ZERO + Number(part);
    }
    bytes[at++] = PART_END;
  }
  return at;
}

function writeEscaped(text: string, bytes: Uint8Array, start: number): number {
  bytes[start] = Type.Text;
  let at = start + 1;
  for (let index = 0, { length } = text; index < length; index += 1) {
    const unit = charCodeAt.call(text, index);
    if (unit >= 0x80) at = writeKeyUnit(unit, bytes, at);
    else if (unit > ESCAPE) bytes[at++] = unit;
    else {
      bytes[at++] = ESCAPE;
      bytes[at++] = unit + ESCAPE_SHIFT;
    }
  }
  return at;
}

/**
 * Writes the bits of a number in hexadecimal, changed so that they are ordered as the numbers are. Zeros at the end
 * are left out, and -0 counts as 0.
 */
function writeNumber(value: number, bytes: Uint8Array, start: number): number {
  NUMBER.setFloat64(0, value + 0);
  let high = NUMBER.getInt32(0) ^ (value < 0 ? -1 : SIGN_BIT);
  let low = NUMBER.getInt32(4) ^ (value < 0 ? -1 : 0);
  let at = start;
  bytes[at++] = Type.Number;
  do {
    const digit = high >>> 28;
    bytes[at++] = digit + (digit < 10 ? DIGIT_ZERO : 0x57);
    high = (high << 4) | (low >>> 28);
    low <<= 4;
  } while ((high | low) !== 0);
  return at;
}

/** The reverse of {@link writeParts}. */
export function readParts({ bytes, start, end }: ByteRange): KeyPart[] {
  const parts: KeyPart[] = [];
  for (let at = start; at < end;) {
    const type = bytes[at++];
    const first = at;
    while (at < end && bytes[at] !== PART_END) at += 1;
    if (type === Type.Number) parts.push(readNumber(bytes, first, at));
    else if (type === Type.Text) parts.push(unescaped(textOfKey(bytes, first, at)));
    else parts.push(type === Type.Null ? null : bytes[first] === DIGIT_ZERO + 1);
    at += 1;
  }
  return parts;
}

function readNumber(bytes: Uint8Array, start: number, end: number): number {
  let high = 0;
  let low = 0;
  for (let at = 0; at < end - start; at += 1) {
    const byte = bytes[start + at] as number;
    const bits = (byte - (byte > 0x39 ? 0x57 : DIGIT_ZERO)) << (28 - 4 * (at & 7));
    if (at < 8) high |= bits;
    else low |= bits;
  }
  NUMBER.setInt32(0, high < 0 ? high ^ SIGN_BIT : ~high);
  NUMBER.setInt32(4, high < 0 ? low : ~low);
  return NUMBER.getFloat64(0);
}

function unescaped(text: string): string {
  if (!text.includes("!")) return text;
  const [first, ...others] = text.split("!");
  return (
    first +
    others.map((each) => String.fromCharCode(each.charCodeAt(0) - ESCAPE_SHIFT) + each.slice(1)).join("")
  );
}
