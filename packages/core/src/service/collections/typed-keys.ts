// A key that is a number or a list is stored as a text, in the encoding of index-key.ts.
import { exceedsBytes, isWellFormed, utf8Length } from "../../wire/utf8.ts";
import type { IndexKey, KeyType } from "../interface/collection-types.ts";
import type { CollectionRules } from "../storage/collection-rules.ts";
import { KEY_BYTES_MAX, quoted } from "../storage/entries.ts";
import { PlainDataError } from "../values/data-errors.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { causeOf } from "./errors.ts";
import { boundedPartsOf, decodeIndexKey, encodeIndexKey } from "./index-key.ts";
import { type KeyBytes, type KeyPart, readParts } from "./key-bytes.ts";

/** The key of a stored entry, as its text or as its bytes. */
export type StoredKey = string | KeyBytes;

/** The stored text of a key or, with `isStart`, of its first parts. Throws unless the key has the type. */
export function storedKey(collection: string, type: KeyType, key: unknown, isStart = false): string {
  checkType(collection, type, key, isStart);
  try {
    return isStart && (key as unknown[]).length === 0 ? "" : encodeIndexKey(key);
  } catch (error) {
    throw keyError(collection, error);
  }
}

/** As {@link storedKey}, and leaves the encoding to the caller. */
export function keyPartsOf(collection: string, type: KeyType, key: unknown): KeyPart[] {
  checkType(collection, type, key, false);
  try {
    return boundedPartsOf(key);
  } catch (error) {
    throw keyError(collection, error);
  }
}

function keyError(collection: string, error: unknown): Error {
  return new PlainDataError(`${collection}: ${causeOf(error)}`);
}

function checkType(collection: string, type: KeyType, key: unknown, isStart: boolean): void {
  if (hasType(key, type, isStart)) return;
  const given = Array.isArray(key) ? `[${Array.from(key.slice(0, 20), typeOf).join(", ")}]` : typeOf(key);
  const subject = isStart ? `a bound in ${collection} is the beginning of` : `a key in ${collection} is`;
  throw new PlainDataError(`${subject} ${describeKeyType(type)}, not ${given}`);
}

/** For a collection without a type of keys. Throws unless the key is a text. */
export function textKeyOf(collection: string, key: unknown): string {
  if (typeof key === "string") return key;
  const couldBeTyped = typeof key === "number" || Array.isArray(key);
  const advice = ": for numbers and lists, declare the collection with withKey";
  throw new PlainDataError(`a key in ${collection} is text${couldBeTyped ? advice : `, not ${typeof key}`}`);
}

/** Throws unless an entry may have this stored key. */
export function checkNewKey(collection: string, key: string): void {
  if (!isWellFormed(key)) throw new PlainDataError("a key with half of a surrogate pair is not plain data");
  if (exceedsBytes(key, KEY_BYTES_MAX))
    throw new Error(`a key in ${collection} has ${utf8Length(key)} bytes, and may have ${KEY_BYTES_MAX}`);
}

/** A stored key as a service's functions get it. */
export function givenKey({ keyType }: CollectionRules, stored: StoredKey): IndexKey {
  if (keyType === undefined) return typeof stored === "string" ? stored : stored.text;
  if (typeof stored === "string") {
    countSize(2 * SIZE_STEPS.keyCharacter * stored.length);
    return typedKey(keyType, stored);
  }
  countSize(stored.end - stored.start);
  return keyOfParts(keyType, readParts(stored));
}

function keyOfParts(type: KeyType, parts: KeyPart[]): IndexKey {
  return (type === "number" ? parts[0] : parts) as IndexKey;
}

/** The inverse of {@link storedKey}. */
export function typedKey(type: KeyType, stored: string): IndexKey {
  return keyOfParts(type, decodeIndexKey(stored));
}

/** A stored key for a message. */
export function shownKey(rules: CollectionRules, stored: StoredKey): string {
  return showKey(givenKey(rules, stored));
}

/** A key of a collection or of an index for a message. */
export function showKey(key: unknown): string {
  if (Array.isArray(key)) return `[${key.map(showKey).join(", ")}]`;
  return typeof key === "string" ? quoted(key) : String(key);
}

/** A type of keys, as messages and the catalog name it. */
export function describeKeyType(type: KeyType = "string"): string {
  return typeof type === "string" ? `a ${type}` : `[${type.join(", ")}]`;
}

function hasType(key: unknown, type: KeyType, isStart: boolean): boolean {
  if (typeof type === "string") return typeOf(key) === type;
  if (!Array.isArray(key) || (!isStart && key.length < type.length)) return false;
  for (let at = 0; at < key.length; at += 1) if (typeOf(key[at]) !== type[at]) return false;
  return true;
}

function typeOf(part: unknown): string {
  return part === null || (typeof part === "number" && !Number.isFinite(part)) ? String(part) : typeof part;
}
