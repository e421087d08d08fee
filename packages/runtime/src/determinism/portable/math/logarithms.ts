// From fdlibm; words.ts has the licence.
import { headOf, highOf, LN2_HIGH, LN2_LOW, sizeOf, withHigh } from "./words.ts";

const L1 = 0.6666666666666735;
const L2 = 0.3999999999940942;
const L3 = 0.2857142874366239;
const L4 = 0.22222198432149784;
const L5 = 0.1818357216161805;
const L6 = 0.15313837699209373;
const L7 = 0.14798198605116586;
const LOG2E_HIGH = 1.4426950407214463;
const TWO_TO_54 = 0x40_0000_0000_0000;

const isOrdinary = (x: number): boolean => x > 0 && x < Number.POSITIVE_INFINITY;
const isSubnormal = (x: number): boolean => highOf(x) < 0x10_0000;

/** The logarithm of a number that is not positive or not finite. */
function specialLog(x: number): number {
  if (x === 0) return Number.NEGATIVE_INFINITY;
  return x < 0 ? Number.NaN : x;
}

/** The exponent of a positive number. */
export function exponentOf(x: number): number {
  return isSubnormal(x) ? (highOf(x * TWO_TO_54) >> 20) - 1_077 : (highOf(x) >> 20) - 1_023;
}

/** What remains of a positive number without its exponent: at least 1, and below 2. */
export function fractionOf(x: number): number {
  const normal = isSubnormal(x) ? x * TWO_TO_54 : x;
  return withHigh(normal, (highOf(normal) & 0xf_ffff) | 0x3ff0_0000);
}

/** 1 if a fraction is above about √2, and is therefore halved. */
const halvingsOf = (fraction: number): number => (highOf(fraction) >= 0x3ff6_a09c ? 1 : 0);

function logKernel(s: number): number {
  const z = s * s;
  const w = z * z;
  return z * (L1 + w * (L3 + w * (L5 + w * L7))) + w * (L2 + w * (L4 + w * L6));
}

/** `Math.log`. */
export function log(x: number): number {
  if (!isOrdinary(x)) return specialLog(x);
  const fraction = fractionOf(x);
  const high = highOf(fraction) & 0xf_ffff;
  const halvings = halvingsOf(fraction);
  const k = exponentOf(x) + halvings;
  const f = fraction * (1 - 0.5 * halvings) - 1;
  if ((0xf_ffff & (2 + high)) < 3) return k * LN2_HIGH - (f * f * (0.5 - (1 / 3) * f) - k * LN2_LOW - f);
  const s = f / (2 + f);
  const r = logKernel(s);
  if (high < 0x6_147a || high > 0x6_b851) return k * LN2_HIGH - (s * (f - r) - k * LN2_LOW - f);
  const h = 0.5 * f * f;
  return k * LN2_HIGH - (h - (s * (h + r) + k * LN2_LOW) - f);
}

/** `Math.log2`. */
export function log2(x: number): number {
  if (!isOrdinary(x)) return specialLog(x);
  const fraction = fractionOf(x);
  const halvings = halvingsOf(fraction);
  const k = exponentOf(x) + halvings;
  const f = fraction * (1 - 0.5 * halvings) - 1;
  const h = 0.5 * f * f;
  const s = f / (2 + f);
  const high = headOf(f - h);
  const low = f - high - h + s * (h + logKernel(s));
  const head = high * LOG2E_HIGH;
  const sum = k + head;
  return (low + high) * 1.6751713164886512e-10 + low * LOG2E_HIGH + (k - sum + head) + sum;
}

/** `Math.log10`. */
export function log10(x: number): number {
  if (!isOrdinary(x)) return specialLog(x);
  const k = x < 1 ? exponentOf(x) + 1 : exponentOf(x);
  const rest = log(x < 1 ? 0.5 * fractionOf(x) : fractionOf(x));
  return k * 3.694239077158931e-13 + Math.LOG10E * rest + k * 0.30102999566361177;
}

/** `Math.log1p`. */
export function log1p(x: number): number {
  if (!isOrdinary(1 + x)) return specialLog(1 + x);
  const size = sizeOf(x);
  if (size < 0x3e20_0000) return size < 0x3c90_0000 ? x : x - x * x * 0.5;
  if (x > 0 ? size < 0x3fda_827a : size <= 0x3fd2_bec4) return reducedLog1p(x, 0, 0, false);
  return size < 0x4340_0000 ? logOfSum(1 + x, x) : logOfSum(x, undefined);
}

/** The logarithm of `u`, which is `1 + x` rounded. Without `x`, that rounding is ignored. */
function logOfSum(u: number, x: number | undefined): number {
  const k = exponentOf(u);
  let lost = 0;
  if (x !== undefined) lost = (k > 0 ? 1 - (u - x) : x - (u - 1)) / u;
  const high = highOf(u) & 0xf_ffff;
  return high < 0x6_a09e
    ? reducedLog1p(fractionOf(u) - 1, k, lost, high === 0)
    : reducedLog1p(0.5 * fractionOf(u) - 1, k + 1, lost, high > 0xf_fffc);
}

/** `log(2 ** k * (1 + f)) + lost`. */
function reducedLog1p(f: number, k: number, lost: number, isTiny: boolean): number {
  const h = 0.5 * f * f;
  const low = k === 0 ? 0 : k * LN2_LOW + lost;
  if (isTiny) return k * LN2_HIGH - (h * (1 - (2 / 3) * f) - low - f);
  const s = f / (2 + f);
  const z = s * s;
  const r = z * (L1 + z * (L2 + z * (L3 + z * (L4 + z * (L5 + z * (L6 + z * L7))))));
  return k * LN2_HIGH - (h - (s * (h + r) + low) - f);
}

/** `Math.asinh`. */
export function asinh(x: number): number {
  const size = sizeOf(x);
  const a = Math.abs(x);
  const t = x * x;
  if (size < 0x3e30_0000) return x;
  if (size > 0x41b0_0000) return Math.sign(x) * (log(a) + Math.LN2);
  if (size > 0x4000_0000) return Math.sign(x) * log(2 * a + 1 / (Math.sqrt(t + 1) + a));
  return Math.sign(x) * log1p(a + t / (1 + Math.sqrt(1 + t)));
}

/** `Math.acosh`. */
export function acosh(x: number): number {
  if (x < 1) return Number.NaN;
  if (sizeOf(x) >= 0x41b0_0000) return log(x) + Math.LN2;
  if (sizeOf(x) > 0x4000_0000) return log(2 * x - 1 / (x + Math.sqrt(x * x - 1)));
  const t = x - 1;
  return log1p(t + Math.sqrt(2 * t + t * t));
}

/** `Math.atanh`. */
export function atanh(x: number): number {
  const a = Math.abs(x);
  if (a > 1) return Number.NaN;
  if (sizeOf(x) < 0x3e30_0000) return x;
  const t = a + a;
  return Math.sign(x) * 0.5 * log1p(a < 0.5 ? t + (t * a) / (1 - a) : t / (1 - a));
}
