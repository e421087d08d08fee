import { encodeUtf8 } from "../../wire/utf8.ts";
import { compareBytes } from "./bytes.ts";
import type { DeleteRangeStep, RangeStep } from "./requests.ts";

/** The number of keys in a page of a range, unless the caller gives a limit. */
const PAGE_KEYS = 100;

/** A range of keys as a caller of the library or of the gateway gives it. Every field may be left out. */
export interface GivenRange {
  readonly prefix?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | null | undefined;
  readonly after?: string | null | undefined;
  readonly limit?: number | undefined;
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
}

/** Returns the step of a transaction that reads one page of the range. */
export function rangeStepOf(range: GivenRange): RangeStep {
  const { prefix = "", from = "", to = null, after = null } = range;
  const { limit = PAGE_KEYS, reverse = false, keysOnly = false } = range;
  return { type: "range", prefix, from, to, after, limit, reverse, keysOnly };
}

/** As {@link rangeStepOf}, for a user's range. Throws if no page of the range can have ended with `after`. */
export function checkedRangeStepOf(range: GivenRange, errorOf: (message: string) => Error): RangeStep {
  const step = rangeStepOf(range);
  const { prefix, from, to, after } = step;
  // The encoder refuses what is no text.
  if (!after || [prefix, from, to ?? "", after].some((key) => typeof key !== "string")) return step;
  const isBefore = (bound: string): boolean => compareBytes(encodeUtf8(after), encodeUtf8(bound)) < 0;
  if (after.startsWith(prefix) && !isBefore(from) && (to === null || isBefore(to))) return step;
  throw errorOf('"after" lies outside the range: pass the "next" of a page of the same range');
}

/**
 * Returns the step of a transaction that deletes the range. Returns null if the range has no bound, so that
 * a forgotten argument does not delete all keys.
 */
export function deleteRangeStepOf(range: GivenRange): DeleteRangeStep | null {
  if (range.prefix === undefined && range.from === undefined && range.to === undefined) return null;
  const { prefix = "", from = "", to = null, limit = 0 } = range;
  return { type: "deleteRange", prefix, from, to, limit };
}
