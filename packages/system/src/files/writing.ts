// The only file that syncs. `npm run rules` checks that.
//
// After a failed sync, Linux keeps the unwritten pages in its cache as clean. They can be read, also by a later
// process, and a later sync succeeds without writing them. So a sync vouches only for bytes that this process has
// written since the file's last failed sync:
//
// * After a failure, every sync of that file or folder fails here, until its bytes are written again.
// * A new file or folder, or an addition to a file, is taken back if its sync fails.
// * A process that continues any other file of an earlier process first writes the bytes in doubt again.
import {
  appendFileSync,
  closeSync,
  existsSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readSync,
  rmdirSync,
  rmSync,
  write,
  writeFileSync,
  writeSync,
} from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { dirname, resolve } from "node:path";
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

/** A failing disk can leave ever more deleted temporary files in {@link failures}. */
const FAILURES_MAX = 4_096;
/** The error of each file whose sync has failed, by {@link identityOf}, the oldest first. */
const failures = new Map<string, unknown>();

/** What a sync covers: a file's bytes and length, or also its other metadata. */
type Extent = "data" | "all";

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

/** Makes an open file durable, on this thread. */
export function syncNow(fd: number, extent: Extent = "data"): void {
  throwEarlierFailure(fd);
  try {
    blockOnDisk(extent === "data" ? fdatasyncSync : fsyncSync, fd);
  } catch (error) {
    throw noteFailure(fd, error);
  }
}

/** Makes the data of an open file durable, on another thread. */
export function syncData(fd: number): Promise<void> {
  return syncInBackground(fd, () => promisify(fdatasync)(fd));
}

/** Makes an open file durable, on another thread. */
export function syncFile(file: FileHandle, extent: Extent = "data"): Promise<void> {
  return syncInBackground(file.fd, () => (extent === "data" ? file.datasync() : file.sync()));
}

async function syncInBackground(fd: number, sync: () => Promise<void>): Promise<void> {
  throwEarlierFailure(fd);
  try {
    await sync();
  } catch (error) {
    throw noteFailure(fd, error);
  }
}

function throwEarlierFailure(fd: number): void {
  const failure = failures.size === 0 ? undefined : failures.get(identityOf(fd) ?? "");
  if (failure !== undefined) throw failure;
}

function noteFailure(fd: number, error: unknown): unknown {
  const identity = identityOf(fd);
  if (identity !== undefined) failures.set(identity, error);
  if (failures.size > FAILURES_MAX) failures.delete(failures.keys().next().value as string);
  return error;
}

/** Undefined if the file cannot be told from a later one with the same inode, for lack of a time of birth. */
function identityOf(fd: number): string | undefined {
  try {
    const { dev, ino, birthtimeNs } = fstatSync(fd, { bigint: true });
    return birthtimeNs === 0n ? undefined : `${dev}:${ino}:${birthtimeNs}`;
  } catch {
    return undefined; // A file system that has shut down fails every sync by itself.
  }
}

/** Allows syncs of a file again. The caller has just written all bytes that a failed sync may have left. */
export function noteRewritten(fd: number): void {
  if (failures.size > 0) failures.delete(identityOf(fd) ?? "");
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

/** Writes the range of an open file that a failed sync may have left over itself, and syncs the file. */
export function rewriteDurably(fd: number, start: number, end: number): void {
  const bytes = new Uint8Array(end - start);
  writeAll(fd, bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, start)), start);
  noteRewritten(fd);
  syncNow(fd);
}

/** Creates a durable file, or none. Throws if the name is taken. The caller makes the name durable. */
export function createDurably(path: string, content: string | Uint8Array, mode = 0o666): void {
  const fd = openSync(path, "wx", mode);
  try {
    writeFileSync(fd, content);
    syncNow(fd, "all");
  } catch (error) {
    rmSync(path, { force: true });
    throw error;
  } finally {
    closeSync(fd);
  }
}

/** Adds durable bytes, or none, to a file that is open for appending. */
export function appendDurably(fd: number, content: string | Uint8Array): void {
  const { size } = fstatSync(fd);
  try {
    appendFileSync(fd, content);
    syncNow(fd);
  } catch (error) {
    ftruncateSync(fd, size);
    throw error;
  }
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
    syncNow(fd, "all");
  } finally {
    closeSync(fd);
  }
}

/** Durably makes a folder and its parents, as far as they are missing. */
export function makeFolder(folder: string, mode = 0o700): void {
  if (existsSync(folder)) return;
  const parent = dirname(resolve(folder));
  makeFolder(parent, mode);
  // Another process may have made it meanwhile.
  const isNew = mkdirSync(folder, { mode, recursive: true }) !== undefined;
  try {
    syncDirectory(parent);
  } catch (error) {
    if (isNew) rmdirSync(folder);
    throw error;
  }
}
