import { crc32 } from "node:zlib";
import { PORTABLE_MATH } from "./portable-math.ts";

const SAMPLES = 1_000;

/** The {@link checksumsOfMath} of Node 26 on x64. */
export const RECORDED_CHECKSUMS: Readonly<Record<string, number>> = {
  acos: 0x702f18c8,
  acosh: 0xf0076174,
  asin: 0xa23eb24b,
  asinh: 0xadff1465,
  atan: 0xda7717be,
  atan2: 0x2667846b,
  atanh: 0xfdbc113d,
  cbrt: 0xbe032fe7,
  cos: 0x33fe7e14,
  cosh: 0x5fe7d76c,
  exp: 0x98c96b9f,
  expm1: 0xbba32fe9,
  hypot: 0x7043555a,
  log: 0xf9fc8106,
  log10: 0xfce6e5ed,
  log1p: 0xc06132b0,
  log2: 0xab25f751,
  pow: 0x22a78d30,
  sin: 0xf72c7abf,
  sinh: 0x7450636f,
  tan: 0xbd82e455,
  tanh: 0x7d81f546,
  "**": 0x22a78d30,
};

/**
 * A checksum of the results that a service gets in this process from each inexact function. Outside the realm, `**` is
 * the engine's own.
 */
export function checksumsOfMath(isInRealm: boolean): Record<string, number> {
  const functions = { ...PORTABLE_MATH };
  if (!isInRealm) functions["**"] = (x, y) => x ** y;
  return Object.fromEntries(
    Object.entries(functions).map(([name, compute]) => {
      const results = Array.from({ length: SAMPLES }, (_, at) => compute((at * at) / 49_999, at / 37));
      return [name, crc32(results.join())];
    }),
  );
}
