import { invariant } from "../kernel/invariant.ts";
import { DecodeError } from "./reader.ts";

/** The maximum number of code units that are passed to one call of `String.fromCharCode`. */
const CHUNK = 4096;
/**
 * Up to this many bytes, appending characters is faster than filling an array of code units (five times as
 * fast for a key of twelve bytes).
 */
const SHORT = 48;
/** With the flag `u`, the pattern matches only lone surrogates, not the halves of a valid pair. */
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Whether the text can be encoded in UTF-8, which means that it has no lone surrogates. */
export function isWellFormed(text: string): boolean {
  return !LONE_SURROGATE.test(text);
}

/**
 * Encodes well-formed text in UTF-8. Lone surrogates are not replaced, because two different texts would then
 * get the same bytes.
 */
export function encodeUtf8(text: string): Uint8Array {
  // V8 has many kinds of string. Once it has seen several here, each lookup of a member of `text` is slow.
  const { length } = text;
  const ascii = new Uint8Array(length);
  for (let i = 0; i < length; i += 1) {
    const unit = String.prototype.charCodeAt.call(text, i);
    if (unit > 0x7f) return encodeNonAscii(text);
    ascii[i] = unit;
  }
  return ascii;
}

function encodeNonAscii(text: string): Uint8Array {
  const out = new Uint8Array(text.length * 3);
  let at = 0;
  for (let i = 0; i < text.length; i += 1) {
    const point = text.codePointAt(i) as number;
    invariant(point < 0xd800 || point > 0xdfff, "only well-formed text is encoded");
    if (point > 0xffff) i += 1;
    at = writeCodePoint(point, out, at);
  }
  return out.slice(0, at);
}

function writeCodePoint(point: number, out: Uint8Array, at: number): number {
  if (point < 0x80) {
    out[at] = point;
    return at + 1;
  }
  const length = point < 0x800 ? 2 : point < 0x1_0000 ? 3 : 4;
  out[at] = (0xf00 >> length) | (point >> (6 * (length - 1)));
  for (let i = 1; i < length; i += 1) out[at + i] = 0x80 | ((point >> (6 * (length - 1 - i))) & 0x3f);
  return at + length;
}

/** Throws {@link DecodeError} unless the bytes are valid UTF-8. */
export function checkUtf8(bytes: Uint8Array): void {
  for (let i = 0; i < bytes.length; i += 1) if ((bytes[i] as number) > 0x7f) return void decodeLong(bytes);
}

/** Whether the bytes are valid UTF-8. */
export function isUtf8(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at] as number;
    const length = first < 0x80 ? 1 : lengthOf(first);
    if (length > 1 && typeof readCodePoint(bytes, at, length) === "string") return false;
    at += length;
  }
  return true;
}

/** Decodes UTF-8. Throws {@link DecodeError} on invalid input, including overlong encodings. */
export function decodeUtf8(bytes: Uint8Array): string {
  if (bytes.length > SHORT) return decodeLong(bytes);
  let text = "";
  for (let i = 0; i < bytes.length; i += 1) {
    const byte = bytes[i] as number;
    if (byte > 0x7f) return decodeLong(bytes);
    text += String.fromCharCode(byte);
  }
  return text;
}

function decodeLong(bytes: Uint8Array): string {
  const units = new Uint16Array(Math.min(bytes.length + 1, CHUNK));
  let text = "";
  let used = 0;
  for (let at = 0; at < bytes.length; ) {
    if (used + 2 > units.length) {
      text += fromUnits(units, used);
      used = 0;
    }
    const first = bytes[at] as number;
    if (first < 0x80) {
      units[used] = first;
      used += 1;
      at += 1;
      continue;
    }
    const length = lengthOf(first);
    const point = readCodePoint(bytes, at, length);
    if (typeof point === "string") throw new DecodeError(point);
    at += length;
    used += writeUnits(point, units, used);
  }
  return text + fromUnits(units, used);
}

/** The length of the character that begins with this byte, which is not ASCII. */
function lengthOf(first: number): number {
  return first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
}

/** Returns the code point, or the reason why the bytes are none. */
function readCodePoint(bytes: Uint8Array, at: number, length: number): number | string {
  let point = (bytes[at] as number) & (0x7f >> length);
  if (at + length > bytes.length) return "text that ends within a character";
  for (let i = 1; i < length; i += 1) {
    const next = bytes[at + i] as number;
    if ((next & 0xc0) !== 0x80) return "text that is not UTF-8";
    point = (point << 6) | (next & 0x3f);
  }
  const least = length === 2 ? 0x80 : length === 3 ? 0x800 : 0x1_0000;
  const surrogate = point >= 0xd800 && point <= 0xdfff;
  const lead = bytes[at] as number;
  if (point < least || point > 0x10_ffff || surrogate || lead < 0xc2 || lead > 0xf4) {
    return "text that is not UTF-8";
  }
  return point;
}

function writeUnits(point: number, units: Uint16Array, at: number): number {
  if (point <= 0xffff) {
    units[at] = point;
    return 1;
  }
  units[at] = 0xd7c0 + (point >> 10);
  units[at + 1] = 0xdc00 | (point & 0x3ff);
  return 2;
}

function fromUnits(units: Uint16Array, count: number): string {
  return String.fromCharCode.apply(null, units.subarray(0, count) as unknown as number[]);
}
