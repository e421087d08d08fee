// What needs a view of a range of an array. A realm shares this module, because it would make views of the process's
// arrays slowly.
import { decodeUtf8, writeUtf8 } from "./utf8.ts";

export function viewOfRange(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return bytes.subarray(start, end);
}

/** As {@link decodeUtf8}. */
export function decodeRange(bytes: Uint8Array, start: number, end: number): string {
  return start === end ? "" : decodeUtf8(bytes.subarray(start, end));
}

/** Writes a well-formed text at an offset that has room for it, and returns the offset after the text. */
export function writeText(text: string, target: Uint8Array, at: number): number {
  return at + writeUtf8(text, target.subarray(at));
}
