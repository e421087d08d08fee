import { survivesHangups } from "@destiny/system/process/hangup";
import { runningMillis } from "@destiny/system/time/running-time";

/**
 * Signals within this time count as one stop request, because a terminal, a service manager and a wrapper may
 * each signal the process.
 */
const SAME_REQUEST_MILLIS = 1_000;

/** The signals that request a graceful shutdown. SIGHUP does not in a process that serves. */
export const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Calls `stop` at the first signal that asks this process to end, and `insist` at any that comes more than a
 * second later.
 */
export function onStopRequest(stop: (signal: string) => void, insist: () => void): void {
  let firstAt: number | undefined;
  const onSignal = (signal: string): void => {
    if (signal === "SIGHUP" && survivesHangups()) return;
    if (firstAt === undefined) {
      firstAt = runningMillis();
      stop(signal);
    } else if (runningMillis() - firstAt > SAME_REQUEST_MILLIS) insist();
  };
  for (const name of STOP_SIGNALS) process.on(name, onSignal);
}

/**
 * Removes the handlers of SIGINT and SIGTERM, so that a signal ends the process while its event loop is
 * blocked. Returns how to undo that.
 */
export function releaseStopSignals(): () => void {
  const names = STOP_SIGNALS.filter((name) => name !== "SIGHUP");
  const handlers = names.map((name) => ({ name, listeners: process.listeners(name) }));
  for (const name of names) process.removeAllListeners(name);
  return () => {
    for (const { name, listeners } of handlers) for (const listener of listeners) process.on(name, listener);
  };
}
