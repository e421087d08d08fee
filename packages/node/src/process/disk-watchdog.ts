// The thread that reports a hanging disk, and ends the process. See `watched-disk.ts`.
// Time is counted in ticks, so that the time for which the process was paused does not count.
// The thread imports only Node's modules, so that it starts quickly and stays small.
import { fstatSync, readFileSync, write, writeSync } from "node:fs";
import { createRequire } from "node:module";
import { workerData } from "node:worker_threads";
import type { DiskWatchdogData } from "./watched-disk.ts";

/** After this wait the disk is reported, and a request to stop no longer waits for the disk. */
const HANGING_SECONDS = 10;
const FAILED_SECONDS = 60;
/** The time for the last line to reach a log file. */
const LAST_LINE_MILLIS = 200;
const STANDARD_ERROR = 2;
/** The bits of SIGTERM and SIGINT in a mask of signals. */
const STOP_SIGNALS_MASK = 0x4002;

interface Addon {
  /** Whether SIGTERM or SIGINT has come since the first call. Node tells only the main thread of signals. */
  hasStopSignal?(): boolean;
  /** Ends the process with status 1, without waiting for any thread. */
  exitFailed?(): void;
}

const { replica, folder, blockingSync, backgroundSeconds, addonFile, logs, parent, tickMillis } =
  workerData as DiskWatchdogData;
const addon: Addon = addonFile === null ? {} : createRequire(import.meta.url)(addonFile);
const logsToFile = fstatSync(STANDARD_ERROR).isFile();
let watchedCall: number | string | null = null;
let blockedSeconds = 0;
let isReported = false;

const timer = setInterval(tick, tickMillis);
tick();

function tick(): void {
  const mustStop = addon.hasStopSignal?.() === true || (parent !== null && process.ppid !== parent);
  const call = Atomics.load(blockingSync, 0) || uninterruptibleCall();
  blockedSeconds = call !== null && call === watchedCall ? blockedSeconds + 1 : 0;
  watchedCall = call;
  const seconds = Math.max(blockedSeconds, Atomics.load(backgroundSeconds, 0));
  const hangs = seconds >= HANGING_SECONDS;
  if (seconds >= FAILED_SECONDS || (hangs && (mustStop || isStopSignalPending()))) end(seconds);
  else if (hangs && !isReported) report("error", seconds, `The replica ends after ${FAILED_SECONDS} s`);
  isReported = hangs;
}

/**
 * On Linux, a thread that waits for a disk in a read, a write or a page fault has the state D. Returns the
 * main thread's page faults and processor time in that state, which stay the same during one wait. Otherwise
 * null.
 */
function uninterruptibleCall(): string | null {
  const stat = readMainThread("stat");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return fields[0] === "D" ? fields.slice(7, 13).join() : null;
}

/** Linux gives a signal to the main thread also in the state D, and runs no handler until that state ends. */
function isStopSignalPending(): boolean {
  const mask = /^ShdPnd:.*(\w{4})$/m.exec(readMainThread("status"))?.[1] ?? "0";
  return (Number.parseInt(mask, 16) & STOP_SIGNALS_MASK) !== 0;
}

/** What Linux says of the main thread; empty on other systems. */
function readMainThread(file: string): string {
  try {
    return readFileSync(`/proc/self/task/${process.pid}/${file}`, "utf8");
  } catch {
    return "";
  }
}

function end(seconds: number): void {
  clearInterval(timer);
  report("fatal", seconds, "The replica ends. Check or replace the disk, then start the replica again");
  setTimeout(() => {
    addon.exitFailed?.();
    process.kill(process.pid, "SIGKILL");
  }, LAST_LINE_MILLIS);
}

function report(level: "error" | "fatal", seconds: number, consequence: string): void {
  if (!logs) return;
  const msg = `the disk has not answered for ${seconds} s. ${consequence}`;
  const time = new Date().toISOString();
  const line = `${JSON.stringify({ level, time, replica, part: "host", folder, seconds, msg })}\n`;
  try {
    // A log file may be on the hanging disk, and this thread must not wait for it.
    if (logsToFile) write(STANDARD_ERROR, line, () => undefined);
    else writeSync(STANDARD_ERROR, line);
  } catch {
    // The log is full or closed.
  }
}
