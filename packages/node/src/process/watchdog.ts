// The thread that reports a function of the service that does not return. See `watched-service.ts`.
import { writeSync } from "node:fs";
import { workerData } from "node:worker_threads";
import type { StuckCall, WatchdogData } from "./watched-service.ts";

/** Time is counted in ticks, so that a process that was paused during a call is not reported. */
const TICKS_PER_SECOND = 2;
const STUCK_SECONDS = 3;
const REPEAT_SECONDS = 60;
/** The main thread answers at once, unless it is blocked in a system call. */
const ANSWER_MILLIS = 1_000;
const STANDARD_ERROR = 2;

const { replica, call, slot, hook, logs, parent } = workerData as WatchdogData;
let watchedCall = 0;
let ticksInCall = 0;

setInterval(tick, 1_000 / TICKS_PER_SECOND);

function tick(): void {
  const running = Atomics.load(call, 0);
  ticksInCall = running !== 0 && running === watchedCall ? ticksInCall + 1 : 0;
  watchedCall = running;
  const seconds = ticksInCall / TICKS_PER_SECOND;
  if (seconds < STUCK_SECONDS) return;
  // End with the parent. The main thread is blocked, so it cannot notice that its standard input has ended.
  if (parent !== null && process.ppid !== parent) process.kill(process.pid, "SIGKILL");
  if ((seconds - STUCK_SECONDS) % REPEAT_SECONDS === 0) void reportStuckCall(seconds);
}

async function reportStuckCall(seconds: number): Promise<void> {
  const stuck = await askMainThread().catch(() => undefined);
  if (stuck === null || !logs) return;
  const stop = stuck === undefined ? "SIGKILL" : "SIGTERM";
  const msg =
    `a function of the service has not returned after ${seconds} s, and the replica does nothing else meanwhile. If the function ` +
    `never returns, stop the replicas with ${stop}, make the function return or throw for this command, and start the replicas again`;
  const time = new Date().toISOString();
  const line = { level: "error", time, replica, part: "service", ...stuck, slot: slot[0], seconds, msg };
  try {
    writeSync(STANDARD_ERROR, `${JSON.stringify(line)}\n`);
  } catch {
    // The log is full or closed. The report is repeated later.
  }
}

/**
 * Asks the main thread which call is stuck. The inspector can interrupt running JavaScript, and a session
 * within the process opens no port. Returns null if the call has returned, and undefined if the main thread
 * does not answer.
 */
async function askMainThread(): Promise<StuckCall | null | undefined> {
  const { Session } = await import("node:inspector");
  const session = new Session();
  session.connectToMainThread();
  const expression = `globalThis[Symbol.for(${JSON.stringify(hook)})]()`;
  return new Promise<StuckCall | null | undefined>((resolve) => {
    setTimeout(resolve, ANSWER_MILLIS, undefined);
    session.post("Runtime.evaluate", { expression, returnByValue: true }, (error, answer) => {
      const failed = error !== null || answer.exceptionDetails !== undefined;
      resolve(failed ? undefined : (answer.result.value as StuckCall | null));
    });
  }).finally(() => session.disconnect());
}
