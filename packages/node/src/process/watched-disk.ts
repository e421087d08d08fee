import type { Worker } from "node:worker_threads";
import { addonPath, hasAddon } from "@destiny/crypto/native-addon";
import { DiskWait, diskWaits } from "@destiny/system/files/writing";
import { startThread } from "@destiny/system/threads/start-thread";
import type { Logger } from "pino";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";

/** The data that the disk's watchdog is started with. */
export interface DiskWatchdogData {
  readonly replica: number;
  readonly folder: string;
  /** The two cells of the main thread's `diskWaits`. */
  readonly blockingSync: Int32Array;
  readonly backgroundSeconds: Int32Array;
  readonly addonFile: string | null;
  /** Whether errors are logged. */
  readonly logs: boolean;
  /** The process whose end is a request to stop; null if there is none. */
  readonly parent: number | null;
  /** The length of a second. Tests shorten it. */
  readonly tickMillis: number;
}

let watchdog: Worker | undefined;

/**
 * Starts the thread that reports a hanging disk and then ends the process, unless it runs already. A hanging
 * call can block the event loop, and with it the log, all timers and all signal handlers.
 */
export function watchDisk(
  { member, dataDirectory }: Pick<ReplicaConfiguration, "member" | "dataDirectory">,
  logger: Logger,
  parent: number | null,
  tickMillis = 1_000,
): void {
  if (watchdog !== undefined) return;
  const logs = logger.isLevelEnabled("error");
  const workerData: DiskWatchdogData = {
    replica: member,
    folder: dataDirectory,
    blockingSync: diskWaits.subarray(DiskWait.BlockingSync),
    backgroundSeconds: diskWaits.subarray(DiskWait.BackgroundSeconds),
    addonFile: hasAddon() ? addonPath() : null,
    logs,
    parent,
    tickMillis,
  };
  const resourceLimits = { codeRangeSizeMb: 16 };
  watchdog = startThread(new URL("../../dist/process/disk-watchdog.js", import.meta.url), {
    workerData,
    resourceLimits,
  });
  watchdog.on("error", (err) => logger.warn({ err }, "the disk is no longer watched")).unref();
}
