import { closeSync } from "node:fs";
import { isatty } from "node:tty";

/**
 * A shell may pass SIGHUP on before its terminal has closed, so the terminal is examined again after this
 * time.
 */
const CLOSING_MILLIS = 1_000;
/** The standard streams that were a terminal at the start. */
const TERMINALS = [0, 1, 2].filter((stream) => isatty(stream));

let report: ((message: string) => void) | undefined;
let isStopping = false;

/**
 * Keeps this process running after SIGHUP, which service managers send to ask for a reload, and tells `say`
 * of each such signal. If the process's terminal has closed, the process gets SIGTERM instead. A later call
 * replaces `say`.
 */
export function surviveHangups(say: (message: string) => void): void {
  if (report === undefined) process.on("SIGHUP", onHangup);
  report = say;
}

/** Whether {@link surviveHangups} was called. */
export function survivesHangups(): boolean {
  return report !== undefined;
}

function onHangup(): void {
  if (stopWithoutTerminal()) return;
  report?.("got SIGHUP and keeps running; SIGTERM stops the process");
  setTimeout(stopWithoutTerminal, CLOSING_MILLIS).unref();
}

function stopWithoutTerminal(): boolean {
  if (isStopping || TERMINALS.every((stream) => isatty(stream))) return isStopping;
  isStopping = true;
  // Writes to a closed terminal fail.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  // At its exit, Node restores the settings of each open terminal, and aborts if that fails.
  process.once("exit", () => {
    for (const stream of TERMINALS) closeSync(stream);
  });
  report?.("got SIGHUP and stops, because the terminal has closed");
  process.kill(process.pid, "SIGTERM");
  return true;
}
