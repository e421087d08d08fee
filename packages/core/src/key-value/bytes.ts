import { compareBytes, joinBytes } from "../kernel/bytes.ts";
import type { EventFilter } from "../service/interface/invocation.ts";
import { RESERVED } from "../service/storage/entries.ts";
import { DecodeError, type Reader } from "../wire/reader.ts";
import { encodeUtf8 } from "../wire/utf8.ts";

export const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Reads a byte that is an index into `choices`. */
export function readChoice<T>(input: Reader, choices: readonly T[], first = 0): T {
  const choice = choices[input.u8() - first];
  if (choice === undefined) throw new DecodeError("an unknown operation");
  return choice;
}

/** Reads a count, and then so many items of at least one byte each. */
export function readList<T>(input: Reader, read: (input: Reader) => T, max: number = input.remaining): T[] {
  const items: T[] = [];
  for (let left = input.count(max, 1); left > 0; left -= 1) items.push(read(input));
  return items;
}

/** The keys from `start` (inclusive) to `end` (exclusive). */
export interface Interval {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

export function contains({ start, end }: Interval, key: Uint8Array): boolean {
  return compareBytes(start, key) <= 0 && compareBytes(key, end) < 0;
}

/** The keys that begin with `prefix` and lie between `from` (inclusive) and `to` (exclusive). */
export interface Selection {
  readonly prefix: string;
  readonly from: string;
  /** Null for no upper bound. */
  readonly to: string | null;
}

/** All keys that begin with these bytes. */
export function intervalOfPrefix(prefix: Uint8Array): Interval {
  return { start: prefix, end: joinBytes(prefix, [RESERVED]) };
}

/** All keys of users. The store's own entries lie above them. */
export const ALL_KEYS: Interval = intervalOfPrefix(NO_BYTES);

/** The keys that pass a filter of events. */
export function intervalOfFilter({ key, isPrefix }: EventFilter): Interval {
  return isPrefix ? intervalOfPrefix(key) : { start: key, end: joinBytes(key, [0]) };
}

export function intervalOf({ prefix, from, to }: Selection): Interval {
  const all = intervalOfPrefix(encodeUtf8(prefix));
  return intersect(all, { start: encodeUtf8(from), end: to === null ? all.end : encodeUtf8(to) });
}

/** The part of an interval that remains to be listed after a page that ended with the key `last`. */
export function remainderOf(interval: Interval, last: Uint8Array, reverse: boolean): Interval {
  return intersect(
    interval,
    reverse ? { ...interval, end: last } : { ...interval, start: joinBytes(last, [0]) },
  );
}

function intersect(a: Interval, b: Interval): Interval {
  return {
    start: compareBytes(a.start, b.start) >= 0 ? a.start : b.start,
    end: compareBytes(a.end, b.end) <= 0 ? a.end : b.end,
  };
}
