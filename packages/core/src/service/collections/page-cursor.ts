// The `next` of a page (packages/core/src/service/collections/README.md#cursors). That of an index is "c", a checksum,
// a dot and the last row. That of a collection is the last key. A row never begins with "c".

import type { Range } from "../interface/collection-types.ts";
import { isRow } from "./index-key.ts";

const TAG = /^c[0-9a-f]{8}\./;
const FNV_OFFSET = 0x811c_9dc5;
const FNV_PRIME = 0x0100_0193;

/** The members of a range that are cursors. */
export const CURSOR_NAMES = ["after", "until"] as const;
export type CursorName = (typeof CURSOR_NAMES)[number];

/** A part of each refusal of a cursor that does not fit its range. */
export const CURSOR_REMEDY = "pass the next of a page of the same range, or begin again without";

export type ErrorOf = (message: string) => Error;

/**
 * The cursor after a row. Its checksum finds mistakes, and is no protection: any cursor yields only rows of
 * the range. The values of `from` and `to` are left out, because a bound such as the present time moves from
 * page to page.
 */
export function cursorOf(
  index: string,
  { prefix = "", from = "", to, reverse = false }: Range,
  row: string,
): string {
  const text = JSON.stringify([index, prefix, from === "", to === undefined, reverse, row]);
  let sum = FNV_OFFSET;
  for (let at = 0; at < text.length; at += 1) sum = Math.imul(sum ^ text.charCodeAt(at), FNV_PRIME);
  return `c${(sum >>> 0).toString(16).padStart(8, "0")}.${row}`;
}

/** The row of a cursor. A service may have stored an older cursor, which is only the row. */
export function rowInCursor(cursor: string): string {
  return cursor.replace(TAG, "");
}

/** Throws unless the cursor is of this index, direction, prefix and kinds of bounds. */
export function checkIndexCursor(
  index: string,
  rows: Range,
  [name, cursor]: [CursorName, string],
  errorOf: ErrorOf,
): void {
  const row = rowInCursor(cursor);
  if (row !== cursor && cursor !== cursorOf(index, rows, row))
    throw errorOf(
      `${name} belongs to another index, range or direction, or the index was built anew: ${CURSOR_REMEDY} ${name}`,
    );
}

/** Throws if no page of a collection in this direction can have ended with its cursors. */
export function checkKeyCursors(range: Range, isKey: (key: string) => boolean, errorOf: ErrorOf): void {
  const { after } = range;
  // The empty text begins an ascending page, but a descending page would look like that of an empty range.
  if (after === "" && range.reverse && !isKey(after))
    throw errorOf(`with reverse, no key follows an empty after: ${CURSOR_REMEDY} after`);
  for (const name of CURSOR_NAMES) {
    const cursor = range[name];
    if (!cursor) continue;
    if (TAG.test(cursor) && isRow(rowInCursor(cursor), false) && !isKey(cursor))
      throw errorOf(`${name} belongs to an index: ${CURSOR_REMEDY} ${name}`);
    checkWithin(range, name, errorOf);
  }
}

/** Throws if a cursor's position lacks the range's prefix. `from` or `to` may have passed the position. */
export function checkWithin(range: Range, name: CursorName, errorOf: ErrorOf): void {
  if (range[name]?.startsWith(range.prefix ?? "") === false)
    throw errorOf(`${name} lies outside the range: ${CURSOR_REMEDY} ${name}`);
}
