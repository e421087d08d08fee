import type { Rules } from "../../kernel/rules.ts";
import type { IndexKey, IndexRange, PageSpan, Range } from "../interface/collection-types.ts";
import type { Json } from "../values/canonical-json.ts";
import { checkOptions } from "../values/counted-options.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countAccess, countSize } from "../values/function-guard.ts";
import { measureData } from "../values/plain-data.ts";
import { ACCESS_STEPS, SIZE_STEPS } from "../values/work.ts";
import type { KeySet } from "./changes.ts";
import type { EntryAccess } from "./entry-access.ts";
import { causeOf } from "./errors.ts";
import { encodeBeginning, encodeIndexKey, encodeTextPrefix, isRow, rowOf } from "./index-key.ts";
import { COLLECTION_LIMITS } from "./limits.ts";
import { type CursorName, type ErrorOf, rowInCursor } from "./page-cursor.ts";

/** The keys of a collection, or the rows of one of its indexes, in `[from, to)`. */
export interface Span {
  readonly indexId: number | null;
  readonly from: string;
  readonly to: string | null;
}

type Names = Readonly<Record<string, true>>;

/** The options of ranges, and those of counts and sums. Replies list them, so a further name needs a feature level. */
export type RangeNames = Readonly<Record<"range" | "bounds" | "indexRange" | "indexBounds", Names>>;

export function rangeNamesOf({ searches, pageEnds }: Rules): RangeNames {
  const bounds: Names = { prefix: true, ...(searches && { startsWith: true }), from: true, to: true };
  const range: Names = {
    ...bounds,
    reverse: true,
    after: true,
    ...(pageEnds && { until: true }),
    limit: true,
  };
  return { range, bounds, indexRange: { equals: true, ...range }, indexBounds: { equals: true, ...bounds } };
}

/** Throws unless the range of a collection has known members of the right types. */
export function checkRange(range: Range, names: RangeNames, errorOf: ErrorOf): void {
  checkOptions(range, names.range, errorOf);
  if (range.startsWith !== undefined)
    throw errorOf("startsWith is for keys that are lists: give prefix for texts, or from and to for numbers");
  for (const name of ["prefix", "from", "to"] as const)
    if (range[name] !== undefined && typeof range[name] !== "string")
      throw errorOf(`${name} must be a string`);
  checkPaging(range, errorOf);
}

/** Checks the range of an index, and returns the range of the index's rows. */
export function rangeOfRows(range: IndexRange, names: RangeNames, errorOf: ErrorOf): Range {
  checkOptions(range, names.indexRange, errorOf);
  checkPaging(range, errorOf);
  const { from, to, limit, reverse = false } = range;
  const after = rowAt(range, "after", errorOf);
  const until = rowAt(range, "until", errorOf);
  const encode: Encode = (name, encoder = encodeIndexKey) => {
    try {
      return encoder(range[name] as never);
    } catch (error) {
      throw errorOf(`${name}: ${causeOf(error)}`);
    }
  };
  // One literal, because each spread would give the range a shape of its own, which slows its readers.
  return {
    after,
    until,
    limit,
    reverse,
    from: from === undefined ? "" : encode("from"),
    to: to === undefined ? to : encode("to"),
    prefix: prefixOfRows(range, encode, errorOf),
  } as Range;
}

/** Encodes a member of a range, and names that member in an error. */
type Encode = (name: keyof IndexRange, encoder?: (key: never) => string) => string;

function prefixOfRows(range: IndexRange, encode: Encode, errorOf: ErrorOf): string {
  const { equals, prefix, startsWith } = range;
  // An `equals` that is undefined by mistake must not select all entries.
  const hasEquals = equals !== undefined || "equals" in range;
  if (hasEquals && prefix !== undefined) throw errorOf("give equals or prefix, not both");
  if (startsWith === undefined)
    return hasEquals ? rowOf(encode("equals"), "") : encodedPrefix(prefix, encode);
  if (hasEquals) throw errorOf("give startsWith or equals, not both");
  if (prefix !== undefined) throw errorOf("give startsWith or prefix, not both");
  return encode("startsWith", encodeBeginning);
}

function encodedPrefix(prefix: IndexRange["prefix"], encode: Encode): string {
  if (typeof prefix === "string") return encode("prefix", encodeTextPrefix);
  const beginsEveryKey = prefix === undefined || (Array.isArray(prefix) && prefix.length === 0);
  return beginsEveryKey ? "" : encode("prefix");
}

function rowAt(range: IndexRange, name: CursorName, errorOf: ErrorOf) {
  const cursor = range[name];
  if (typeof cursor !== "string") return undefined;
  const row = rowInCursor(cursor);
  if (isRow(row, true)) return row;
  throw errorOf(`${name} must be the next of a page of this index`);
}

