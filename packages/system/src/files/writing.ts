import {
  closeSync,
  fdatasync,
  fdatasyncSync,
  fsyncSync,
  openSync,
  readSync,
  write,
  writeSync,
} from "node:fs";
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

/** The cells of {@link diskWaits}. */
export const DiskWait = {
  /** The number of the sync that blocks this thread; 0 between syncs. */
  BlockingSync: 0,
  /** The seconds for which the oldest write on another thread has been under way. */
  BackgroundSeconds: 1,
} as const;

/** Shows a watchdog's thread how this thread waits for the disk. */
export const diskWaits: Int32Array = new Int32Array(new SharedArrayBuffer(8));
let syncCount = 0;

/**
 * Makes the data of an open file durable, on this thread. With `fsyncSync` as `sync`, all its metadata too.
 */
export function syncNow(fd: number, sync: (fd: number) => void = fdatasyncSync): void {
  blockOnDisk(sync, fd);
}

/** Makes a call that syncs on this thread, so that the watchdog sees the call. */
export function blockOnDisk<Argument, Result>(
  call: (argument: Argument) => Result,
  argument: Argument,
): Result {
  syncCount = (syncCount % 0x3fff_ffff) + 1;
  diskWaits[DiskWait.BlockingSync] = syncCount;
  try {
    return call(argument);
  } finally {
    diskWaits[DiskWait.BlockingSync] = 0;
  }
}

/**
 * Writes a range of an open file over itself, and syncs the file. After a failed sync, Linux keeps the
 * unwritten pages in its cache as clean: they can be read, and only a new write brings them to the disk.
 */
export function rewriteDurably(fd: number, start: number, end: number): void {
  const bytes = new Uint8Array(end - start);
  writeAll(fd, bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, start)), start);
  syncNow(fd);
}

/** Writes all bytes at a position of an open file: one call may write fewer. */
export function writeAll(file: number, bytes: Uint8Array, position: number): void {
  let at = 0;
  while (at < bytes.length) at += writeSync(file, bytes, at, bytes.length - at, position + at);
}

/**
 * Writes zeroes from `start` to before `end` and syncs them, on other threads. Ends early once `isWanted`
 * says no.
 */
export async function writeZeroes(
  fd: number,
  { start, end }: { readonly start: number; readonly end: number },
  isWanted: () => boolean = () => true,
): Promise<void> {
  for (let at = start; at < end && isWanted();) {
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
    syncNow(fd, fsyncSync);
  } finally {
    closeSync(fd);
  }
}
