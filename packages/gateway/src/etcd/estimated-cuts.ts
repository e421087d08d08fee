import { KEY_BYTES_MAX } from "@destiny/core/service/storage/entries";

/** The digits of a key lie this far before and behind the first byte in which the keys of a page differ. */
const DIGITS = { before: 4, behind: 8 };
/** A section is meant to have this share of a page's keys, so that a denser one still fits into a page. */
const FILL_PERCENT = 80n;

/**
 * Estimates where up to `count` further pages end, from the ascending keys of a full page. It reads keys as
 * numbers, whose digits are the bytes in which neighbours differ, and assumes that they stay as dense. This
 * suits counters, times and random ids.
 */
export function estimateCuts(keys: readonly Uint8Array[], count: number): Uint8Array[] {
  const [first, last, digits] = [keys[0], keys.at(-1), digitsOf(keys)];
  if (first === undefined || last === undefined || digits.length < 2) return [];

  const common = commonBytesOf(first, last);
  let from = common;
  while (from > common - DIGITS.before && digits.includes(last[from - 1] ?? -1)) from -= 1;
  const to = Math.min(KEY_BYTES_MAX, common + DIGITS.behind);
  const base = BigInt(digits.length);
  const numberOf = (key: Uint8Array): bigint => {
    let number = 0n;
    for (let at = from; at < to; at += 1)
      number = number * base + BigInt(digits.slice(1).filter((digit) => digit <= (key[at] ?? 0)).length);
    return number;
  };
  const keyOf = (number: bigint): Uint8Array => {
    const key = new Uint8Array(to);
    key.set(last.subarray(0, from));
    for (let [at, rest] = [to - 1, number]; at >= from; at -= 1, rest /= base)
      key[at] = digits[Number(rest % base)] as number;
    return key;
  };
  const start = numberOf(last);
  const stride = ((start - numberOf(first)) * FILL_PERCENT) / 100n;
  const numbers = Array.from({ length: count }, (_, index) => start + BigInt(index + 1) * stride);
  return numbers.filter((number) => number > start && number < base ** BigInt(to - from)).map(keyOf);
}

function digitsOf(keys: readonly Uint8Array[]): number[] {
  const digits = new Set<number | undefined>();
  for (const [index, key] of keys.entries()) {
    const before = keys[index - 1] ?? key;
    const at = commonBytesOf(before, key);
    digits.add(before[at]).add(key[at]);
  }
  return [...digits].filter((digit) => digit !== undefined).sort((a, b) => a - b);
}

function commonBytesOf(a: Uint8Array, b: Uint8Array): number {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at += 1;
  return at;
}
