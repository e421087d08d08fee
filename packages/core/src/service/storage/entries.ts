// What the entries of collections and of the key-value store have in common.
import { LIMITS } from "../../wire/limits.ts";

/** Longest key, in bytes of UTF-8. */
export const KEY_BYTES_MAX = 1024;
/**
 * Longest value of a collection or of the store's own API, in bytes. The margin leaves room for a reply's
 * overhead within the limit of a result.
 */
export const VALUE_BYTES_MAX: number = LIMITS.resultBytesMax - 64;

/**
 * The first byte of the store's own entries. No stored key contains this byte, so no user's key collides with
 * them.
 */
export const RESERVED = 0xff;

/** A message shows at most this many characters of a key, because the text of an outcome is limited. */
const SHOWN_MAX = 60;

/** A key in quotes for a message: shortened, and with control characters escaped. */
export function quoted(key: string): string {
  const characters = [...key.slice(0, 2 * SHOWN_MAX + 1)];
  const shown = characters.length > SHOWN_MAX ? `${characters.slice(0, SHOWN_MAX).join("")}…` : key;
  return JSON.stringify(shown).replaceAll(
    /[\x7f-\x9f]/g,
    (each) => `\\u00${each.charCodeAt(0).toString(16)}`,
  );
}
