// The one walk that reads and checks a user's value. Encoding, copying and comparing use its result, and so run none
// of the user's getters or proxies.
import { isWellFormed } from "../../wire/utf8.ts";
import { PLAIN_PROTOTYPES, PlainDataError, type Step } from "./data-errors.ts";
import { countAccess, countSize } from "./function-guard.ts";
import { areSameKeys, KEPT_KEYS_MAX, objectKeysOf } from "./object-keys.ts";
import { ACCESS_STEPS, SIZE_STEPS } from "./work.ts";

type Scalar = null | boolean | number | string;

/** Plain data: the values that survive encoding as JSON and decoding unchanged. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/** Plain data as it was when it was checked. No user's code gets it. */
export type CheckedData = Scalar | CheckedContainer;

/** An object or a list of {@link CheckedData}. */
export interface CheckedContainer {
  /** The object or list that was read. */
  readonly source: object;
  /** Sorted; null for a list. */
  readonly keys: readonly string[] | null;
  readonly members: readonly CheckedData[];
}

/** How {@link checkData} reads a value. */
export interface Reading {
  /** Whether a member that is `undefined` is left out, and not refused. */
  readonly dropsUndefined: boolean;
  /** Whether the walk is work of the running call. A value can contain one part many times. */
  readonly isCounted: boolean;
  /** Whether a counted walk counts only size steps. */
  readonly isOnlySize?: boolean;
  /** Maps each object to the object that is read instead, such as the target of a proxy. */
  readonly reveal?: ((object: object) => object) | undefined;
}

/** The maximum depth to which lists and objects may be nested. */
export const DEPTH_MAX = 64;
/** A shorter text is counted only as a member. */
const LONG_TEXT = 128;
/** V8's `kMaxGap`. */
const INDEX_GAP_MAX = 1_024;
/** V8's `kMaxUncheckedFastElementsLength`. */
const ITEM_ROOM_MAX = 5_000;
/** A shorter text adds no size steps. */
const SHORT_TEXT = 32;

/**
 * Reads a value that lies `depth` levels below the root. Throws a {@link PlainDataError} for any value that is
 * not {@link Json}: numbers that are not finite, undefined, functions, dates, sparse arrays, lone surrogates, a
 * key `__proto__`, symbols as keys, and nesting that is too deep.
 */
export function checkData(value: unknown, reading: Reading, depth = 0): CheckedData {
  if (typeof value === "object" && value !== null) {
    const source = reading.reveal === undefined ? value : reading.reveal(value);
    checkContainer(source, depth);
    return Array.isArray(source) ? checkList(source, reading, depth) : checkObject(source, reading, depth);
  }
  if (typeof value === "string" && value.length > SHORT_TEXT) countText(value.length, reading);
  return checkScalar(value);
}

/** Returns the value if it is a scalar of plain data. Otherwise throws a TypeError. */
export function checkScalar(value: unknown): Scalar {
  if (typeof value === "number") {
    if (Number.isFinite(value)) return value;
    throw new PlainDataError(`${value} is not plain data`);
  }
  if (typeof value === "string") {
    if (isWellFormed(value)) return value;
    throw new PlainDataError("text with half of a surrogate pair is not plain data");
  }
  if (typeof value === "boolean" || value === null) return value;
  throw new PlainDataError(`${typeof value} is not plain data`);
}

