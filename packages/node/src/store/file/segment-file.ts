import {
  closeSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  statSync,
  writev,
} from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { rewriteDurably, syncData, syncNow, writeAll } from "@destiny/system/files/writing";

const writeParts = promisify(writev);
const CLOSED = -1;

/** The logs whose segments lie directly in the data folder, as `<log>-<number>.log`. */
type LogName = "audit" | "results";

/**
 * One append-only file of the audit log or the result log. Only the process that has created a segment
 * appends to it. Added bytes wait in memory until they are written. `writeNow` may be called during a
 * `write`: both put the same bytes at the same offsets.
 */
export class SegmentFile {
  /** Orders the segments of a log. */
  readonly number: number;
  readonly path: string;
  /** The size, with the bytes that wait. */
  bytes: number;
  #fd = CLOSED;
  #bufferedParts: Uint8Array[] = [];
  #writtenBytes: number;
  #syncedBytes = 0;
  #isSyncing = false;

  /** Names a segment of a given size, and does not touch the disk. */
  constructor(dir: string, log: LogName, number: number, bytes = 0) {
    this.number = number;
    this.path = join(dir, `${log}-${number}.log`);
    this.bytes = bytes;
    this.#writtenBytes = bytes;
  }

  /** The segments of a log, oldest first. */
  static list(dir: string, log: LogName): SegmentFile[] {
    return readdirSync(dir)
      .flatMap((name) => {
        const [, prefix, number] = /^(\w+)-(0|[1-9]\d*)\.log$/.exec(name) ?? [];
        return prefix === log
          ? [new SegmentFile(dir, log, Number(number), statSync(join(dir, name)).size)]
          : [];
      })
      .sort((a, b) => a.number - b.number);
  }

  /** Creates an empty segment that is open for appending. */
  static create(dir: string, log: LogName, number: number): SegmentFile {
    const segment = new SegmentFile(dir, log, number);
    segment.#fd = openSync(segment.path, "w+", 0o600);
    return segment;
  }

  get waitingBytes(): number {
    return this.bytes - this.#writtenBytes;
  }

  /**
   * The written bytes. A file with a sector that the disk cannot read gives one zero, which is an incomplete
   * record.
   */
  readAll(): Buffer {
    try {
      return readFileSync(this.path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EIO") return Buffer.alloc(1);
      throw error;
    }
  }

  /** A range of the written bytes, with zeroes for what the file lacks. */
  read(start: number, end: number): Buffer {
    const bytes = Buffer.alloc(end - start);
    this.#withFile("r", (fd) => readSync(fd, bytes, 0, bytes.length, start));
    return bytes;
  }

  /** Shortens a closed segment durably. */
  cut(bytes: number): void {
    this.#withFile("r+", (fd) => {
      ftruncateSync(fd, bytes);
      syncNow(fd);
    });
    this.bytes = bytes;
    this.#writtenBytes = bytes;
  }

  /** Appends bytes. The parts are not copied, and must not change. */
  add(parts: readonly Uint8Array[]): void {
    for (const part of parts) {
      this.#bufferedParts.push(part);
      this.bytes += part.length;
    }
  }

  /** Writes the buffered bytes on a thread of Node's pool. Calls must not overlap. */
  async write(): Promise<void> {
    if (this.waitingBytes === 0) return;
    const parts = [...this.#bufferedParts];
    const start = this.#writtenBytes;
    const end = this.bytes;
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
    this.#writtenBytes = this.bytes;
  }

  /** Makes the written bytes durable, on a thread of Node's pool. Calls must not overlap. */
  async syncData(): Promise<void> {
    const bytes = this.#writtenBytes;
    this.#isSyncing = true;
    await syncData(this.#fd);
    this.#isSyncing = false;
    this.#syncedBytes = bytes;
  }

  syncNow(): void {
    this.writeNow();
    // Only one of two syncs learns of a failure, and the other thread may not have told of it yet.
    if (this.#isSyncing) rewriteDurably(this.#fd, this.#syncedBytes, this.bytes);
    else syncNow(this.#fd);
  }

  close(): void {
    closeSync(this.#fd);
    this.#fd = CLOSED;
  }

  #withFile(flags: string, use: (fd: number) => void): void {
    const fd = openSync(this.path, flags);
    try {
      use(fd);
    } finally {
      closeSync(fd);
    }
  }
}
