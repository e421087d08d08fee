// A whole number below 2^28 in up to four bytes: seven bits in each, the lowest first.
import { DecodeError } from "../../../wire/reader.ts";

export const VARINT_BYTES_MAX = 4;

/** Returns the offset after the number. */
export function writeVarint(value: number, bytes: Uint8Array, start: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 0x80; rest >>>= 7) bytes[at++] = 0x80 | (rest & 0x7f);
  bytes[at] = rest;
  return at + 1;
}

/** Throws {@link DecodeError}. The next item begins {@link varintBytes} later. */
export function readVarint(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let at = start, shift = 0; at < end && shift < 7 * VARINT_BYTES_MAX; at += 1, shift += 7) {
    const byte = bytes[at] as number;
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
  throw new DecodeError("a row that ends within a number");
}

export function varintBytes(value: number): number {
  return value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : 4;
}
