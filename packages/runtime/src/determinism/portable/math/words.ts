/*! The files of this folder are adapted from fdlibm (https://www.netlib.org/fdlibm), as V8 has it in src/base/ieee754.cc.

Copyright (C) 1993 by Sun Microsystems, Inc. All rights reserved.

Developed at SunSoft, a Sun Microsystems, Inc. business.
Permission to use, copy, modify, and distribute this
software is freely granted, provided that this notice
is preserved.

Copyright 2016, the V8 project authors. All rights reserved.
Redistribution and use in source and binary forms, with or without
modification, are permitted provided that the following conditions are
met:

    * Redistributions of source code must retain the above copyright
      notice, this list of conditions and the following disclaimer.
    * Redistributions in binary form must reproduce the above
      copyright notice, this list of conditions and the following
      disclaimer in the documentation and/or other materials provided
      with the distribution.
    * Neither the name of Google Inc. nor the names of its
      contributors may be used to endorse or promote products derived
      from this software without specific prior written permission.

THIS SOFTWARE IS PROVIDED BY THE COPYRIGHT HOLDERS AND CONTRIBUTORS
"AS IS" AND ANY EXPRESS OR IMPLIED WARRANTIES, INCLUDING, BUT NOT
LIMITED TO, THE IMPLIED WARRANTIES OF MERCHANTABILITY AND FITNESS FOR
A PARTICULAR PURPOSE ARE DISCLAIMED. IN NO EVENT SHALL THE COPYRIGHT
OWNER OR CONTRIBUTORS BE LIABLE FOR ANY DIRECT, INDIRECT, INCIDENTAL,
SPECIAL, EXEMPLARY, OR CONSEQUENTIAL DAMAGES (INCLUDING, BUT NOT
LIMITED TO, PROCUREMENT OF SUBSTITUTE GOODS OR SERVICES; LOSS OF USE,
DATA, OR PROFITS; OR BUSINESS INTERRUPTION) HOWEVER CAUSED AND ON ANY
THEORY OF LIABILITY, WHETHER IN CONTRACT, STRICT LIABILITY, OR TORT
(INCLUDING NEGLIGENCE OR OTHERWISE) ARISING IN ANY WAY OUT OF THE USE
OF THIS SOFTWARE, EVEN IF ADVISED OF THE POSSIBILITY OF SUCH DAMAGE.
*/
const bits = new DataView(new ArrayBuffer(8));

// Every operation in this folder is one that IEEE 754 defines exactly. The order of the operations decides the last
// bit, so no formula may be simplified. A range is tested by a number's high word, as in fdlibm.

/** The sign, the exponent and the first 20 bits of the fraction. */
export function highOf(x: number): number {
  bits.setFloat64(0, x, true);
  return bits.getInt32(4, true);
}

/** {@link highOf} without the sign. */
export function sizeOf(x: number): number {
  return highOf(x) & 0x7fff_ffff;
}

/** The number with another high word. */
export function withHigh(x: number, high: number): number {
  bits.setFloat64(0, x, true);
  bits.setInt32(4, high, true);
  return bits.getFloat64(0, true);
}

/** The number without the last 32 bits of its fraction. A product of two such numbers is exact. */
export function headOf(x: number): number {
  bits.setFloat64(0, x, true);
  bits.setInt32(0, 0, true);
  return bits.getFloat64(0, true);
}

/** The number rounded away from zero to 23 bits. */
export function roundedTo23Bits(x: number): number {
  bits.setFloat64(0, x, true);
  const low = bits.getUint32(0, true) + 0x8000_0000;
  if (low > 0xffff_ffff) bits.setInt32(4, bits.getInt32(4, true) + 1, true);
  bits.setInt32(0, low & 0xc000_0000, true);
  return bits.getFloat64(0, true);
}

const POWERS_OF_TWO = new Float64Array(2_047).map((_, biased) => withHigh(0, biased << 20));

/** 2 to the power of a whole number from -1,022 to 1,023. */
export function twoTo(exponent: number): number {
  return POWERS_OF_TWO[0x3ff + exponent] as number;
}

/** `x * 2 ** exponent` with one rounding, for an `x` near 1. */
export function scaled(x: number, exponent: number): number {
  const half = exponent >> 1;
  return x * twoTo(half) * twoTo(exponent - half);
}

/** The natural logarithm of 2 in two parts. A product of the first with an exponent is exact. */
export const LN2_HIGH = 0.6931471803691238;
/** The rest of {@link LN2_HIGH}. */
export const LN2_LOW = 1.9082149292705877e-10;
