// The inverse trigonometric functions. From fdlibm; words.ts has the licence.
import { headOf, highOf, sizeOf } from "./words.ts";

const HALF_PI = Math.PI / 2;
const QUARTER_PI = Math.PI / 4;
/** What π/2 has beyond its nearest number. */
const HALF_PI_LOW = 6.123233995736766e-17;

/** `asin(x) / x - 1` for `z = x * x`. */
function arcRatio(z: number): number {
  const tail = -0.04005553450067941 + z * (0.0007915349942898145 + z * 0.00003479331075960212);
  const p = z * (0.16666666666666666 + z * (-0.3255658186224009 + z * (0.20121253213486293 + z * tail)));
  const q = 2.0209457602335057 + z * (-0.6882839716054533 + z * 0.07703815055590194);
  return p / (1 + z * (-2.403394911734414 + z * q));
}

/** `Math.asin`. */
export function asin(x: number): number {
  const a = Math.abs(x);
  if (sizeOf(x) < 0x3e40_0000) return x;
  if (a < 0.5) return x + x * arcRatio(x * x);
  const z = (1 - a) * 0.5;
  const s = Math.sqrt(z);
  const r = arcRatio(z);
  if (sizeOf(x) >= 0x3fef_3333) return Math.sign(x) * (HALF_PI - (2 * (s + s * r) - HALF_PI_LOW));
  const w = headOf(s);
  const p = 2 * s * r - (HALF_PI_LOW - 2 * ((z - w * w) / (s + w)));
  return Math.sign(x) * (QUARTER_PI - (p - (QUARTER_PI - 2 * w)));
}

/** `Math.acos`. */
export function acos(x: number): number {
  const a = Math.abs(x);
  if (x === 1) return 0;
  if (sizeOf(x) <= 0x3c60_0000) return HALF_PI;
  if (a < 0.5) return HALF_PI - (x - (HALF_PI_LOW - x * arcRatio(x * x)));
  const z = (1 - a) * 0.5;
  const s = Math.sqrt(z);
  if (x < 0) return Math.PI - 2 * (s + (arcRatio(z) * s - HALF_PI_LOW));
  const w = headOf(s);
  return 2 * (w + (arcRatio(z) * s + (z - w * w) / (s + w)));
}

/** `x - atan(x)`. */
function tangentExcess(x: number): number {
  const z = x * x;
  const w = z * z;
  const evenTail = 0.06661073137387531 + w * (0.049768779946159324 + w * 0.016285820115365782);
  const even = 0.3333333333333293 + w * (0.14285714272503466 + w * (0.09090887133436507 + w * evenTail));
  const oddTail = -0.0769187620504483 + w * (-0.058335701337905735 + w * -0.036531572744216916);
  const odd = -0.19999999999876483 + w * (-0.11111110405462356 + w * oddTail);
  return x * (z * even + w * odd);
}

/** `high + low + atan(x)`. */
const arcAfter = (high: number, low: number, x: number): number => high - (tangentExcess(x) - low - x);

function largeArc(x: number): number {
  if (x < 0.6875) return arcAfter(0.4636476090008061, 2.2698777452961687e-17, (2 * x - 1) / (2 + x));
  if (x < 1.1875) return arcAfter(QUARTER_PI, HALF_PI_LOW / 2, (x - 1) / (x + 1));
  if (x < 2.4375) return arcAfter(0.982793723247329, 1.3903311031230998e-17, (x - 1.5) / (1 + 1.5 * x));
  return arcAfter(HALF_PI, HALF_PI_LOW, -1 / x);
}

/** `Math.atan`. */
export function atan(x: number): number {
  if (sizeOf(x) < 0x3e40_0000) return x;
  return Math.abs(x) < 0.4375 ? x - tangentExcess(x) : Math.sign(x) * largeArc(Math.abs(x));
}

/** `Math.atan2`. */
export function atan2(y: number, x: number): number {
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN;
  if (x === 1) return atan(y);
  const angle = upperAngle(Math.abs(y), x);
  return highOf(y) < 0 ? -angle : angle;
}

function upperAngle(y: number, x: number): number {
  const isLeft = highOf(x) < 0;
  if (y === Number.POSITIVE_INFINITY && !Number.isFinite(x)) return isLeft ? 3 * QUARTER_PI : QUARTER_PI;
  if (y === 0 || !Number.isFinite(x)) return isLeft ? Math.PI : 0;
  const excess = (sizeOf(y) - sizeOf(x)) >> 20;
  if (x === 0 || y === Number.POSITIVE_INFINITY || excess > 60) return HALF_PI;
  const angle = atan(Math.abs(y / x));
  return isLeft ? Math.PI - (angle - 2 * HALF_PI_LOW) : angle;
}
