// From fdlibm, and `hypot` from V8; words.ts has the licences.
import { expKernel } from "./exponentials.ts";
import { exponentOf, fractionOf } from "./logarithms.ts";
import { headOf, highOf, roundedTo23Bits, scaled, sizeOf, twoTo, withHigh } from "./words.ts";

const INFINITY = Number.POSITIVE_INFINITY;
/** 2 / (3 ln 2), and its head. */
const FACTOR = 0.9617966939259756;
const FACTOR_HEAD = 0.9617967009544373;

/** Whether a power is a square, or a whole power of 2. */
export function isQuickPower(x: number, y: number): boolean {
  return y === 2 || (x === 2 && (y | 0) === y && Math.abs(y) < 1_023);
}

/** `Math.pow`, as V8 computes it with the option `--no-use-std-math-pow`. */
export function pow(x: number, y: number): number {
  if (isQuickPower(x, y)) return y === 2 ? x * x : twoTo(y);
  return y === 0 ? 1 : signedPow(x, y);
}

function signedPow(x: number, y: number): number {
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN;
  const a = Math.abs(x);
  if (!Number.isFinite(y)) return a === 1 ? Number.NaN : extremeOf(a, y);
  if (x < 0 && x > -INFINITY && !Number.isInteger(y)) return Number.NaN;
  return highOf(x) < 0 && Math.abs(y % 2) === 1 ? -positivePow(a, y) : positivePow(a, y);
}

/** A power that is beyond the range of numbers. */
const extremeOf = (x: number, y: number): number => (x > 1 === y > 0 ? INFINITY : 0);

function positivePow(x: number, y: number): number {
  if (y === 1 || x === 1) return x;
  if (y === -1) return 1 / x;
  if (y === 0.5) return Math.sqrt(x);
  if (x === 0 || x === INFINITY) return extremeOf(x, y);
  if (sizeOf(y) <= 0x41e0_0000) return ordinaryPow(x, y);
  if (sizeOf(y) > 0x43f0_0000 || highOf(x) < 0x3fef_ffff || highOf(x) > 0x3ff0_0000) return extremeOf(x, y);
  const t = x - 1;
  const u = 1.4426950216293335 * t;
  const v = t * 1.9259629911266175e-8 - t * t * (0.5 - t * (1 / 3 - t * 0.25)) * Math.LOG2E;
  const head = headOf(u + v);
  return twoToProduct(y, head, v - (head - u));
}

function logTerm(z: number): number {
  const tail = 0.272728123808534 + z * (0.23066074577556175 + z * 0.20697501780033842);
  return z * z * (0.5999999999999946 + z * (0.4285714285785502 + z * (0.33333332981837743 + z * tail)));
}

/** Computes the binary logarithm of `x` with extra bits, from the nearer of the fractions 1 and 1.5. */
function ordinaryPow(x: number, y: number): number {
  const fraction = fractionOf(x);
  const isHalved = highOf(fraction) >= 0x3ffb_b67a;
  const k = !isHalved && highOf(fraction) > 0x3ff3_988e ? 1 : 0;
  const a = isHalved ? 0.5 * fraction : fraction;
  const n = isHalved ? exponentOf(x) + 1 : exponentOf(x);
  const base = 1 + 0.5 * k;
  const inverse = 1 / (a + base);
  const s = (a - base) * inverse;
  const sHead = headOf(s);
  const sum = withHigh(0, ((highOf(a) >> 1) | 0x2000_0000) + 0x8_0000 + (k << 18));
  const sTail = inverse * (a - base - sHead * sum - sHead * (a - (sum - base)));
  const r = logTerm(s * s) + sTail * (sHead + s);
  const t = headOf(3 + sHead * sHead + r);
  const u = sHead * t;
  const v = sTail * t + (r - (t - 3 - sHead * sHead)) * s;
  const p = headOf(u + v);
  const high = FACTOR_HEAD * p;
  const low = -7.028461650952758e-9 * p + (v - (p - u)) * FACTOR + k * 1.350039202129749e-8;
  const baseLog = k * 0.5849624872207642;
  const head = headOf(high + low + baseLog + n);
  return twoToProduct(y, head, low - (head - n - baseLog - high));
}

/** `2 ** (y * (head + tail))`. */
function twoToProduct(y: number, head: number, tail: number): number {
  const low = (y - headOf(y)) * head + y * tail;
  const whole = headOf(y) * head;
  const z = low + whole;
  if (z > 1_024 || (z === 1_024 && low + 8.008566259537294e-17 > z - whole)) return INFINITY;
  if (z < -1_075 || (z === -1_075 && low <= z - whole)) return 0;
  const n = sizeOf(z) > 0x3fe0_0000 ? (z + (z < 0 ? -0.5 : 0.5)) | 0 : 0;
  const high = whole - n;
  const t = headOf(low + high);
  const u = t * 0.6931471824645996;
  const v = (low - (t - high)) * Math.LN2 + t * -1.904654299957768e-9;
  const r = u + v;
  const w = v - (r - u);
  const c = expKernel(r);
  // fdlibm subtracts the last term from the quotient, and V8 from the divisor.
  return scaled(1 - ((r * c) / (c - 2 - (w + r * w)) - r), n);
}

/** `Math.cbrt`. */
export function cbrt(x: number): number {
  if (x === 0 || !Number.isFinite(x)) return x;
  const high =
    sizeOf(x) < 0x10_0000
      ? ((sizeOf(x * twoTo(54)) / 3) | 0) + 696_219_795
      : ((sizeOf(x) / 3) | 0) + 715_094_163;
  const guess = Math.sign(x) * withHigh(0, high);
  const r = guess * guess * (guess / x);
  const head = 1.87595182427177 + r * (-1.8849797954337717 + r * 1.6214297201053545);
  const t = roundedTo23Bits(guess * (head + r * r * r * (-0.758397934778766 + r * 0.14599619288661245)));
  const q = x / (t * t);
  return t + t * ((q - t) / (t + t + q));
}

/** `Math.hypot`, by Kahan's summation. It converts the values in place. */
export function hypot(values: number[]): number {
  let largest = 0;
  for (let at = 0; at < values.length; at += 1) {
    const size = Math.abs(values[at] as number);
    values[at] = size;
    if (size > largest) largest = size;
  }
  if (largest === INFINITY) return INFINITY;
  if (largest === 0) return values.includes(Number.NaN) ? Number.NaN : 0;
  let sum = 0;
  let excess = 0;
  for (const value of values) {
    const term = (value / largest) * (value / largest) - excess;
    excess = sum + term - sum - term;
    sum += term;
  }
  return Math.sqrt(sum) * largest;
}
