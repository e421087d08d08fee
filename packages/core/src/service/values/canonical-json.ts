import { DecodeError } from "../../wire/reader.ts";
import { decodeUtf8, isWellFormed } from "../../wire/utf8.ts";
import { checkData, checkScalar, copyOf, DEPTH_MAX, type Json } from "./checked-data.ts";
import { PlainDataError, type Step } from "./data-errors.ts";
import { briefJsonOf } from "./json-writer.ts";
import { checkKey } from "./object-keys.ts";

/** Plain data whose objects may also have members that are `undefined`. Such members are dropped. */
export type JsonInput = Json | readonly JsonInput[] | { readonly [key: string]: JsonInput | undefined };

export { checkKey, checkScalar, type Json, PlainDataError, type Step };

/** Up to this length, a loop finds faster than `JSON.stringify` that a text needs no escapes. */
const SHORT_TEXT = 128;
const { charCodeAt } = String.prototype;

/** Parses JSON that {@link encodeJson} has made, and that therefore needs no checks. */
export const parseStored: (text: string) => Json = JSON.parse;

/**
 * The canonical encoding of plain data: keys sorted by code units, no spaces, numbers as ECMAScript prints
 * them, and `-0` preserved, because a program can distinguish it from `0`. Throws a {@link PlainDataError}
 * for any value that is not {@link Json}. Values of users go through `plain-data.ts`.
 */
export function encodeJson(value: unknown, dropsUndefined = false): Uint8Array {
  return briefJsonOf(checkData(value, { dropsUndefined, isCounted: false })).slice();
}

/** The text of {@link encodeJson}. */
export function jsonText(value: unknown, dropsUndefined = false): string {
  return decodeUtf8(briefJsonOf(checkData(value, { dropsUndefined, isCounted: false })));
}

/** A text as JSON. */
export function quote(text: string): string {
  return needsCare(text) ? JSON.stringify(text) : `"${text}"`;
}

/** Whether a text may have escapes or surrogates. A regular expression would be slow with frozen built-ins. */
function needsCare(text: string): boolean {
  const { length } = text;
  if (length > SHORT_TEXT) return true;
  for (let i = 0; i < length; i += 1) {
    const unit = charCodeAt.call(text, i);
    if (unit < 0x20 || unit === 0x22 || unit === 0x5c || unit >= 0xd800) return true;
  }
  return false;
}

/** Parses JSON, which need not be canonical, into plain data. Throws {@link DecodeError}. */
export function decodeJson(bytes: Uint8Array): Json {
  const text = decodeUtf8(bytes);
  let value: unknown;
  try {
    value = parseStored(text);
  } catch {
    throw new DecodeError("not JSON");
  }
  try {
    return isCanonical(value, 0) ? value : ownedCopy(value, 0);
  } catch (error) {
    if (error instanceof TypeError) throw new DecodeError(error.message);
    throw error;
  }
}

/** Whether a parsed value is plain data with sorted keys, and so equals its {@link ownedCopy}. */
function isCanonical(value: unknown, depth: number): value is Json {
  if (typeof value === "string") return isWellFormed(value);
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object" || value === null) return true;
  if (depth >= DEPTH_MAX) return false;
  if (Array.isArray(value)) return areCanonical(value, depth + 1);
  let last = "";
  for (const key in value) {
    if (key < last || key === "__proto__" || !isWellFormed(key)) return false;
    if (!isCanonical((value as Record<string, unknown>)[key], depth + 1)) return false;
    last = key;
  }
  return true;
}

function areCanonical(items: readonly unknown[], depth: number): boolean {
  for (const item of items) if (!isCanonical(item, depth)) return false;
  return true;
}

/** Makes a deep copy of plain data. Reads the value, and throws, as {@link checkData}. */
export function ownedCopy(value: unknown, depth: number, reveal?: (object: object) => object): Json {
  return copyOf(checkData(value, { dropsUndefined: false, isCounted: false, reveal }, depth));
}
