import { AMOUNTS_END, AMOUNTS_START, NO_SUMS, type Total } from "../totals.ts";

/**
 * A sum is a whole multiple of 2^-80, so that it does not depend on the order of the additions. It is kept as four
 * digits to the base 2^40, lowest first, because numbers are added much faster than big integers.
 */
const DIGITS = 4;
const BASE = 2 ** 40;
const DIGIT_BYTES = 5;
/** The lower digits are unsigned. The highest has the sign, and is a double. */
const SUM_BYTES = (DIGITS - 1) * DIGIT_BYTES + 8;
/** A number of so many decimal digits is exact, and so is its division by a power of ten up to this one. */
const EXACT_DIGITS_MAX = 15;

const COMMA = 0x2c;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;

const DOUBLE = new DataView(new ArrayBuffer(8));
const DOUBLE_BYTES = new Uint8Array(DOUBLE.buffer);

/** What some entries, pages or subtrees amount to. */
export class Tally {
  count = 0;
  /** The size of the pages. */
  length = 0;
  pages = 0;
  /** The digits of all sums. Without {@link carry}, they stay exact for 4,000 additions. */
  #digits: number[] | null = null;

  /** The size of the sums in a branch, after {@link carry}. */
  get sumsBytes(): number {
    return ((this.#digits?.length ?? 0) / DIGITS) * SUM_BYTES;
  }

  add(other: Tally, sign: 1 | -1 = 1): void {
    this.count += sign * other.count;
    this.length += sign * other.length;
    this.pages += sign * other.pages;
    const added = other.#digits;
    if (added === null) return;
    const digits = this.#digitsUpTo(added.length);
    for (let at = 0; at < added.length; at += 1) (digits[at] as number) += sign * (added[at] as number);
  }

  /** Adds the amounts with which the value between two offsets begins, if it has any. */
  addAmounts(bytes: Uint8Array, start: number, end: number): void {
    if (start === end || bytes[start] !== AMOUNTS_START) return;
    for (let at = start + 1, column = 0; at < end; column += 1) {
      let stop = at;
      while (stop < end && bytes[stop] !== COMMA && bytes[stop] !== AMOUNTS_END) stop += 1;
      this.#addAmount(column, numberIn(bytes, at, stop));
      at = bytes[stop] === COMMA ? stop + 1 : end;
    }
  }

  /** Adds sums that {@link writeSums} has written. */
  addSums(bytes: Uint8Array, start: number, end: number): void {
    for (let at = start, first = 0; at < end; first += DIGITS) {
      const digits = this.#digitsUpTo(first + DIGITS);
      for (let digit = first; digit < first + DIGITS - 1; digit += 1, at += DIGIT_BYTES)
        (digits[digit] as number) += readNumber(bytes, at, DIGIT_BYTES);
      for (let byte = 0; byte < 8; byte += 1, at += 1) DOUBLE_BYTES[byte] = bytes[at] as number;
      (digits[first + DIGITS - 1] as number) += DOUBLE.getFloat64(0, true);
    }
  }

  /** Gives the sums their only canonical form, in which sums of 0 at the end are left out. */
  carry(): this {
    const digits = this.#digits;
    if (digits === null) return this;
    let length = 0;
    for (let at = 0; at < digits.length; at += 1) {
      const carried = at % DIGITS === DIGITS - 1 ? 0 : Math.floor((digits[at] as number) / BASE);
      (digits[at] as number) -= carried * BASE;
      if (carried !== 0) (digits[at + 1] as number) += carried;
      if (digits[at] !== 0) length = at - (at % DIGITS) + DIGITS;
    }
    digits.length = length;
    return this;
  }

  /** To be called after {@link carry}. */
  writeSums(bytes: Uint8Array, start: number): void {
    const digits = this.#digits ?? [];
    for (let at = start, first = 0; first < digits.length; first += DIGITS, at += 8) {
      for (let digit = first; digit < first + DIGITS - 1; digit += 1, at += DIGIT_BYTES)
        writeNumber(bytes, at, DIGIT_BYTES, digits[digit] as number);
      DOUBLE.setFloat64(0, digits[first + DIGITS - 1] as number, true);
      bytes.set(DOUBLE_BYTES, at);
    }
  }

  toTotal(): Total {
    const digits = this.carry().#digits;
    if (digits === null) return { count: this.count, sums: NO_SUMS };
    const sums: bigint[] = [];
    for (let first = 0; first < digits.length; first += DIGITS)
      sums.push(
        digits.slice(first, first + DIGITS).reduceRight((sum, digit) => (sum << 40n) + BigInt(digit), 0n),
      );
    return { count: this.count, sums };
  }

  #addAmount(column: number, amount: number): void {
    const first = column * DIGITS;
    const digits = this.#digitsUpTo(first + DIGITS);
    const whole = Math.trunc(amount);
    const high = Math.trunc(whole / BASE);
    (digits[first + 3] as number) += high;
    (digits[first + 2] as number) += whole - high * BASE;
    if (whole === amount) return;
    const fraction = (amount - whole) * BASE;
    (digits[first + 1] as number) += Math.trunc(fraction);
    (digits[first] as number) += Math.round((fraction - Math.trunc(fraction)) * BASE);
  }

  #digitsUpTo(length: number): number[] {
    this.#digits ??= [];
    while (this.#digits.length < length) this.#digits.push(0);
    return this.#digits;
  }
}

/** The number whose text lies between two offsets. A short decimal is read without making a string. */
function numberIn(bytes: Uint8Array, start: number, end: number): number {
  const isNegative = bytes[start] === MINUS;
  const number =
    end - start > EXACT_DIGITS_MAX ? Number.NaN : decimalIn(bytes, start + Number(isNegative), end);
  if (Number.isNaN(number)) return Number(String.fromCharCode(...bytes.subarray(start, end))) || 0;
  return isNegative ? -number : number;
}

/** NaN unless the text consists of digits and a point. */
function decimalIn(bytes: Uint8Array, start: number, end: number): number {
  let digits = 0;
  let divisor = 0;
  for (let at = start; at < end; at += 1) {
    const digit = (bytes[at] as number) - ZERO;
    divisor *= 10;
    if (digit >= 0 && digit <= 9) digits = digits * 10 + digit;
    else if (bytes[at] === POINT) divisor = 1;
    else return Number.NaN;
  }
  return digits / (divisor || 1);
}

/** Reads an unsigned little-endian number of four to six bytes. */
export function readNumber(bytes: Uint8Array, at: number, length: number): number {
  let high = 0;
  for (let byte = length - 1; byte >= 3; byte -= 1) high = (high << 8) | (bytes[at + byte] as number);
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16);
  return high * 0x100_0000 + low;
}

/** The reverse of {@link readNumber}. */
export function writeNumber(bytes: Uint8Array, at: number, length: number, value: number): void {
  const high = Math.floor(value / 0x100_0000);
  const low = value - high * 0x100_0000;
  for (let byte = 0; byte < length; byte += 1)
    bytes[at + byte] = byte < 3 ? low >> (8 * byte) : high >> (8 * byte - 24);
}
