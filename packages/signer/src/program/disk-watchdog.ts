import type { write as writeToFile } from "node:fs";
import { DiskWait, diskWaits } from "@destiny/system/files/writing";
import { startThread } from "@destiny/system/threads/start-thread";
import { log } from "./serve.ts";

/** Longer than a host waits for an answer, and shorter than a service manager waits after SIGTERM. */
const HANGING_MILLIS = 15_000;
const TICKS = 15;

interface WatchdogData {
  /** The first cell of one of these arrays changes whenever the main thread makes progress. */
  readonly progress: readonly Int32Array[];
  readonly ticks: number;
  readonly tickMillis: number;
  readonly line: string;
}

/**
 * Starts a thread that names a hanging disk and ends the process. The signer writes on its main thread, and
 * waits there for nothing else. While a write hangs, that thread can neither log nor handle SIGTERM.
 */
export function watchDisk(directory: string, hangingMillis: number = HANGING_MILLIS): void {
  const tickMillis = hangingMillis / TICKS;
  const heartbeats = new Int32Array(new SharedArrayBuffer(4));
  setInterval(() => Atomics.add(heartbeats, 0, 1), tickMillis).unref();
  const workerData: WatchdogData = {
    progress: [heartbeats, diskWaits.subarray(DiskWait.BlockingSync)],
    ticks: TICKS,
    tickMillis,
    line: `signer: the disk of ${directory} has not answered for ${hangingMillis / 1_000} s. The signer ends. Check the disk, then start the signer again\n`,
  };
  // The thread's code is part of the signer's one file.
  const code = `import { write } from "node:fs"; import { workerData } from "node:worker_threads"; (${watch})(workerData, write);`;
  startThread(new URL(`data:text/javascript,${encodeURIComponent(code)}`), {
    workerData,
    resourceLimits: { codeRangeSizeMb: 16 },
  })
    .on("error", (error) => log(`the disk is no longer watched: ${error}`))
    .unref();
}

/**
 * Runs on the watchdog's thread, so it can use no name of this module. It counts ticks, so that a pause of
 * the process does not count.
 */
function watch({ progress, ticks, tickMillis, line }: WatchdogData, write: typeof writeToFile): void {
  let before = "";
  let blockedTicks = 0;
  setInterval(() => {
    const now = progress.map((cells) => Atomics.load(cells, 0)).join();
    blockedTicks = now === before ? blockedTicks + 1 : 0;
    before = now;
    if (blockedTicks !== ticks) return;
    const end = (): void => void process.kill(process.pid, "SIGKILL");
    write(2, line, end);
    // The log may be on the hanging disk.
    setTimeout(end, 1_000);
  }, tickMillis);
}
