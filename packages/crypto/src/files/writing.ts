import { writeSync } from "node:fs";

/** Writes all bytes at a position of an open file: one call may write fewer. */
export function writeAll(file: number, bytes: Uint8Array, position: number): void {
  let at = 0;
  while (at < bytes.length) at += writeSync(file, bytes, at, bytes.length - at, position + at);
}
