import { crc32 } from "node:zlib";
import { expect, test } from "vitest";
import { checksumsOfMath, RECORDED_CHECKSUMS } from "./math-checksums.ts";
import { PORTABLE_MATH } from "./portable-math.ts";

/** Numbers at which the functions change their method, or at which few bits remain after a reduction. */
const EDGES = [
  ...[0, 1, 2, 3, 0.5, 10, 22, 1_023, 1_074, 1_075, 709.782712893384, 710.4758600739439, 745.1332191019411],
  ...[Number.MIN_VALUE, Number.MAX_VALUE, Number.MAX_SAFE_INTEGER, Number.POSITIVE_INFINITY, Number.NaN],
  ...[Math.PI / 4, Math.PI / 2, 31 * Math.PI, 2_721_581.451910174, 14_885_392_687, 5.319372648326541e255],
  ...[1 + Number.EPSILON, 1 - Number.EPSILON / 2, 4_294_967_297],
].flatMap((each) => [each, -each]);

/** Numbers of all sizes, of which half are near 1. */
function samples(): number[] {
  const words = new Uint32Array(8_000).map((_, at) => crc32(`sample ${at}`));
  const bits = new DataView(new ArrayBuffer(8));
  return Array.from({ length: words.length / 2 }, (_, at) => {
    const high = words[2 * at] as number;
    bits.setUint32(0, at % 2 === 0 ? high : (high & 0x80ff_ffff) + 0x3f70_0000);
    bits.setUint32(4, words[2 * at + 1] as number);
    return bits.getFloat64(0);
  });
}

test("the functions have the results that Node 26.15 on x64 has with --no-use-std-math-pow", () => {
  const pairs = [
    ...EDGES.flatMap((x) => EDGES.map((y) => [x, y] as const)),
    ...samples().map((x, at, all) => [x, all.at(at - 2) as number] as const),
  ];
  const checksums = Object.entries(PORTABLE_MATH).map(([name, compute]) => {
    const results = pairs.map(([x, y]) => compute(x, y)).map((each) => (Object.is(each, -0) ? "-0" : each));
    return `${name} ${crc32(results.join()).toString(16)}`;
  });
  expect(checksums.join(", ")).toMatchInlineSnapshot(
    `"acos 90ced746, acosh 76f0f636, asin a58b3c20, asinh 39be6ef4, atan 311b8100, atan2 ee9b6825, atanh 73b82916, cbrt e5637b00, cos 3d74fde, cosh 6b1b8218, exp 89164e53, expm1 46232209, hypot cf3062c1, log 472c31c6, log10 900554f2, log1p 694a5ba3, log2 d7ab52b, pow f9dc56de, sin e6aeaf7c, sinh c84381c6, tan ac8fe565, tanh f76ffbaa"`,
  );
});

test("a replica finds the recorded checksums", () => {
  const { "**": _, ...functions } = RECORDED_CHECKSUMS;
  expect(checksumsOfMath(true)).toEqual(functions);
});

test("the functions take arguments as the built-ins do", () => {
  for (const [name, compute] of Object.entries(PORTABLE_MATH)) {
    const native = Reflect.get(Math, name);
    expect([compute.name, compute.length]).toEqual([native.name, native.length]);
    const order: number[] = [];
    const given = [1, 2].map((value) => ({ valueOf: () => order.push(value) && `${value / 4}` }));
    expect(Reflect.apply(compute, null, given)).toBe(compute(0.25, 0.5));
    expect(order).toEqual([1, 2].slice(0, compute.length));
    expect(() => Reflect.apply(compute, null, [1n, 1n])).toThrow("Cannot convert a BigInt value to a number");
  }
});
