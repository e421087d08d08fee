// The body of a binary row: a tag for each field with its number or length, an end mark, and all texts as one UTF-8.
// One call of the platform then decodes all texts, and a change of numbers leaves the texts' bytes as they are.
import type { ByteRange } from "../../../wire/byte-ranges.ts";
import { decodeRange } from "../../../wire/range-views.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { readVarint, varintBytes, writeVarint } from "./varint.ts";

/**
 * A value as a flat list, in the order of its layout. An absent member is undefined. An object is {@link OBJECT}
 * followed by its members, and a list is its length plus one, followed by its items.
 */
export type Fields = readonly unknown[];

export const OBJECT = 0;

/** A value with more fields is stored as JSON. */
export const FIELDS_MAX = 16_384;

/** No field takes more in a row, without its text. */
export const FIELD_BYTES_MAX = 9;

/** A lower tag is itself the field. `ShortText`, `Positive`, `Negative` and `Constant` each begin a run of tags. */
const Tag = {
  ShortText: 128,
  Positive: 192,
  Negative: 200,
  Double: 208,
  Text: 209,
  End: 210,
  Constant: 211,
} as const;

const CONSTANTS: readonly unknown[] = [undefined, null, false, true];

/** The most bytes by which a field of a kind exceeds its JSON. All other kinds take at most as much as in JSON. */
const EXCESS = { double: 7, longText: 2, absent: 1 } as const;

const DOUBLE = new Float64Array(1);
const DOUBLE_BYTES = new Uint8Array(DOUBLE.buffer);
const { isFinite: isFiniteNumber, isSafeInteger } = Number;
const { is } = Object;
const { slice, isWellFormed } = String.prototype;

/** Writes all of a body but the texts. */
export class TagWriter {
  end: number;
  /** The length of all texts. */
  characters = 0;
  /** The fields take at most this many bytes more than their JSON. */
  excess = 0;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array, start: number) {
    this.#bytes = bytes;
    this.end = start;
  }

  /** Returns false if a field is not plain data. */
  write(fields: Fields): boolean {
    for (let index = 0; index < fields.length; index += 1) {
      const field = fields[index];
      if (typeof field === "string") this.#writeLength(field.length);
      else if (!(typeof field === "number" ? this.#writeNumber(field) : this.#writeConstant(field)))
        return false;
    }
    this.#bytes[this.end++] = Tag.End;
    return true;
  }

  #writeLength(length: number): void {
    this.characters += length;
    const isShort = length < Tag.Positive - Tag.ShortText;
    this.#bytes[this.end++] = isShort ? Tag.ShortText + length : Tag.Text;
    if (isShort) return;
    this.end = writeVarint(length, this.#bytes, this.end);
    this.excess += EXCESS.longText;
  }

  #writeNumber(value: number): boolean {
    if (isSafeInteger(value) && !is(value, -0)) this.end = writeInteger(value, this.#bytes, this.end);
    else {
      this.end = writeDouble(value, this.#bytes, this.end);
      this.excess += EXCESS.double;
    }
    return isFiniteNumber(value);
  }

  #writeConstant(field: unknown): boolean {
    const index = CONSTANTS.indexOf(field);
    this.#bytes[this.end++] = Tag.Constant + index;
    if (field === undefined) this.excess += EXCESS.absent;
    return index >= 0;
  }
}

function writeInteger(value: number, bytes: Uint8Array, start: number): number {
  if (value >= 0 && value < Tag.ShortText) {
    bytes[start] = value;
    return start + 1;
  }
  let at = start + 1;
  for (let rest = value < 0 ? -value : value; rest > 0; rest = (rest - (rest & 0xff)) / 256)
    bytes[at++] = rest;
  bytes[start] = (value < 0 ? Tag.Negative : Tag.Positive) + at - start - 1;
  return at;
}

function writeDouble(value: number, bytes: Uint8Array, start: number): number {
  DOUBLE[0] = value;
  bytes[start] = Tag.Double;
  for (let at = 0; at < 8; at += 1) bytes[start + 1 + at] = DOUBLE_BYTES[at] as number;
  return start + FIELD_BYTES_MAX;
}

/** All texts as one; null if one has half of a surrogate pair. */
export function joinTexts(fields: Fields): string | null {
  let all = "";
  for (let index = 0; index < fields.length; index += 1) {
    const field = fields[index];
    if (typeof field !== "string") continue;
    if (!isWellFormed.call(field)) return null;
    all += field;
  }
  return all;
}

export function areSameFields(some: Fields, others: Fields): boolean {
  if (some.length !== others.length) return false;
  for (let index = 0; index < some.length; index += 1) if (!is(some[index], others[index])) return false;
  return true;
}

/** Whether both have the same texts at the same places. */
export function haveSameTexts(some: Fields, others: Fields): boolean {
  if (some.length !== others.length) return false;
  for (let index = 0; index < some.length; index += 1) {
    const one = some[index];
    const other = others[index];
    if ((typeof one === "string" || typeof other === "string") && one !== other) return false;
  }
  return true;
}

/** The indexes of the texts among the fields that are being read. */
const TEXT_INDEXES = new Uint16Array(FIELDS_MAX + 1);

/** Adds the fields of a body to an empty list, and returns the offset of its texts. Throws {@link DecodeError}. */
export function readFields({ bytes, start, end }: ByteRange, fields: unknown[]): number {
  let at = start;
  let texts = 0;
  for (let tag = bytes[at++] as number; tag !== Tag.End; tag = bytes[at++] as number) {
    if (at >= end || fields.length === FIELDS_MAX) throw new DecodeError("a row without an end");
    if (tag < Tag.ShortText) fields.push(tag);
    else if (tag < Tag.Positive) TEXT_INDEXES[texts++] = fields.push(tag - Tag.ShortText) - 1;
    else if (tag === Tag.Text) {
      const length = readVarint(bytes, at, end);
      TEXT_INDEXES[texts++] = fields.push(length) - 1;
      at += varintBytes(length);
    } else at = readScalar(tag, bytes, at, fields);
  }
  fillTexts(fields, texts, decodeRange(bytes, at, end));
  return at;
}

/** Adds a field that is no text, and returns the offset after it. */
function readScalar(tag: number, bytes: Uint8Array, start: number, fields: unknown[]): number {
  if (tag < Tag.Double) {
    const end = start + (tag & 7);
    let amount = 0;
    for (let at = end - 1; at >= start; at -= 1) amount = 256 * amount + (bytes[at] as number);
    fields.push(tag < Tag.Negative ? amount : -amount);
    return end;
  }
  if (tag === Tag.Double) {
    for (let at = 0; at < 8; at += 1) DOUBLE_BYTES[at] = bytes[start + at] as number;
    fields.push(DOUBLE[0]);
    return start + 8;
  }
  if (!(tag < Tag.Constant + CONSTANTS.length)) throw new DecodeError("a row with an unknown tag");
  fields.push(CONSTANTS[tag - Tag.Constant]);
  return start;
}

/** Replaces the length of each text by the text. */
function fillTexts(fields: unknown[], count: number, all: string): void {
  let end = 0;
  for (let each = 0; each < count; each += 1) {
    const index = TEXT_INDEXES[each] as number;
    const start = end;
    end += fields[index] as number;
    fields[index] = slice.call(all, start, end);
  }
  if (end !== all.length) throw new DecodeError("a row whose texts have other lengths");
}
