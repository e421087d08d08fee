import {
  closeSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
} from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import type { Group, LogDevice, NewGroup } from "@destiny/core/log/log-format";
import { syncPath } from "@destiny/system/files/background-writing";
import { makeFolder, rewriteDurably, syncData, syncDirectory, syncNow } from "@destiny/system/files/writing";
import type { JobThreads } from "@destiny/system/threads/job-threads";
import { copyToShared } from "@destiny/system/threads/shared-memory";
import type { DiskHealth } from "../file/disk-health.ts";
import { DiskSpeed } from "./disk-speed.ts";
import { logChecksum, WRITE_GROUP_JOB } from "./write-job.ts";

const SEGMENT_NAME = /^(\d{15})\.log$/;
/** A group of this size is always synced on another thread. */
const LARGE_GROUP_BYTES = 262_144;
/** A group of this size is written by a job, if there are threads. A smaller one costs less than the detour. */
const JOB_BYTES_MIN = 65_536;

export interface LogFilesOptions {
  readonly folder: string;
  readonly segmentBytes: number;
  readonly health: DiskHealth;
  readonly threads: JobThreads;
}

/** A log's segments as files in one folder. Errors of writes go to `health`, and other errors are thrown. */
export class LogFiles implements LogDevice {
  /** The duration of the last write with its sync, in milliseconds. */
  lastWriteMillis = 0;
  readonly checksum: LogDevice["checksum"] = logChecksum;
  readonly #options: LogFilesOptions;
  #written: { readonly segment: number; readonly fd: number } | null = null;
  /** Holds the values of the group that a job writes. */
  #shared = Buffer.from(new SharedArrayBuffer(0));
  /** Whether a job has the open file. Closed too early, its descriptor could come to name another file. */
  #isLent = false;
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

  write(group: NewGroup, durable: (written: Group) => void): void {
    const { health, threads } = this.#options;
    const { segment, offset, records } = group;
    const start = performance.now();
    let bytes = 0;
    for (const { value } of records) bytes += value.length;
    const isLarge = bytes >= (threads.count > 0 ? JOB_BYTES_MIN : LARGE_GROUP_BYTES);
    const synced = (written: Group): void => {
      this.lastWriteMillis = performance.now() - start;
      if (!isLarge) this.#speed.add(this.lastWriteMillis);
      durable(written);
    };
    let written: Group;
    try {
      const fd =
        this.#written?.segment === segment ? this.#written.fd : this.#openForWriting(segment, offset);
      if (isLarge && threads.count > 0) return health.watch(this.#writeByJob(fd, group, bytes), synced);
      written = WRITE_GROUP_JOB.run({ fd, group });
      if (isLarge || offset === 0 || this.#speed.isSlow)
        return health.watch(this.#syncInBackground(fd, group), () => synced(written));
      syncNow(fd);
    } catch (error) {
      return health.fail(error);
    }
    synced(written);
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

  close(): void {
    if (this.#written !== null && !this.#isLent) closeSync(this.#written.fd);
    this.#written = null;
  }

  async #writeByJob(fd: number, group: NewGroup, bytes: number): Promise<Group> {
    this.#isLent = true;
    try {
      const written = await this.#options.threads.run(WRITE_GROUP_JOB, {
        fd,
        group: this.#share(group, bytes),
      });
      await this.#syncInBackground(fd, group);
      return written;
    } finally {
      this.#isLent = false;
      if (this.#written === null) closeSync(fd);
    }
  }

  /** Copies a group's values into shared memory, which the next group overwrites. */
  #share(group: NewGroup, bytes: number): NewGroup {
    if (this.#shared.length < bytes) this.#shared = Buffer.from(new SharedArrayBuffer(2 * bytes));
    let end = 0;
    const records = group.records.map(({ key, value }) => {
      copyToShared(this.#shared, end, value);
      end += value.length;
      return { key, value: this.#shared.subarray(end - value.length, end) };
    });
    return { ...group, records };
  }

  #syncInBackground(fd: number, { offset }: NewGroup): Promise<unknown> {
    return offset === 0 ? Promise.all([syncData(fd), syncPath(this.#options.folder)]) : syncData(fd);
  }

  #openForWriting(segment: number, offset: number): number {
    const { folder, segmentBytes } = this.#options;
    this.close();
    makeFolder(folder);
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
