// An index is a sorted set of rows. A row is a text: each part of the entry's key in the index, with a letter for its type before it and
// a space after it; one more space; and the entry's own key. Rows are ordered by `<` as their keys are.
import { checkScalar } from "../values/canonical-json.ts";
import { countSize } from "../values/function-guard.ts";
import { measureData } from "../values/plain-data.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { COLLECTION_LIMITS } from "./limits.ts";

const END = " ";
const NULL = "a";
const SIGN_BIT = 1 << 31;
const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));
/** No number has more characters in JSON, with its comma. */
const NUMBER_LENGTH_MAX = 26;
const NUMBER_BYTES = new DataView(new ArrayBuffer(8));

/**
 * Encodes the parts of a key, or the first parts of one. Throws an error that names the cause if `key` is no
 * valid key.
 */
export function encodeIndexKey(key: unknown): string {
  const parts = Array.isArray(key) ? key : [key];
  if (parts.length === 0) throw new Error("a key that is a list needs at least one part");
  const hasNullableParts = parts === key;
  let encoded = "";
  for (const part of parts) encoded += (hasNullableParts ? encodeNullablePart(part) : encodePart(part)) + END;
  if (3 * encoded.length + NUMBER_LENGTH_MAX * parts.length < COLLECTION_LIMITS.indexKeyBytesMax)
    return encoded;
  const length = measureData(key);
  if (length <= COLLECTION_LIMITS.indexKeyBytesMax) return encoded;
  throw new Error(`a key has ${length} bytes of JSON, and may have ${COLLECTION_LIMITS.indexKeyBytesMax}`);
}

/** The parts of an encoded key. */
export function decodeIndexKey(encoded: string): (string | number | boolean | null)[] {
  const parts = [];
  for (let at = 0, end = 0; at < encoded.length; at = end + 1) {
    end = encoded.indexOf(END, at);
    const type = encoded[at];
    const text = encoded.slice(at + 1, end);
    if (type === "n") parts.push(decodeNumber(text));
    else if (type === "s") parts.push(unescaped(text));
    else parts.push(type === NULL ? null : text === "1");
  }
  return parts;
}

/** Whether a part of an encoded key is null. */
export function hasNull(encoded: string): boolean {
  return (END + encoded).includes(END + NULL);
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

/** Whether a text has the form of a row, whose key may have a null only with `takesNull`. */
export function isRow(text: string, takesNull: boolean): boolean {
  return (takesNull ? /^(?:[abns][^ ]* )+ / : /^(?:[bns][^ ]* )+ /).test(text);
}

function encodeNullablePart(part: unknown): string {
  if (part === undefined) throw new Error("a part of a key is undefined: give null for a missing part");
  if (part !== null) return encodePart(part);
  countSize(SIZE_STEPS.keyPart);
  return NULL;
}

function encodePart(part: unknown): string {
  const length = typeof part === "string" ? part.length : NUMBER_LENGTH_MAX;
  countSize(SIZE_STEPS.keyPart + SIZE_STEPS.keyCharacter * length);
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
    countSize(SIZE_STEPS.keyPart);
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
  let high = NUMBER_BYTES.getInt32(0) ^ (value < 0 ? -1 : SIGN_BIT);
  let low = NUMBER_BYTES.getInt32(4) ^ (value < 0 ? -1 : 0);
  let text = "";
  // Zeros at the end are left out.
  for (; high << 8 !== 0 || low !== 0; low <<= 8) {
    text += HEX[high >>> 24];
    high = (high << 8) | (low >>> 24);
  }
  const last = HEX[high >>> 24] as string;
  return text + (high << 4 === 0 ? last[0] : last);
}

function decodeNumber(text: string): number {
  let high = 0;
  let low = 0;
  for (let at = 0; at < text.length; at += 1) {
    const unit = String.prototype.charCodeAt.call(text, at);
    const bits = (unit - (unit > 0x39 ? 0x57 : 0x30)) << (28 - 4 * (at & 7));
    if (at < 8) high |= bits;
    else low |= bits;
  }
  NUMBER_BYTES.setInt32(0, high < 0 ? high ^ SIGN_BIT : ~high);
  NUMBER_BYTES.setInt32(4, high < 0 ? low : ~low);
  return NUMBER_BYTES.getFloat64(0);
}

function unescaped(text: string): string {
  if (!text.includes("!")) return text;
  const [first, ...others] = text.split("!");
  return (
    first + others.map((each) => String.fromCharCode(each.charCodeAt(0) - 0x5d) + each.slice(1)).join("")
  );
}