function checkContainer(value: object, depth: number): void {
  if (depth >= DEPTH_MAX) throw new PlainDataError(`more than ${DEPTH_MAX} levels are not plain data`);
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

function checkList(source: readonly unknown[], reading: Reading, depth: number): CheckedContainer {
  count(reading, ACCESS_STEPS.container + ACCESS_STEPS.item * source.length);
  const members: CheckedData[] = [];
  for (let at = 0; at < source.length; at += 1) {
    try {
      members.push(checkData(source[at], reading, depth + 1));
    } catch (error) {
      throw passedOn(at, error, reading);
    }
  }
  return containerOf(source, null, members);
}

function checkObject(source: object, reading: Reading, depth: number): CheckedContainer {
  const listed = Object.keys(source);
  const steps = listed.length > KEPT_KEYS_MAX ? ACCESS_STEPS.key : ACCESS_STEPS.item;
  count(reading, ACCESS_STEPS.container + steps * listed.length);
  if (reading.isCounted) countKeys(listed);
  const { sorted } = objectKeysOf(listed);
  const members: CheckedData[] = [];
  let defined: string[] | undefined;
  for (let at = 0; at < sorted.length; at += 1) {
    const key = sorted[at] as string;
    const member = (source as Record<string, unknown>)[key];
    if (member === undefined && reading.dropsUndefined) {
      defined ??= sorted.slice(0, at);
      continue;
    }
    defined?.push(key);
    try {
      members.push(checkData(member, reading, depth + 1));
    } catch (error) {
      throw passedOn(key, error, reading);
    }
  }
  return containerOf(source, defined ?? sorted, members);
}

function count({ isCounted, isOnlySize }: Reading, steps: number): void {
  if (!isCounted) return;
  if (isOnlySize === true) countSize(2 * steps);
  else countAccess(steps);
}

function countText(length: number, reading: Reading): void {
  if (length > LONG_TEXT) count(reading, length * ACCESS_STEPS.character);
  else if (reading.isCounted) countSize(length * SIZE_STEPS.character);
}

/** Counts the listing, checking and sorting of an object's keys, and the room that a copy needs for its indexes. */
export function countKeys(keys: readonly string[]): void {
  let characters = 0;
  for (const key of keys) characters += key.length;
  const steps = keys.length > KEPT_KEYS_MAX ? SIZE_STEPS.listedKey : SIZE_STEPS.member;
  countSize(steps * keys.length + SIZE_STEPS.character * characters + SIZE_STEPS.itemRoom * itemRoomOf(keys));
}

function passedOn(step: Step, error: unknown, { isCounted }: Reading): unknown {
  if (isCounted && error instanceof PlainDataError) countSize(SIZE_STEPS.rethrow);
  return PlainDataError.within(step, error);
}

function containerOf(
  source: object,
  keys: CheckedContainer["keys"],
  members: CheckedData[],
): CheckedContainer {
  // `push` reserves room for 17 items, which would double the memory for a value of many small parts.
  return { source, keys, members: members.length < 5 ? members.slice() : members };
}

/** As {@link checkData}, for a value that was just parsed from canonical JSON and so needs no checks. */
export function dataOfParsed(source: Json): CheckedData {
  if (typeof source !== "object" || source === null) return source;
  countSize(SIZE_STEPS.container);
  const keys = Array.isArray(source) ? null : objectKeysOf(Object.keys(source)).sorted;
  const members: CheckedData[] = [];
  if (keys === null) for (const item of source as Json[]) members.push(dataOfParsed(item));
  else for (const key of keys) members.push(dataOfParsed((source as Record<string, Json>)[key] as Json));
  return containerOf(source, keys, members);
}

/** A new value, equal to the one that parsing the data's JSON gives. */
export function copyOf(data: CheckedData): Json {
  if (typeof data !== "object" || data === null) return data;
  const { keys, members } = data;
  if (keys === null) return members.map(copyOf);
  const copy: Record<string, Json> = {};
  for (let at = 0; at < keys.length; at += 1) copy[keys[at] as string] = copyOf(members[at] as CheckedData);
  return copy;
}

/** V8 reserves an item for each index up to the highest, unless that would leave a very large gap. */
function itemRoomOf(keys: readonly string[]): number {
  let room = 0;
  for (const key of keys) {
    if (key >= ":") break;
    const index = key.length <= 4 ? Number(key) : 0;
    if (index > room && index < Math.min(1.5 * room + INDEX_GAP_MAX, ITEM_ROOM_MAX)) room = index;
  }
  return room;
}

/** Whether both have the same JSON. */
export function isSameData(one: CheckedData, other: CheckedData): boolean {
  if (typeof one !== "object" || one === null || typeof other !== "object" || other === null)
    return Object.is(one, other);
  const { keys, members } = one;
  if (members.length !== other.members.length) return false;
  if (keys === null || other.keys === null ? keys !== other.keys : !areSameKeys(keys, other.keys))
    return false;
  for (let at = 0; at < members.length; at += 1)
    if (!isSameData(members[at] as CheckedData, other.members[at] as CheckedData)) return false;
  return true;
}
