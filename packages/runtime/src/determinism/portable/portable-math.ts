import { acos, asin, atan, atan2 } from "./math/arcs.ts";
import { cosh, exp, expm1, sinh, tanh } from "./math/exponentials.ts";
import { acosh, asinh, atanh, log, log1p, log2, log10 } from "./math/logarithms.ts";
import { cbrt, hypot, pow } from "./math/powers.ts";
import { cos, sin, tan } from "./math/trigonometry.ts";

/**
 * The functions of `Math` whose last bits ECMAScript leaves to the engine, with the results of Node 26 on x64. They
 * convert their arguments as the built-ins do.
 */
export const PORTABLE_MATH: Readonly<Record<string, (x: number, y: number) => number>> = Object.freeze({
  acos: (x: number): number => acos(+x),
  acosh: (x: number): number => acosh(+x),
  asin: (x: number): number => asin(+x),
  asinh: (x: number): number => asinh(+x),
  atan: (x: number): number => atan(+x),
  atan2: (y: number, x: number): number => atan2(+y, +x),
  atanh: (x: number): number => atanh(+x),
  cbrt: (x: number): number => cbrt(+x),
  cos: (x: number): number => cos(+x),
  cosh: (x: number): number => cosh(+x),
  exp: (x: number): number => exp(+x),
  expm1: (x: number): number => expm1(+x),
  hypot: (...values: number[]): number => hypot(values),
  log: (x: number): number => log(+x),
  log10: (x: number): number => log10(+x),
  log1p: (x: number): number => log1p(+x),
  log2: (x: number): number => log2(+x),
  pow: (x: number, y: number): number => pow(+x, +y),
  sin: (x: number): number => sin(+x),
  sinh: (x: number): number => sinh(+x),
  tan: (x: number): number => tan(+x),
  tanh: (x: number): number => tanh(+x),
});
Object.defineProperty(PORTABLE_MATH["hypot"], "length", { value: 2 });
