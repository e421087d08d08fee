import { closeSync, fdatasync, openSync, writev } from "node:fs";
import { promisify } from "node:util";
import { syncNow, writeAll } from "@destiny/system/files/writing";
import { lengthOf } from "./frame.ts";
import type { Segment, SegmentIndex } from "./segments.ts";

const writeParts = promisify(writev);
const syncData = promisify(fdatasync);

/**
 * Appends to one segment. Bytes wait in memory until `write` hands them to another thread. `writeNow` may be
 * called during such a write: both put the same bytes at the same offsets.
 */
export class SegmentWriter {
  readonly segment: Segment;
  readonly index: SegmentIndex = { slots: [], ends: [] };
  readonly #fd: number;
  #bufferedParts: Uint8Array[] = [];
  #writtenBytes = 0;

  /** Creates the segment's file. */
  constructor(segment: Segment) {
    this.segment = segment;
    this.#fd = openSync(segment.path, "w", 0o600);
  }

  get waitingBytes(): number {
    return this.segment.bytes - this.#writtenBytes;
  }

  /** Adds all records of a slot. The parts are not copied, and must not change. */
  add(slot: number, parts: readonly Uint8Array[]): void {
    for (const part of parts) this.#bufferedParts.push(part);
    this.segment.bytes += lengthOf(parts);
    this.index.slots.push(slot);
    this.index.ends.push(this.segment.bytes);
  }

  /** Writes the buffered bytes on a thread of Node's pool. Calls must not overlap. */
  async write(): Promise<void> {
    if (this.waitingBytes === 0) return;
    const [parts, start, end] = [[...this.#bufferedParts], this.#writtenBytes, this.segment.bytes];
    const { bytesWritten } = await writeParts(this.#fd, parts, start);
    if (this.#writtenBytes !== start) return;
    // A full disk shortens a write without an error. Writing again, synchronously, throws the error.
    if (start + bytesWritten < end) return this.writeNow();
    this.#bufferedParts.splice(0, parts.length);
    this.#writtenBytes = end;
  }

  writeNow(): void {
    if (this.waitingBytes === 0) return;
    writeAll(this.#fd, Buffer.concat(this.#bufferedParts), this.#writtenBytes);
    this.#bufferedParts = [];
    this.#writtenBytes = this.segment.bytes;
  }

  sync(): Promise<void> {
    return syncData(this.#fd);
  }

  syncNow(): void {
    this.writeNow();
    syncNow(this.#fd);
  }

  close(): void {
    closeSync(this.#fd);
  }
}
