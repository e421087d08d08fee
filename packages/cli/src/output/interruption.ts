import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { onStopRequest } from "@destiny/node/process/stop-requests";
import { EXIT, Failure } from "./failure.ts";

let shared: AbortController | undefined;

/**
 * Aborted by the first Ctrl-C, or another signal to stop, with a {@link Failure} as its reason; the second ends this
 * process and its children at once.
 */
export function interruption(): AbortSignal {
  if (shared !== undefined) return shared.signal;
  const controller = new AbortController();
  shared = controller;
  onStopRequest(
    () => controller.abort(new Failure("interrupted")),
    // Children are ended by the handlers of "exit".
    () => process.exit(EXIT.failed),
  );
  return controller.signal;
}

/** Ends what goes on until {@link interruption}, as the first Ctrl-C does, for this reason. */
export function interrupt(reason: Failure): void {
  if (shared?.signal.aborted === false) shared.abort(reason);
}

/** Resolves when the signal aborts. */
export async function aborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, "abort");
}

/** Waits; false if the signal aborted before. */
export function pause(millis: number, signal: AbortSignal): Promise<boolean> {
  return setTimeout(millis, true, { signal }).catch(() => false);
}
