// An index is a sorted set of rows. A row is a text: each part of the entry's key in the index, with a letter for its type before it and
// a space after it; one more space; and the entry's own key. Rows are ordered by `<` as their keys are.
import { checkScalar, encodeJson } from "../canonical-json.ts";
import { COLLECTION_LIMITS } from "./limits.ts";

const END = " ";
const SIGN_BIT = 0x8000_0000;
const NUMBER_BYTES = new DataView(new ArrayBuffer(8));

/**
 * Encodes the parts of a key, or the first parts of one. Throws an error that names the cause if `key` is no
 * valid key.
 */
export function encodeIndexKey(key: unknown): string {
  const parts = Array.isArray(key) ? Array.from(key) : [key];
  if (parts.length === 0) throw new Error("a key that is a list needs at least one part");
  const encoded = parts.map((part) => encodePart(part) + END).join("");
  const { length } = encodeJson(key);
  if (length <= COLLECTION_LIMITS.indexKeyBytesMax) return encoded;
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
  return text.replaceAll(/[^"-\uffff]/g, (each) => `!${String.fromCharCode(each.charCodeAt(0) + 0x5d)}`);
}

/**
 * The bits of a number in hexadecimal, changed so that they are ordered as the numbers are. -0 counts as 0.
 */
function encodeNumber(value: number): string {
  NUMBER_BYTES.setFloat64(0, value + 0);
  const [high, low] = [NUMBER_BYTES.getUint32(0), NUMBER_BYTES.getUint32(4)];
  const words = value < 0 ? [~high, ~low] : [high | SIGN_BIT, low];
  const digits = words.map((word) => (word >>> 0).toString(16).padStart(8, "0")).join("");
  return digits.replace(/0+$/, "");
}