/** The keys in a range, without regard to its limit. */
export function keysIn(keys: KeySet, range: Range): Generator<string> {
  const [start, end] = boundsOf(range);
  return keys.between(start, end, Boolean(range.reverse));
}

/** The lowest key of a range, and the lowest key above the range if there is one. */
export function boundsOf({
  prefix = "",
  from = "",
  to,
  reverse,
  after,
  until,
}: Range): [string, string | undefined] {
  countSize(SIZE_STEPS.keyCharacter * (prefix.length + from.length + (to?.length ?? 0)));
  let start = from < prefix ? prefix : from;
  let end = lower(to, afterPrefix(prefix));
  if (typeof after === "string" && reverse) end = lower(end, after);
  else if (typeof after === "string" && after >= start) start = `${after}\0`;
  if (typeof until === "string" && !reverse) end = lower(end, `${until}\0`);
  else if (typeof until === "string" && until > start) start = until;
  return [start, end];
}

/** The first `limit` keys. */
export function* firstOf<Key>(keys: Iterable<Key>, limit: number): Generator<Key> {
  let count = 0;
  for (const key of keys) {
    yield key;
    count += 1;
    if (count === limit) return;
  }
}

// The iterators of a collection inherit from this generator.
freezeClass(firstOf);

/** As {@link firstOf}, if there is a limit. */
export function limited<Place>(places: Iterable<Place>, limit: number | undefined): Iterable<Place> {
  return limit === undefined ? places : firstOf(places, limit);
}

/**
 * Makes a page of the first places of a range, which are entries or rows of an index. `last` is the page's last place
 * if more follow, and `middle` the last place of its first half.
 */
export function pageOf<Place>(
  access: EntryAccess<Place>,
  { places, areRows }: { readonly places: Iterable<Place>; readonly areRows: boolean },
  { limit = COLLECTION_LIMITS.pageEntries }: Range,
  errorOf: ErrorOf,
): { readonly entries: [IndexKey, Json][] } & Readonly<Record<"last" | "middle", Place | undefined>> {
  const { pageEntriesMax, pageBytesMax } = COLLECTION_LIMITS;
  if (limit > pageEntriesMax) throw errorOf(`the limit of a page is at most ${pageEntriesMax}`);
  const found: [entry: Place, value: Json, place: Place][] = [];
  const pageEndingAt = (last: Place | undefined) => ({
    entries: found.map(([entry, value]): [IndexKey, Json] => [access.keyAt(entry), value]),
    last,
    middle: found[(found.length >> 1) - 1]?.[2],
  });
  let last: Place | undefined;
  let bytes = 0;
  for (const place of places) {
    if (found.length === limit) return pageEndingAt(last);
    const entry = areRows ? access.entryOfRow(place) : place;
    countAccess(ACCESS_STEPS.listedEntry);
    const { keyBytes, value, valueBytes } = access.sizedAt(entry);
    bytes += keyBytes + (valueBytes ?? measureData(value));
    if (bytes > pageBytesMax && found.length > 0) return pageEndingAt(last);
    found.push([entry, value, place]);
    last = place;
  }
  return pageEndingAt(undefined);
}

/** The span of a page, with the cursors as the caller has given them. */
export function spanOf<Cursor>(
  { after = null, until = null }: Partial<Record<CursorName, Cursor | null | undefined>>,
  size: number,
  middle: Cursor | null,
): PageSpan<Cursor> {
  return { after, until, size, middle };
}

function checkPaging({ reverse, after, until, limit }: Range | IndexRange, errorOf: ErrorOf): void {
  if (reverse !== undefined && typeof reverse !== "boolean") throw errorOf("reverse must be a boolean");
  if (typeof (after ?? "") !== "string") throw errorOf("after must be a string");
  if (typeof (until ?? "") !== "string") throw errorOf("until must be a string");
  countSize(SIZE_STEPS.keyCharacter * ((after?.length ?? 0) + (until?.length ?? 0)));
  if (limit !== undefined && !(Number.isInteger(limit) && limit >= 1))
    throw errorOf("limit must be a whole number from 1 on");
}

/** The lower of two upper bounds, of which undefined is the highest. */
function lower(one: string | undefined, other: string | undefined): string | undefined {
  return one === undefined || (other !== undefined && other < one) ? other : one;
}

/** The smallest string above all strings that begin with `prefix`; undefined if there is none. */
function afterPrefix(prefix: string): string | undefined {
  let last = prefix.length - 1;
  while (prefix[last] === "\uffff") last -= 1;
  return last < 0 ? undefined : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}
