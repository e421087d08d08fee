// Takes multiples of π/2 from an angle. From fdlibm; words.ts has the licence.
import { highOf, sizeOf, twoTo, withHigh } from "./words.ts";

/** π/2 in parts of 33 bits, each with its tail. */
const PART_1 = 1.5707963267341256;
const TAIL_1 = 6.077100506506192e-11;
const PART_2 = 6.077100506303966e-11;
const TAIL_2 = 2.0222662487959506e-21;
const PART_3 = 2.0222662487111665e-21;
const TAIL_3 = 8.4784276603689e-32;
const BASE = 0x100_0000;
/** π/2 and 2/π in digits of 24 bits. */
const HALF_PI = [
  1.570796251296997, 7.549789415861596e-8, 5.390302529957765e-15, 3.282003415807913e-22,
  1.270655753080676e-29,
];
const TWO_OVER_PI =
  `a2f983 6e4e44 1529fc 2757d1 f534dd c0db62 95993c 439041 fe5163 abdebb c561b7 246e3a 424dd2 e00649
  2eea09 d1921c fe1deb 1cb129 a73ee8 8235f5 2ebb44 84e99c 7026b4 5f7e41 3991d6 398353 39f49c 845f8b bdf928 3b1ff8
  97ffde 05980f ef2f11 8b5a0a 6d1f6d 367ecf 27cb09 b74f46 3f669e 5fea2d 7527ba c7ebe5 f17b3d 0739f7 8a5292 ea6bfb
  5fb11f 8d5d08 560330 46fc7b 6babf0 cfbc20 9af436 1da9e3 91615e e61b08 659985 5f14a0 68408d ffd880 4d7327 310606
  1556ca 73a8c9 60e27b c08c6b`
    .split(/\s+/)
    .map((digit) => Number.parseInt(digit, 16));
/** So many digits of a product are computed at first. */
const DIGITS_MIN = 4;

/** What {@link reduce} has left of its angle, as a sum of two numbers. */
export const rest: { head: number; tail: number } = { head: 0.5, tail: 0.5 };

/** Takes the nearest multiple of π/2 from a finite angle above π/4. Returns a number with that multiple's last two bits. */
export function reduce(x: number): number {
  const size = highOf(x);
  if (size > 0x4139_21fb) return reduceLarge(x);
  const n = (x * 0.6366197723675814 + 0.5) | 0;
  const r = x - n * PART_1;
  setRest(r, n * TAIL_1);
  if (n < 32 && size !== highOf(n * (Math.PI / 2))) return n;
  if (size === 0x3ff9_21fb) setRest(r - PART_2, TAIL_2);
  else if (lostBitsOf(size) > 16) {
    const closer = refine(r, n * PART_2, n * TAIL_2);
    if (lostBitsOf(size) > 49) refine(closer, n * PART_3, n * TAIL_3);
  }
  return n;
}

const lostBitsOf = (size: number): number => (size >> 20) - (sizeOf(rest.head) >> 20);

function setRest(r: number, w: number): void {
  rest.head = r - w;
  rest.tail = r - rest.head - w;
}

function refine(t: number, part: number, tail: number): number {
  const r = t - part;
  setRest(r, tail - (t - r - part));
  return r;
}

/** The digits of a fraction, the lowest first, and the terms of a sum. */
const digits = new Int32Array(20);
const terms = new Float64Array(20);

/** The method of Payne and Hanek: multiplies by those digits of 2/π that decide the fraction. */
function reduceLarge(x: number, count = DIGITS_MIN): number {
  const exponent = (highOf(x) >> 20) - 1_046;
  const first = Math.max(0, ((exponent - 3) / 24) | 0);
  const scale = exponent - 24 * (first + 1);
  const product = multiply(withHigh(x, highOf(x) - (exponent << 20)), first, count) * twoTo(scale);
  const inOctant = product - 8 * Math.floor(product / 8);
  // With a positive scale, the highest digit has bits of the whole part.
  const highest = digits[count - 1] as number;
  const bits = 24 - Math.max(0, scale);
  digits[count - 1] = highest & ((1 << bits) - 1);
  const isNegative = scale >= 0 ? ((highest >> (bits - 1)) & 1) === 1 : inOctant % 1 >= 0.5;
  let top = inOctant % 1;
  if (isNegative) {
    const borrowed = negateDigits(count, bits);
    if (scale < 0) top = 1 - top - borrowed * twoTo(scale);
  }
  if (top === 0 && highestDigitBelow(count) < DIGITS_MIN)
    return reduceLarge(x, count + DIGITS_MIN - highestDigitBelow(DIGITS_MIN));

  digits[count] = (top * twoTo(-scale)) & (BASE - 1);
  digits[count + 1] = top * twoTo(-scale - 24);
  const last = highestDigitBelow(count + 2);
  sumUp(last, twoTo(scale - 24 * (count - last)) * (isNegative ? -1 : 1));
  return (inOctant | 0) + (highest >> bits) + Number(isNegative);
}

/** Fills `digits` with the product of a number below 2²⁴ and digits of 2/π. Returns the part above the digits. */
function multiply(x: number, first: number, count: number): number {
  const high = x | 0;
  const middle = ((x - high) * BASE) | 0;
  const low = ((x - high) * BASE - middle) * BASE;
  let carry = 0;
  for (let at = first + count; ; at -= 1) {
    const sum = high * digitAt(at) + middle * digitAt(at - 1) + low * digitAt(at - 2) + carry;
    if (at === first) return sum;
    carry = (sum / BASE) | 0;
    digits[first + count - at] = sum - BASE * carry;
  }
}

const digitAt = (at: number): number => (at < 0 ? 0 : (TWO_OVER_PI[at] as number));

/** Returns what has been borrowed from the part above the digits. The highest digit has so many `bits`. */
function negateDigits(count: number, bits: number): number {
  let borrowed = 0;
  for (let at = 0; at < count; at += 1) {
    const digit = (digits[at] as number) + borrowed;
    digits[at] = -digit & ((at === count - 1 ? 1 << bits : BASE) - 1);
    if (digit !== 0) borrowed = 1;
  }
  return borrowed;
}

/** The index of the highest digit that is not 0, or -1. */
function highestDigitBelow(end: number): number {
  let at = end - 1;
  while (at >= 0 && digits[at] === 0) at -= 1;
  return at;
}

/** Sets `rest` to the digits up to `last`, times π/2. `unit` is the value of a 1 in the last digit. */
function sumUp(last: number, unit: number): void {
  let head = 0;
  for (let at = last; at >= 0; at -= 1) {
    let term = 0;
    for (let k = 0; k <= at && k < HALF_PI.length; k += 1)
      term += (HALF_PI[k] as number) * ((digits[last - at + k] as number) * unit * twoTo(24 * (k - at)));
    terms[at] = term;
    head += term;
  }
  rest.head = head;
  rest.tail = (terms[0] as number) - head;
  for (let at = 1; at <= last; at += 1) rest.tail += terms[at] as number;
}
