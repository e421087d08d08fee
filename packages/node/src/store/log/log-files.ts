import {
  closeSync,
  existsSync,
  fdatasyncSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  writevSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { performance } from "node:perf_hooks";
import { crc32 } from "node:zlib";
import type { LogDevice } from "@destiny/core/log/log-device";
import { syncPath } from "@destiny/system/files/background-writing";
import {
  blockOnDisk,
  rewriteDurably,
  syncData,
  syncDirectory,
  writeAll,
} from "@destiny/system/files/writing";
import type { DiskHealth } from "../file/disk-health.ts";
import { DiskSpeed } from "./disk-speed.ts";

const SEGMENT_NAME = /^(\d{15})\.log$/;
/** A group of this size is always synced on another thread. */
const LARGE_GROUP_BYTES = 262_144;

export interface LogFilesOptions {
  readonly folder: string;
  readonly segmentBytes: number;
  readonly health: DiskHealth;
}

/** A log's segments as files in one folder. Errors of writes go to `health`, and other errors are thrown. */
export class LogFiles implements LogDevice {
  /** The duration of the last write with its sync, in milliseconds. */
  lastWriteMillis = 0;
  readonly #options: LogFilesOptions;
  #written: { readonly segment: number; readonly fd: number } | null = null;
  readonly #speed = new DiskSpeed();

  constructor(options: LogFilesOptions) {
    this.#options = options;
  }

  segments(): number[] {
    const { folder } = this.#options;
    const names = existsSync(folder) ? readdirSync(folder) : [];
    return names
      .filter((name) => SEGMENT_NAME.test(name))
      .map((name) => Number.parseInt(name, 10))
      .sort((a, b) => a - b);
  }

  read(segment: number, offset: number, length: number): Uint8Array {
    const fd = openSync(this.pathOf(segment), "r");
    try {
      const bytes = new Uint8Array(Math.max(0, Math.min(length, fstatSync(fd).size - offset)));
      return bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, offset));
    } finally {
      closeSync(fd);
    }
  }

  write(segment: number, offset: number, parts: readonly Uint8Array[], durable: () => void): void {
    const { health, folder } = this.#options;
    const start = performance.now();
    let bytes = 0;
    for (const part of parts) bytes += part.length;
    const synced = (): void => {
      this.lastWriteMillis = performance.now() - start;
      if (bytes < LARGE_GROUP_BYTES) this.#speed.add(this.lastWriteMillis);
      durable();
    };
    try {
      const fd =
        this.#written?.segment === segment ? this.#written.fd : this.#openForWriting(segment, offset);
      // A full disk shortens a write without an error. Writing again throws the error.
      if (writevSync(fd, parts, offset) < bytes) writeAll(fd, Buffer.concat(parts), offset);
      if (offset === 0) return health.watch(Promise.all([syncData(fd), syncPath(folder)]), synced);
      if (bytes >= LARGE_GROUP_BYTES || this.#speed.isSlow) return health.watch(syncData(fd), synced);
      blockOnDisk(fdatasyncSync, fd);
    } catch (error) {
      return health.fail(error);
    }
    synced();
  }

  cut(segment: number, length: number, unsyncedFrom: number): void {
    const fd = openSync(this.pathOf(segment), "r+");
    try {
      ftruncateSync(fd, length);
      rewriteDurably(fd, unsyncedFrom, length);
    } finally {
      closeSync(fd);
    }
    syncDirectory(this.#options.folder);
  }

  remove(segment: number): void {
    rmSync(this.pathOf(segment), { force: true });
  }

  checksum(bytes: Uint8Array): number {
    return bytes.length === 0 ? 0 : crc32(bytes);
  }

  close(): void {
    if (this.#written !== null) closeSync(this.#written.fd);
    this.#written = null;
  }

  #openForWriting(segment: number, offset: number): number {
    const { folder, segmentBytes } = this.#options;
    this.close();
    if (mkdirSync(folder, { recursive: true, mode: 0o700 }) !== undefined) syncDirectory(dirname(folder));
    const fd = openSync(this.pathOf(segment), offset === 0 ? "wx" : "r+", 0o600);
    this.#written = { segment, fd };
    // A sync is cheaper if the file's size does not change. The file stays sparse, so no byte is written twice.
    if (offset < segmentBytes) ftruncateSync(fd, segmentBytes);
    return fd;
  }

  pathOf(segment: number): string {
    return join(this.#options.folder, `${String(segment).padStart(15, "0")}.log`);
  }
}
