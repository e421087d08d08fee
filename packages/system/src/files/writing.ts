import { closeSync, fdatasync, fsyncSync, openSync, write, writeSync } from "node:fs";
import { promisify } from "node:util";

/**
 * Size of the writes that preallocate space for small records. Linux keeps each write as one unit of the page
 * cache, and scans every block of that unit whenever one block is written or synced.
 */
export const FILL_BYTES = 65_536;
/** Bytes of zeroes written between two syncs. Bounds the delay for other syncs on the same disk. */
const SYNC_BYTES = 1_048_576;
const ZEROES: Uint8Array = new Uint8Array(FILL_BYTES);
const writeTo = promisify(write);

/** Makes the data of an open file durable, on another thread. */
export const syncData: (fd: number) => Promise<void> = promisify(fdatasync);

/** Writes all bytes at a position of an open file: one call may write fewer. */
export function writeAll(file: number, bytes: Uint8Array, position: number): void {
  let at = 0;
  while (at < bytes.length) at += writeSync(file, bytes, at, bytes.length - at, position + at);
}

/** Writes zeroes from `start` to before `end` and syncs them, on other threads. Ends early once `isWanted` says no. */
export async function writeZeroes(
  fd: number,
  { start, end }: { readonly start: number; readonly end: number },
  isWanted: () => boolean = () => true,
): Promise<void> {
  for (let at = start; at < end && isWanted(); ) {
    const synced = Math.min(end, at + SYNC_BYTES);
    while (at < synced)
      at += (await writeTo(fd, ZEROES, 0, Math.min(FILL_BYTES, synced - at), at)).bytesWritten;
    await syncData(fd);
  }
}

/** Makes the names in a directory durable: files that were created, renamed or removed. */
export function syncDirectory(directory: string): void {
  const fd = openSync(directory, "r");
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}
