// A value of `Entries.ordered` may begin with amounts, as in `=12,0.5;`. Each node has the sums of the amounts below it.
import { decodeUtf8 } from "../wire/utf8.ts";

export const AMOUNTS_START = 0x3d;
export const AMOUNTS_END = 0x3b;
/** Sums are whole multiples of 2^-80, so they do not depend on the order of the additions. */
const SCALE = 2 ** 80;

/** The sum of the first amounts, of the second, and so on. Sums of 0 at the end are left out. */
export type Sums = readonly bigint[];
export const NO_SUMS: Sums = [];

/** The number of some entries, and the sums of their amounts. */
export interface Total {
  count: number;
  sums: Sums;
}

/** The beginning of a value with these amounts, which must be finite. */
export function encodeAmounts(amounts: readonly (number | string)[]): string {
  return amounts.length === 0 ? "" : `=${amounts.join(",")};`;
}

/** The text of each amount in a result of {@link encodeAmounts}. */
export function splitAmounts(encoded = ""): string[] {
  return encoded === "" ? [] : encoded.slice(1, -1).split(",");
}

/** The offset after the amounts of the value that lies between two offsets; `start` if the value has none. */
export function amountsEndIn(bytes: Uint8Array, start: number, end: number): number {
  if (start === end || bytes[start] !== AMOUNTS_START) return start;
  let at = start + 1;
  while (at < end && bytes[at - 1] !== AMOUNTS_END) at += 1;
  return at;
}

/** The amounts of the value that lies between two offsets. */
export function amountsIn(bytes: Uint8Array, start = 0, end: number = bytes.length): Sums {
  if (start === end || bytes[start] !== AMOUNTS_START) return NO_SUMS;
  const texts = decodeUtf8(bytes.subarray(start + 1, bytes.indexOf(AMOUNTS_END, start))).split(",");
  return texts.map((text) => BigInt(Math.round(Number(text) * SCALE)));
}

/** Adds entries to a total, or with the sign -1 takes them from it. */
export function addTo(total: Total, count: number, sums: Sums, sign: 1 | -1 = 1): void {
  total.count += sign * count;
  if (sums.length === 0) return;
  const next = total.sums.slice();
  for (let at = 0; at < sums.length; at += 1)
    next[at] = (next[at] ?? 0n) + BigInt(sign) * (sums[at] as bigint);
  while (next.at(-1) === 0n) next.pop();
  total.sums = next;
}

/** The number that is nearest to a sum. */
export function numberOf(sum = 0n): number {
  return Number(sum) / SCALE;
}
