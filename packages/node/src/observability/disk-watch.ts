import { statfs } from "node:fs/promises";
import type { StoreStatistics } from "../store/store-types.ts";
import { type DiskSpace, isLow, roomOf } from "./disk-space.ts";
import type { HostLog } from "./host-log.ts";

const MEASURE_MILLIS = 250;

interface DiskWatchOptions {
  readonly dataDirectory: string;
  readonly limits: { readonly historyBytesMax: number; readonly auditBytesMax: number };
  readonly store: { statistics(): StoreStatistics; readonly auditLog: { readonly bytes: number } | null };
  readonly log: HostLog;
}

/** Measures a replica's disk in the background, so that a disk that hangs does not block the event loop. */
export class DiskWatch {
  readonly #options: DiskWatchOptions;
  #space: DiskSpace | null = null;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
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
    const found = await statfs(this.#options.dataDirectory).catch(() => null);
    if (this.#isStopped) return;
    if (found !== null && found.blocks > 0)
      this.#update(found.blocks * found.bsize, found.bavail * found.bsize);
    this.#timer = setTimeout(() => void this.#measure(), MEASURE_MILLIS).unref();
  }

  #update(totalBytes: number, freeBytes: number): void {
    const { store, limits, log } = this.#options;
    const statistics = store.statistics();
    const logGrowthBytes =
      Math.max(0, limits.historyBytesMax - statistics.historyBytes) +
      Math.max(0, limits.auditBytesMax - (store.auditLog?.bytes ?? 0));
    const before = this.#space;
    const space = {
      totalBytes,
      freeBytes,
      roomBytes: roomOf({ totalBytes, freeBytes }, { ...statistics, logGrowthBytes }),
    };
    this.#space = space;
    if (before === null && limits.historyBytesMax + limits.auditBytesMax > totalBytes / 2) {
      const advice =
        "lower limits.historyBytesMax and limits.auditBytesMax in replica.json, or use a larger disk";
      log("warn", "the logs can fill the disk", { totalBytes, advice });
    }
    if (isLow(space) && !(before !== null && isLow(before)))
      log("warn", "the disk is nearly full", { ...space, advice: "delete data, or enlarge the disk" });
  }
}
