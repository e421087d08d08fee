// A key that is a number or a list is stored as a text, in the encoding of index-key.ts.
import type { CollectionPage, IndexKey, KeyType } from "../interface/collection-types.ts";
import type { CollectionRules } from "../storage/collection-rules.ts";
import { quoted } from "../storage/entries.ts";
import type { Json } from "../values/canonical-json.ts";
import { PlainDataError } from "../values/data-errors.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { causeOf } from "./errors.ts";
import { decodeIndexKey, encodeIndexKey } from "./index-key.ts";

/** The stored text of a key or, with `isStart`, of its first parts. Throws unless the key has the type. */
export function storedKey(collection: string, type: KeyType, key: unknown, isStart = false): string {
  if (!hasType(key, type, isStart)) {
    const given = Array.isArray(key) ? `[${Array.from(key.slice(0, 20), typeOf).join(", ")}]` : typeOf(key);
    const subject = isStart ? `a bound in ${collection} is the beginning of` : `a key in ${collection} is`;
    throw new PlainDataError(`${subject} ${describeKeyType(type)}, not ${given}`);
  }
  try {
    return isStart && (key as unknown[]).length === 0 ? "" : encodeIndexKey(key);
  } catch (error) {
    throw new PlainDataError(`${collection}: ${causeOf(error)}`);
  }
}

/** A stored key as a service's functions get it. */
export function givenKey({ keyType }: CollectionRules, stored: string): IndexKey {
  if (keyType === undefined) return stored;
  countSize(2 * SIZE_STEPS.keyCharacter * stored.length);
  return typedKey(keyType, stored);
}

/** A page whose entries have their keys as a service's functions get them. */
export function givenPage(
  rules: CollectionRules,
  page: CollectionPage<Json>,
): CollectionPage<Json, IndexKey> {
  if (rules.keyType === undefined) return page;
  return { ...page, entries: page.entries.map(([key, value]) => [givenKey(rules, key), value]) };
}

/** The inverse of {@link storedKey}. */
export function typedKey(type: KeyType, stored: string): IndexKey {
  const parts = decodeIndexKey(stored);
  return (type === "number" ? parts[0] : parts) as IndexKey;
}

/** A stored key for a message. */
export function shownKey(rules: CollectionRules, stored: string): string {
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
