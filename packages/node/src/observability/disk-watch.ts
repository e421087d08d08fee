import type { HostLog } from "@destiny/system/host-log";
import { keepSpareFiles } from "../store/file/spare-files.ts";
import type { Store } from "../store/store.ts";
import {
  attachmentRoomOf,
  configuredLogLimits,
  type DiskSpace,
  fittedLogLimits,
  isLow,
  type LogSettings,
  leastRoomOf,
  reserveOf,
} from "./disk-space.ts";
import { type FileSystemSize, measureFileSystem } from "./file-system.ts";

const MEASURE_MILLIS = 250;
/** The log grows while a checkpoint is unwritten, so the unwritten state may be only this fraction of a disk. */
const DISK_PER_BACKLOG = 16;

/** A disk with less room than this, 4 GiB, gets spare files. */
const SPARE_BELOW_BYTES = 4_294_967_296;

interface DiskWatchOptions extends LogSettings {
  readonly dataDirectory: string;
  readonly store: Pick<Store, "statistics" | "auditLog" | "limit">;
  readonly log: HostLog;
}

/**
 * Measures a replica's disk, and fits the logs to it. This runs in the background, so that a disk that hangs
 * does not block the event loop.
 */
export class DiskWatch {
  /** What the disk may take of attachments; undefined while {@link space} is null. */
  attachmentRoom: number | undefined;
  readonly #options: DiskWatchOptions;
  #space: DiskSpace | null = null;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #hasWarnedOfLogs = false;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
    options.store.limit(configuredLogLimits(options));
    void this.#measure();
  }

  /** Null before the first measurement, and on a file system that tells no size. */
  get space(): DiskSpace | null {
    return this.#space;
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #measure(): Promise<void> {
    // The store reports the failures of its disk.
    const found = await measureFileSystem(this.#options.dataDirectory).catch(() => null);
    if (this.#isStopped) return;
    if (found !== null && found.totalBytes > 0) {
      this.#update(found);
      this.#keepSpareFiles(found);
    }
    this.#timer = setTimeout(() => void this.#measure(), MEASURE_MILLIS).unref();
  }

  /** A replica that has started on a full disk must not take the released space again. */
  #keepSpareFiles({ totalBytes }: FileSystemSize): void {
    const { roomBytes = 0 } = this.#space ?? {};
    if (roomBytes >= SPARE_BELOW_BYTES || (this.attachmentRoom ?? 0) <= 0) return;
    void keepSpareFiles(this.#options.dataDirectory, totalBytes);
  }

  #update(disk: FileSystemSize): void {
    const { store, log } = this.#options;
    const statistics = store.statistics();
    const logs = { log: statistics.historyBytes, audit: store.auditLog?.bytes ?? 0 };
    const demand = { ...statistics, logs, liveBytes: statistics.logBytes - logs.log };
    const configured = configuredLogLimits(this.#options);
    const limits = fittedLogLimits(configured, disk, demand);
    const isShort = limits.log + limits.audit < configured.log + configured.audit;
    const backlog = disk.totalBytes / DISK_PER_BACKLOG;
    store.limit({ ...limits, backlog, shrinks: disk.freeBytes < reserveOf(disk) });
    const files = {
      state: { bytes: statistics.fileBytes - statistics.logBytes, limitBytes: null },
      live: { bytes: demand.liveBytes, limitBytes: null },
      log: { bytes: logs.log, limitBytes: limits.log },
      audit: { bytes: logs.audit, limitBytes: limits.audit },
    };
    const before = this.#space;
    const space = { totalBytes: disk.totalBytes, freeBytes: disk.freeBytes, ...leastRoomOf(disk, demand) };
    this.attachmentRoom = attachmentRoomOf(disk, demand);
    this.#space = { ...space, files, history: store.auditLog?.reach };
    if (!this.#hasWarnedOfLogs && isShort) {
      this.#hasWarnedOfLogs = true;
      const advice = "enlarge the disk if followers or absent replicas need longer logs";
      log("warn", "the logs are limited by the disk", {
        logBytes: limits.log,
        auditBytes: limits.audit,
        advice,
      });
    }
    if (isLow(space) && !(before !== null && isLow(before)))
      log("warn", "the disk is nearly full", { ...space, advice: "delete data, or enlarge the disk" });
  }
}
