import { DecodeError } from "../../wire/reader.ts";
import { decodeUtf8, encodeUtf8, isWellFormed } from "../../wire/utf8.ts";
import { PLAIN_PROTOTYPES, PlainDataError, type Step } from "./data-errors.ts";
import { countAccess } from "./function-guard.ts";
import { ACCESS_STEPS } from "./work.ts";

/** Plain data: the values that survive encoding as JSON and decoding unchanged. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/** Plain data whose objects may also have members that are `undefined`. Such members are dropped. */
export type JsonInput = Json | readonly JsonInput[] | { readonly [key: string]: JsonInput | undefined };

export { PlainDataError, type Step };

/** The maximum depth to which lists and objects may be nested. */
const DEPTH_MAX = 64;
/** Up to this length, a loop finds faster than `JSON.stringify` that a text needs no escapes. */
const SHORT_TEXT = 128;
const SHORT_LIST = 16;
/** Most objects have the same few keys. */
const LABELS = new Map<string, readonly [string, string]>();
const LABELS_MAX = 1_024;
const { charCodeAt } = String.prototype;

let isCounted = false;

/** Runs code that encodes or copies a service's value, as work of the running call. A value can contain one part many times. */
export function counting<Result>(run: () => Result): Result {
  const outer = isCounted;
  isCounted = true;
  try {
    return run();
  } finally {
    isCounted = outer;
  }
}

/** Parses JSON that {@link encodeJson} has made, and that therefore needs no checks. */
export const parseStored: (text: string) => Json = JSON.parse;

/**
 * The canonical encoding of plain data: keys sorted by code units, no spaces, numbers as ECMAScript prints
 * them, and `-0` preserved, because a program can distinguish it from `0`. Throws a {@link PlainDataError}
 * for any value that is not {@link Json}. Values of users go through `plain-data.ts`.
 */
export function encodeJson(value: unknown, dropsUndefined = false): Uint8Array {
  return encodeUtf8(stringify(value, 0, dropsUndefined));
}

/** The text of {@link encodeJson}. */
export function jsonText(value: unknown, dropsUndefined = false): string {
  return stringify(value, 0, dropsUndefined);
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
  if (Array.isArray(value)) return value.every((item) => isCanonical(item, depth + 1));
  let last = "";
  for (const key in value) {
    if (key < last || key === "__proto__" || !isWellFormed(key)) return false;
    if (!isCanonical((value as Record<string, unknown>)[key], depth + 1)) return false;
    last = key;
  }
  return true;
}

/**
 * Makes a deep copy of plain data that lies `depth` levels below the root. `reveal` maps each object to the
 * object that is read instead, such as the target of a proxy. Throws a {@link PlainDataError} for any value
 * that is not {@link Json}: numbers that are not finite, undefined, functions, dates, sparse arrays, lone
 * surrogates, a key `__proto__`, symbols as keys, and nesting that is too deep.
 */
export function ownedCopy(
  value: unknown,
  depth: number,
  reveal: (object: object) => object = identity,
  dropsUndefined = false,
): Json {
  if (typeof value !== "object" || value === null) return checkScalar(value);
  const seen = reveal(value);
  checkContainer(seen, depth);
  const isList = Array.isArray(seen);
  const copy = (isList ? [] : {}) as Record<Step, Json>;
  for (const step of isList ? Array.prototype.keys.call(seen) : keysOf(seen)) {
    const member = (seen as Record<Step, unknown>)[step];
    if (member === undefined && dropsUndefined && !isList) continue;
    try {
      copy[step] = ownedCopy(member, depth + 1, reveal, dropsUndefined);
    } catch (error) {
      throw PlainDataError.within(step, error);
    }
  }
  return copy;
}

function identity(object: object): object {
  return object;
}

