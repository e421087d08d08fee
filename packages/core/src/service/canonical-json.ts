import { DecodeError } from "../wire/reader.ts";
import { decodeUtf8, encodeUtf8, isWellFormed } from "../wire/utf8.ts";

/** Plain data: the values that survive encoding as JSON and decoding unchanged. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/**
 * Thrown for a value that is not plain data, and for a forbidden operation on the state. The message is equal
 * at all replicas, so a reply may contain it.
 */
export class PlainDataError extends TypeError {
  override readonly name = "PlainDataError";
}

/** The maximum depth to which lists and objects may be nested. */
const DEPTH_MAX = 64;

/**
 * The canonical encoding of plain data: keys sorted by code units, no spaces, numbers as ECMAScript prints
 * them, and `-0` preserved, because a program can distinguish it from `0`. Throws a {@link PlainDataError}
 * for any value that is not {@link Json}.
 */
export function encodeJson(value: unknown): Uint8Array {
  return encodeUtf8(stringify(value, 0));
}

/** Parses JSON, which need not be canonical, into plain data. Throws {@link DecodeError}. */
export function decodeJson(bytes: Uint8Array): Json {
  const text = decodeUtf8(bytes);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new DecodeError("not JSON");
  }
  try {
    return ownedCopy(value, 0);
  } catch (error) {
    if (error instanceof TypeError) throw new DecodeError(error.message);
    throw error;
  }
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
): Json {
  if (typeof value !== "object" || value === null) return checkScalar(value);
  const seen = reveal(value);
  checkContainer(seen, depth);
  if (Array.isArray(seen)) return Array.from(seen, (item) => ownedCopy(item, depth + 1, reveal));
  const copy: Record<string, Json> = {};
  for (const key of keysOf(seen)) {
    copy[key] = ownedCopy((seen as Record<string, unknown>)[key], depth + 1, reveal);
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

function stringify(value: unknown, depth: number): string {
  if (typeof value === "number") return Object.is(value, -0) ? "-0" : String(checkScalar(value));
  if (typeof value !== "object" || value === null) return JSON.stringify(checkScalar(value));
  checkContainer(value, depth);
  if (Array.isArray(value)) return `[${Array.from(value, (item) => stringify(item, depth + 1)).join(",")}]`;
  let text = "";
  for (const key of keysOf(value)) {
    const member = stringify((value as Record<string, unknown>)[key], depth + 1);
    text += `${text === "" ? "" : ","}${JSON.stringify(key)}:${member}`;
  }
  return `{${text}}`;
}

function checkContainer(value: object, depth: number): void {
  if (depth >= DEPTH_MAX) throw new PlainDataError(`more than ${DEPTH_MAX} levels are not plain data`);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== Array.prototype && prototype !== null) {
    throw new PlainDataError("an instance of a class is not plain data");
  }
  if (Object.getOwnPropertySymbols(value).length > 0) {
    throw new PlainDataError("a symbol as a key is not plain data");
  }
}

function keysOf(value: object): string[] {
  const keys = Object.keys(value).sort();
  for (const key of keys) checkKey(key);
  return keys;
}
