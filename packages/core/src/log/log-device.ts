/**
 * The disk under a log. The log is a row of segments, and each segment is named by the offset of its first
 * byte in the whole log. The node keeps segments in files, and the simulator in memory.
 */
export interface LogDevice {
  /** The names of all segments, ascending. */
  segments(): number[];
  /** Reads from a segment. Returns fewer bytes if the segment ends earlier. A segment may end in zeroes. */
  read(segment: number, offset: number, length: number): Uint8Array;
  /**
   * Writes the parts one after the other, creating the segment if necessary, and calls `durable` once they
   * are synced. That call may come before `write` returns. A crash before it may leave any subset of the
   * sectors.
   */
  write(segment: number, offset: number, parts: readonly Uint8Array[], durable: () => void): void;
  /**
   * Drops what follows the first `length` bytes of a segment, and makes these bytes durable. The bytes from
   * `unsyncedFrom` on are written again: after a failed sync, Linux keeps them readable in its cache, and no
   * later sync writes them.
   */
  cut(segment: number, length: number, unsyncedFrom: number): void;
  remove(segment: number): void;
  /** A 32-bit checksum, such as CRC-32. */
  checksum(bytes: Uint8Array): number;
}