/** Returns the value if it is a scalar of plain data. Otherwise throws a TypeError. */
export function checkScalar(value: unknown): null | boolean | number | string {
  switch (typeof value) {
    case "boolean":
      return value;
    case "number":
      if (!Number.isFinite(value)) throw new PlainDataError(`${value} is not plain data`);
      return value;
    case "string":
      if (isCounted) countAccess(value.length * ACCESS_STEPS.character);
      if (!isWellFormed(value))
        throw new PlainDataError("text with half of a surrogate pair is not plain data");
      return value;
    default:
      if (value === null) return value;
      throw new PlainDataError(`${typeof value} is not plain data`);
  }
}

/** Returns the key if it is allowed in plain data. Otherwise throws a TypeError. */
export function checkKey(key: string): string {
  if (key === "__proto__") throw new PlainDataError("the key __proto__ is not plain data");
  if (!isWellFormed(key)) throw new PlainDataError("a key with half of a surrogate pair is not plain data");
  return key;
}

function stringify(value: unknown, depth: number, dropsUndefined: boolean): string {
  if (typeof value === "string") return needsCare(value) ? JSON.stringify(checkScalar(value)) : `"${value}"`;
  if (typeof value === "number") return Object.is(value, -0) ? "-0" : String(checkScalar(value));
  if (typeof value !== "object" || value === null) return JSON.stringify(checkScalar(value));
  checkContainer(value, depth);
  if (Array.isArray(value)) return stringifyList(value, depth, dropsUndefined);
  return stringifyObject(value, depth, dropsUndefined);
}

function stringifyObject(value: object, depth: number, dropsUndefined: boolean): string {
  let text = "";
  for (const key of keysOf(value)) {
    const member = (value as Record<string, unknown>)[key];
    if (member === undefined && dropsUndefined) continue;
    try {
      text += labelOf(key)[text === "" ? 0 : 1] + stringify(member, depth + 1, dropsUndefined);
    } catch (error) {
      throw PlainDataError.within(key, error);
    }
  }
  return text === "" ? "{}" : `${text}}`;
}

/** What precedes a member's value if the member is the first, and if it is a later one. */
function labelOf(key: string): readonly [string, string] {
  const known = LABELS.get(key);
  if (known !== undefined) return known;
  const labels = [`{${quote(key)}:`, `,${quote(key)}:`] as const;
  if (LABELS.size >= LABELS_MAX) LABELS.clear();
  if (key.length <= SHORT_TEXT) LABELS.set(key, labels);
  return labels;
}

function stringifyList(list: readonly unknown[], depth: number, dropsUndefined: boolean): string {
  let text = "";
  for (let index = 0; index < list.length; index += 1) {
    try {
      text += `${index === 0 ? "" : ","}${stringify(list[index], depth + 1, dropsUndefined)}`;
    } catch (error) {
      throw PlainDataError.within(index, error);
    }
  }
  return `[${text}]`;
}

function checkContainer(value: object, depth: number): void {
  if (depth >= DEPTH_MAX) throw new PlainDataError(`more than ${DEPTH_MAX} levels are not plain data`);
  if (isCounted) countAccess(ACCESS_STEPS.container + (Array.isArray(value) ? 4 * value.length : 0));
  const prototype: object | null = Object.getPrototypeOf(value);
  if (
    prototype !== Object.prototype &&
    prototype !== Array.prototype &&
    prototype !== null &&
    !PLAIN_PROTOTYPES.has(prototype)
  ) {
    throw new PlainDataError("an instance of a class is not plain data");
  }
  if (Object.getOwnPropertySymbols(value).length > 0) {
    throw new PlainDataError("a symbol as a key is not plain data");
  }
}

function keysOf(value: object): string[] {
  const keys = Object.keys(value);
  if (keys.length > SHORT_LIST) keys.sort();
  // An insertion sort, because a call of `sort` takes longer than sorting a few keys.
  for (let next = 1; next < keys.length; next += 1) {
    const key = keys[next] as string;
    let at = next;
    for (; at > 0 && key < (keys[at - 1] as string); at -= 1) keys[at] = keys[at - 1] as string;
    keys[at] = key;
  }
  for (const key of keys) if (!LABELS.has(key)) checkKey(key);
  return keys;
}
