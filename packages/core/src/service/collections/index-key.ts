// An index is a sorted set of rows. A row is a text: each part of the entry's key in the index, with a letter for its type before it and
// a space after it; one more space; and the entry's own key. Rows are ordered by `<` as their keys are.
import { encodeUtf8, exceedsBytes } from "../../wire/utf8.ts";
import { checkScalar, jsonText } from "../values/canonical-json.ts";
import { COLLECTION_LIMITS } from "./limits.ts";

const END = " ";
const SIGN_BIT = 0x80;
const DIGITS = "0123456789abcdef";
const NUMBER_BYTES = new DataView(new ArrayBuffer(8));

/**
 * Encodes the parts of a key, or the first parts of one. Throws an error that names the cause if `key` is no
 * valid key.
 */
export function encodeIndexKey(key: unknown): string {
  const parts = Array.isArray(key) ? key : [key];
  if (parts.length === 0) throw new Error("a key that is a list needs at least one part");
  let encoded = "";
  for (const part of parts) encoded += encodePart(part) + END;
  const json = jsonText(key);
  if (!exceedsBytes(json, COLLECTION_LIMITS.indexKeyBytesMax)) return encoded;
  const { length } = encodeUtf8(json);
  throw new Error(`a key has ${length} bytes of JSON, and may have ${COLLECTION_LIMITS.indexKeyBytesMax}`);
}

/** The beginning of all rows whose key's first part begins with this text. */
export function encodeTextPrefix(text: string): string {
  return encodePart(text);
}

/** The row of an entry. With an empty `key`, the beginning of all rows with this key in the index. */
export function rowOf(indexKey: string, key: string): string {
  return indexKey + END + key;
}

/** The entry's own key in a row. */
export function keyInRow(row: string): string {
  return row.slice(row.indexOf(END + END) + 2);
}

/** Whether a text has the form of a row. */
export function isRow(text: string): boolean {
  return /^(?:[bns][^ ]* )+ /.test(text);
}

function encodePart(part: unknown): string {
  if (typeof part === "boolean") return `b${Number(part)}`;
  if (typeof part === "number") return `n${encodeNumber(checkScalar(part) as number)}`;
  if (typeof part === "string") return `s${escaped(checkScalar(part) as string)}`;
  const given =
    part === null || part === undefined
      ? part
      : Array.isArray(part)
        ? "a list in a list"
        : `of the type ${typeof part}`;
  throw new Error(`a key is a text, a number, a boolean or a list of these, and not ${given}`);
}

/**
 * Replaces each character up to `!` by `!` and a letter, so that the space after a part precedes every
 * character.
 */
function escaped(text: string): string {
  const { length } = text;
  let result = "";
  let from = 0;
  for (let at = 0; at < length; at += 1) {
    const unit = String.prototype.charCodeAt.call(text, at);
    if (unit > 0x21) continue;
    result += `${text.slice(from, at)}!${String.fromCharCode(unit + 0x5d)}`;
    from = at + 1;
  }
  return from === 0 ? text : result + text.slice(from);
}

/**
 * The bits of a number in hexadecimal, changed so that they are ordered as the numbers are. -0 counts as 0.
 */
function encodeNumber(value: number): string {
  NUMBER_BYTES.setFloat64(0, value + 0);
  const units: number[] = [];
  for (let at = 0; at < 8; at += 1) {
    const byte = NUMBER_BYTES.getUint8(at) ^ (value < 0 ? 0xff : at === 0 ? SIGN_BIT : 0);
    units.push(DIGITS.charCodeAt(byte >> 4), DIGITS.charCodeAt(byte & 15));
  }
  while (units[units.length - 1] === DIGITS.charCodeAt(0)) units.pop();
  return String.fromCharCode.apply(null, units);
}
