// From fdlibm; words.ts has the licence.
import { reduce, rest } from "./reduction.ts";
import { headOf, sizeOf, withHigh } from "./words.ts";

/** The high word of π/4. */
const QUARTER_PI = 0x3fe9_21fb;
const S1 = -0.16666666666666632;

function sineTerm(z: number): number {
  const tail = 0.0000027557313707070068 + z * (-2.5050760253406863e-8 + z * 1.58969099521155e-10);
  return 0.00833333333332249 + z * (-0.0001984126982985795 + z * tail);
}

/** Like the other kernels, for an angle `x + y` of at most about π/4. */
function sineKernel(x: number, y: number): number {
  if (sizeOf(x) < 0x3e40_0000) return x;
  const z = x * x;
  const v = z * x;
  return x - (z * (0.5 * y - v * sineTerm(z)) - y - v * S1);
}

function cosineKernel(x: number, y: number): number {
  const size = sizeOf(x);
  if (size < 0x3e40_0000) return 1;
  const z = x * x;
  const tail = -2.7557314351390663e-7 + z * (2.087572321298175e-9 + z * -1.1359647557788195e-11);
  const r = z * (0.0416666666666666 + z * (-0.001388888888887411 + z * (0.00002480158728947673 + z * tail)));
  let quarter = 0;
  if (size >= 0x3fd3_3333) quarter = size > 0x3fe9_0000 ? 0.28125 : withHigh(0, size - 0x20_0000);
  return 1 - quarter - (0.5 * z - quarter - (z * r - x * y));
}

/** The sine of what `reduce` has left, after so many quarter turns. */
function turnedSine(turns: number): number {
  const value = turns & 1 ? cosineKernel(rest.head, rest.tail) : sineKernel(rest.head, rest.tail);
  return turns & 2 ? -value : value;
}

/** `Math.sin`. */
export function sin(x: number): number {
  const size = sizeOf(x);
  if (size < 0x3e40_0000) return x;
  const z = x * x;
  if (size <= QUARTER_PI) return x + z * x * (S1 + z * sineTerm(z));
  return Number.isFinite(x) ? Math.sign(x) * turnedSine(reduce(Math.abs(x))) : Number.NaN;
}

/** `Math.cos`. */
export function cos(x: number): number {
  if (sizeOf(x) <= QUARTER_PI) return cosineKernel(x, 0);
  return Number.isFinite(x) ? turnedSine(reduce(Math.abs(x)) + 1) : Number.NaN;
}

/** `tan(x + y) - x`. */
function tangentTerm(x: number, y: number): number {
  const z = x * x;
  const w = z * z;
  const oddTail = 0.0005880412408202641 + w * (0.00007817944429395571 + w * -0.000018558637485527546);
  const odd = 0.13333333333320124 + w * (0.021869488294859542 + w * (0.0035920791075913124 + w * oddTail));
  const evenTail = 0.0002464631348184699 + w * (0.00007140724913826082 + w * 0.00002590730518636337);
  const even = 0.05396825397622605 + w * (0.0088632398235993 + w * (0.0014562094543252903 + w * evenTail));
  const s = z * x;
  return y + z * (s * (odd + z * even) + y) + 0.3333333333333341 * s;
}

/** With a `turn` of 1 the tangent, and with -1 the tangent after a quarter turn. */
function tangentKernel(x: number, y: number, turn: number): number {
  const size = sizeOf(x);
  if (size < 0x3e30_0000) return turn === 1 ? x : negativeInverse(x, y);
  if (size < 0x3fe5_9428) return turn === 1 ? x + tangentTerm(x, y) : negativeInverse(x, tangentTerm(x, y));
  const sign = Math.sign(x);
  const other = Math.PI / 4 - sign * x + (3.061616997868383e-17 - sign * y);
  const r = tangentTerm(other, 0);
  const w = other + r;
  return sign * (turn - 2 * (other - ((w * w) / (w + turn) - r)));
}

/** `-1 / (x + y)`. */
function negativeInverse(x: number, y: number): number {
  const z = headOf(x + y);
  const a = -1 / (x + y);
  const t = headOf(a);
  return t + a * (1 + t * z + t * (y - (z - x)));
}

/** `Math.tan`. */
export function tan(x: number): number {
  if (sizeOf(x) <= QUARTER_PI) return tangentKernel(x, 0, 1);
  if (!Number.isFinite(x)) return Number.NaN;
  const turn = reduce(Math.abs(x)) & 1 ? -1 : 1;
  return Math.sign(x) * tangentKernel(rest.head, rest.tail, turn);
}
