import { statfsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { formatBytes } from "@destiny/system/files/format-bytes";
import type { PageFetcher } from "./page-fetcher.ts";

type Fetcher = Pick<PageFetcher, "end" | "page" | "obstacle">;

const MEASURE_MILLIS = 5_000;
/** A follower leaves at most the disk's size divided by this number, so that it also runs on a small disk. */
const DISK_PER_RESERVE = 4;

/** Wraps a page fetcher so that it waits while the disk of `dir` has less than `bytes` free. */
export function keepingFree(
  fetcher: Fetcher,
  dir: string,
  bytes: number,
  statfs: (dir: string) => Record<"bavail" | "bsize" | "blocks", number> = statfsSync,
): Fetcher {
  let lack: string | null = null;
  const measure = (): string | null => {
    const { bavail, bsize, blocks } = statfs(dir);
    const reserve = Math.min(bytes, (blocks * bsize) / DISK_PER_RESERVE);
    if (bavail * bsize >= reserve) return null;
    return `less than ${formatBytes(reserve)} of the disk of ${dir} is free: make room before the replicas drop the missing slots`;
  };
  return {
    get obstacle() {
      return lack ?? fetcher.obstacle;
    },
    end: (signal) => fetcher.end(signal),
    async page(from, signal) {
      for (lack = measure(); lack !== null; lack = measure())
        await sleep(MEASURE_MILLIS, undefined, { signal });
      return fetcher.page(from, signal);
    },
  };
}
