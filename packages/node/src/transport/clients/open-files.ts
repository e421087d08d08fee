import { readFileSync } from "node:fs";

/** The open-file limit of this process; infinity if it has none, or if the system has no `/proc`. */
export function openFilesMax(): number {
  try {
    const limit = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"));
    return limit === null ? Number.POSITIVE_INFINITY : Number(limit[1]);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/** The number of file descriptors that are reserved for the store, the signer, peers, HTTP and handshakes. */
const RESERVED_FILES = 3_072;

/**
 * Lowers a limit of client connections so that clients cannot take the file descriptors that the replica
 * needs.
 */
export function affordableConnections(wanted: number, filesMax: number): number {
  return Math.min(wanted, Math.max(filesMax - RESERVED_FILES, Math.floor(filesMax / 2)));
}
