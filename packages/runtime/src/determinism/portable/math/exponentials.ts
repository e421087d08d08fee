// From fdlibm; words.ts has the licence.
import { LN2_HIGH, LN2_LOW, scaled, sizeOf, twoTo } from "./words.ts";

const OVERFLOW = 709.782712893384;
const UNDERFLOW = -745.1332191019411;
const HYPERBOLIC_OVERFLOW = 710.4758600739439;

/** The multiple of ln 2 that is taken from an argument. */
function multipleOf(x: number): number {
  const size = sizeOf(x);
  if (size <= 0x3fd6_2e42) return 0;
  if (size < 0x3ff0_a2b2) return x < 0 ? -1 : 1;
  return (Math.LOG2E * x + (x < 0 ? -0.5 : 0.5)) | 0;
}

/** The term from which `exp` and `pow` compute the exponential of a reduced argument. */
export function expKernel(x: number): number {
  const t = x * x;
  const tail = 0.00006613756321437934 + t * (-0.0000016533902205465252 + t * 4.1381367970572385e-8);
  return x - t * (0.16666666666666602 + t * (-0.0027777777777015593 + t * tail));
}

/** `Math.exp`. */
export function exp(x: number): number {
  if (x > OVERFLOW) return Number.POSITIVE_INFINITY;
  if (x < UNDERFLOW) return 0;
  if (x === 1) return Math.E;
  if (Number.isNaN(x) || sizeOf(x) < 0x3e30_0000) return 1 + x;
  const k = multipleOf(x);
  const high = x - k * LN2_HIGH;
  const low = k * LN2_LOW;
  const r = high - low;
  const c = expKernel(r);
  return k === 0 ? 1 - ((r * c) / (c - 2) - r) : scaled(1 - (low - (r * c) / (2 - c) - high), k);
}

/** `Math.expm1`. */
export function expm1(x: number): number {
  if (x > OVERFLOW) return Number.POSITIVE_INFINITY;
  if (Number.isNaN(x) || sizeOf(x) < 0x3c90_0000) return x;
  if (x < 0 && sizeOf(x) >= 0x4043_687a) return -1;
  const k = multipleOf(x);
  const high = x - k * LN2_HIGH;
  const low = k * LN2_LOW;
  const r = high - low;
  const half = 0.5 * r;
  const h = r * half;
  const tail = -0.0000793650757867488 + h * (0.000004008217827329362 + h * -2.0109921818362437e-7);
  const q = 1 + h * (-0.03333333333333313 + h * (0.0015873015872548146 + h * tail));
  const t = 3 - q * half;
  const e = h * ((q - t) / (6 - r * t));
  if (k === 0) return r - (r * e - h);
  const c = high - r - low;
  return scaledLessOne(r, r * (e - c) - c - h, k);
}

/** `2 ** k * (1 + r - e) - 1`. */
function scaledLessOne(r: number, e: number, k: number): number {
  if (k === -1) return 0.5 * (r - e) - 0.5;
  if (k === 1) return r < -0.25 ? -2 * (e - (r + 0.5)) : 1 + 2 * (r - e);
  if (k <= -2 || k > 56) return scaled(1 - (e - r), k) - 1;
  const t = twoTo(-k);
  return (k < 20 ? 1 - t - (e - r) : r - (e + t) + 1) * twoTo(k);
}

/** Half the exponential of a number of at least 22. */
function halfExp(x: number): number {
  if (sizeOf(x) < 0x4086_2e42) return 0.5 * exp(x);
  if (x > HYPERBOLIC_OVERFLOW) return Number.POSITIVE_INFINITY;
  const root = exp(0.5 * x);
  return 0.5 * root * root;
}

/** `Math.sinh`. */
export function sinh(x: number): number {
  const a = Math.abs(x);
  if (sizeOf(x) < 0x3e30_0000) return x;
  if (a >= 22) return x < 0 ? -halfExp(a) : halfExp(a);
  const t = expm1(a);
  return (x < 0 ? -0.5 : 0.5) * (a < 1 ? 2 * t - (t * t) / (t + 1) : t + t / (t + 1));
}

/** `Math.cosh`. */
export function cosh(x: number): number {
  const a = Math.abs(x);
  if (a >= 22) return halfExp(a);
  if (sizeOf(x) >= 0x3fd6_2e43) {
    const t = exp(a);
    return 0.5 * t + 0.5 / t;
  }
  const t = expm1(a);
  const w = 1 + t;
  return 1 + (t * t) / (w + w);
}

/** `Math.tanh`. */
export function tanh(x: number): number {
  const a = Math.abs(x);
  if (sizeOf(x) < 0x3e30_0000) return x;
  if (a >= 22) return Math.sign(x);
  const t = expm1(a >= 1 ? 2 * a : -2 * a);
  return Math.sign(x) * (a >= 1 ? 1 - 2 / (t + 2) : -t / (t + 2));
}
