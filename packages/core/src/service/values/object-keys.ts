// Most objects have one of a few lists of keys, so each list is checked and sorted once.
import { isWellFormed } from "../../wire/utf8.ts";
import { PlainDataError } from "./data-errors.ts";

/** The checked keys of an object. */
export interface ObjectKeys {
  /** As the object lists them. */
  readonly listed: readonly string[];
  /** By code units. */
  readonly sorted: readonly string[];
}

/** A longer list of keys is sorted each time. */
export const KEPT_KEYS_MAX = 64;
const KEPT_LENGTH_MAX = 64;
const LISTS_MAX = 1_024;
const LISTS_PER_KEY_MAX = 16;
const { sort } = Array.prototype;

const byLastKey = new Map<string, ObjectKeys[]>();
let keptLists = 0;

/** Throws as {@link checkKey}. The caller must not change the list afterwards. */
export function objectKeysOf(listed: readonly string[]): ObjectKeys {
  const last = listed.length === 0 ? "" : (listed[listed.length - 1] as string);
  for (const known of byLastKey.get(last) ?? []) if (areSameKeys(known.listed, listed)) return known;
  const keys = { listed, sorted: sort.call(listed.slice()) as string[] };
  for (const key of keys.sorted) checkKey(key);
  if (listed.length <= KEPT_KEYS_MAX && listed.every(isShort)) keep(last, keys);
  return keys;
}

/** Whether two lists have the same keys in the same order. */
export function areSameKeys(some: readonly string[], others: readonly string[]): boolean {
  if (some === others) return true;
  if (some.length !== others.length) return false;
  for (let at = 0; at < some.length; at += 1) if (some[at] !== others[at]) return false;
  return true;
}

/** Returns the key if it is allowed in plain data. Otherwise throws a TypeError. */
export function checkKey(key: string): string {
  if (key === "__proto__") throw new PlainDataError("the key __proto__ is not plain data");
  if (!isWellFormed(key)) throw new PlainDataError("a key with half of a surrogate pair is not plain data");
  return key;
}

function isShort(key: string): boolean {
  return key.length <= KEPT_LENGTH_MAX;
}

function keep(last: string, keys: ObjectKeys): void {
  keptLists = (keptLists + 1) % LISTS_MAX;
  if (keptLists === 0) byLastKey.clear();
  const others = byLastKey.get(last);
  if (others === undefined) byLastKey.set(last, [keys]);
  else if (others.push(keys) > LISTS_PER_KEY_MAX) others.shift();
}
