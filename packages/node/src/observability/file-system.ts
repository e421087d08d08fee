import { statfs } from "node:fs/promises";
import type { HostLog } from "@destiny/system/host-log";

/** The network file systems among the types that Linux's `statfs` gives. */
const REMOTE_TYPES: Readonly<Record<number, string>> = {
  [0x6969]: "NFS",
  [0xff53_4d42]: "SMB",
  [0xfe53_4d42]: "SMB",
  [0x00c3_6400]: "CephFS",
  [0x0102_1997]: "9P",
};

/** The size and the free part of a file system. One that makes inodes as it needs them may count none. */
export interface FileSystemSize {
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly inodes?: { readonly total: number; readonly free: number } | undefined;
}

/**
 * The size and the free space of a folder's file system. Linux counts both in units of `frsize`. `bsize` is the
 * preferred size of a transfer, and can be hundreds of times larger on FUSE and virtiofs.
 */
export async function measureFileSystem(folder: string): Promise<FileSystemSize> {
  const found = await statfs(folder);
  const unit = found.frsize || found.bsize;
  const inodes = found.files > 0 ? { total: found.files, free: found.ffree } : undefined;
  return { totalBytes: found.blocks * unit, freeBytes: found.bavail * unit, inodes };
}

/** Warns if the folder is on a network file system, where LMDB's locks and memory map are not reliable. */
export async function warnOfRemoteFileSystem(folder: string, log: HostLog): Promise<void> {
  const fileSystem = REMOTE_TYPES[(await statfs(folder).catch(() => undefined))?.type ?? 0];
  if (fileSystem === undefined) return;
  const advice = "move the replica's folder to a local disk or a block device";
  log("warn", `the data is on a network file system, which can damage it: ${advice}`, { folder, fileSystem });
}
