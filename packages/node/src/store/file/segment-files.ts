import { readFileSync } from "node:fs";

/** The bytes of a segment. A file with a sector that the disk cannot read gives one zero, which is an incomplete record. */
export function readSegment(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EIO") return Buffer.alloc(1);
    throw error;
  }
}
