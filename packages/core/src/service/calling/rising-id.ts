import type { Digest } from "../../kernel/ids.ts";
import { decodeUtf8 } from "../../wire/utf8.ts";

const TIME_DIGITS = 10;
/** 160 bits. A client chooses its requests, and needs 2^80 trials even for two of its own that agree in these. */
const ID_DIGITS = 32;
const { charCodeAt } = String.prototype;
const DIGITS = Array.from("0123456789abcdefghijklmnopqrstuv", (digit) => digit.charCodeAt(0));

/** The characters of the last id. The calls of a batch have one time, whose digits stay. */
const units = new Uint8Array(TIME_DIGITS + ID_DIGITS);
let lastTime: number | undefined;

/** The time and the first bits of a call's id, in base 32. */
export function risingIdOf(now: number, id: Digest): string {
  if (now !== lastTime) writeTime(now);
  for (let at = 0, read = 0, bits = 0, count = 0; at < ID_DIGITS; at += 1) {
    if (count < 5) {
      bits = (bits << 8) | charCodeAt.call(id, read++);
      count += 8;
    }
    count -= 5;
    units[TIME_DIGITS + at] = DIGITS[(bits >> count) & 31] as number;
  }
  return decodeUtf8(units);
}

function writeTime(now: number): void {
  lastTime = now;
  for (let at = TIME_DIGITS - 1, rest = now; at >= 0; at -= 1, rest = Math.floor(rest / 32))
    units[at] = DIGITS[rest & 31] as number;
}
