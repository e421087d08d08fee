// An index is a sorted set of rows. A row has the parts of the entry's key in the index (key-bytes.ts), one more space,
// and the entry's own key. Cursors and background work have these bytes as a text, which `<` orders in the same way.
import { keyOfText, textOfKey } from "../../state-tree/text-keys.ts";
import { Scratch } from "../../wire/scratch.ts";
import { checkScalar, encodeJson } from "../values/canonical-json.ts";
import { countSize } from "../values/function-guard.ts";
import { measureData } from "../values/plain-data.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { ESCAPE, type KeyPart, partsBytesMax, readParts, writeParts } from "./key-bytes.ts";
import { COLLECTION_LIMITS } from "./limits.ts";

const END = " ";
const NULL = "a";
/** No number has more characters in JSON, with its comma. */
const NUMBER_LENGTH_MAX = 26;
const PARTS = new Scratch(1_024);
const { charCodeAt } = String.prototype;

/**
 * Encodes the parts of a key, or the first parts of one. Throws an error that names the cause if `key` is no
 * valid key.
 */
export function encodeIndexKey(key: unknown): string {
  const parts = partsOf(key);
  const encoded = textOfParts(parts);
  const bytesMax = 3 * encoded.length + NUMBER_LENGTH_MAX * parts.length;
  if (bytesMax >= COLLECTION_LIMITS.indexKeyBytesMax) checkKeySize(measureData(key));
  return encoded;
}

/** As {@link encodeIndexKey}, and leaves the encoding to the caller. */
export function boundedPartsOf(key: unknown): KeyPart[] {
  const parts = partsOf(key);
  if (2 * partsBytesMax(parts) >= COLLECTION_LIMITS.indexKeyBytesMax)
    checkKeySize(encodeJson(Array.isArray(key) ? parts : parts[0]).length);
  return parts;
}

function checkKeySize(length: number): void {
  if (length > COLLECTION_LIMITS.indexKeyBytesMax)
    throw new Error(`a key has ${length} bytes of JSON, and may have ${COLLECTION_LIMITS.indexKeyBytesMax}`);
}

/** The parts of an encoded key. */
export function decodeIndexKey(encoded: string): KeyPart[] {
  const bytes = keyOfText(encoded);
  return readParts({ bytes, start: 0, end: bytes.length });
}

/** Whether a part of an encoded key is null. */
export function hasNull(encoded: string): boolean {
  return (END + encoded).includes(END + NULL);
}

/** The beginning of all rows whose key's first part begins with this text. */
export function encodeTextPrefix(text: string): string {
  return textOfParts([checkPart(text)]).slice(0, -END.length);
}

/** The beginning of all keys that `startsWith` selects. `encode` checks and encodes whole parts. */
export function encodeBeginning(parts: unknown, encode: (parts: unknown) => string = encodeIndexKey): string {
  if (!Array.isArray(parts) || typeof parts.at(-1) !== "string")
    throw new Error('give a list that ends with a text, such as ["acme", "Mü"]');
  return encode(parts).slice(0, -END.length);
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

function textOfParts(parts: readonly KeyPart[]): string {
  const bytes = PARTS.view(partsBytesMax(parts));
  return textOfKey(bytes, 0, writeParts(parts, bytes, 0));
}

/** A checked copy of a key's parts, so that no user's code runs while they are written. */
function partsOf(key: unknown): KeyPart[] {
  if (!Array.isArray(key)) return [checkPart(key)];
  if (key.length === 0) throw new Error("a key that is a list needs at least one part");
  const parts: KeyPart[] = [];
  for (const part of key) parts.push(checkNullablePart(part));
  return parts;
}

function checkNullablePart(part: unknown): KeyPart {
  if (part === undefined) throw new Error("a part of a key is undefined: give null for a missing part");
  if (part !== null) return checkPart(part);
  countSize(SIZE_STEPS.keyPart);
  return null;
}

function checkPart(part: unknown): KeyPart {
  const length = typeof part === "string" ? part.length : NUMBER_LENGTH_MAX;
  countSize(SIZE_STEPS.keyPart + SIZE_STEPS.keyCharacter * length);
  if (typeof part === "boolean" || typeof part === "number") return checkScalar(part);
  if (typeof part === "string") return countEscapes(checkScalar(part) as string);
  const given =
    part === null || part === undefined
      ? part
      : Array.isArray(part)
        ? "a list in a list"
        : `of the type ${typeof part}`;
  throw new Error(`a key is a text, a number, a boolean or a list of these, and not ${given}`);
}

function countEscapes(text: string): string {
  for (let at = 0, { length } = text; at < length; at += 1)
    if (charCodeAt.call(text, at) <= ESCAPE) countSize(SIZE_STEPS.keyPart);
  return text;
}
