import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { onStopRequest } from "@destiny/node/process/stop-requests";
import { EXIT, Failure } from "./failure.ts";
import { type Invocation, invocation } from "./invocation.ts";

const controllers = new WeakMap<Invocation, AbortController>();

/**
 * A signal that the first Ctrl-C, or another request to stop, aborts with a {@link Failure}. A second request
 * ends this process and its children at once.
 */
export function interruption(): AbortSignal {
  const known = controllers.get(invocation());
  if (known !== undefined) return known.signal;
  const controller = new AbortController();
  controllers.set(invocation(), controller);
  // A command that runs inside another program leaves the signals to that program.
  if (invocation() !== process) return controller.signal;
  onStopRequest(
    (signal) => {
      // Commands such as `watch` end without a message, which is right only for Ctrl-C and SIGTERM.
      if (signal === "SIGHUP") invocation().stderr.write("destiny: got SIGHUP and stops\n");
      controller.abort(new Failure("interrupted"));
    },
    // The handlers of "exit" end the child processes.
    () => process.exit(EXIT.failed),
  );
  return controller.signal;
}

/** Aborts the signal of {@link interruption} with this reason, as the first Ctrl-C does. */
export function interrupt(reason: Failure): void {
  controllers.get(invocation())?.abort(reason);
}

/** Resolves when the signal aborts. */
export async function aborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, "abort");
}

/** Waits for `millis`. Returns false if the signal aborts first. */
export function pause(millis: number, signal: AbortSignal): Promise<boolean> {
  return setTimeout(millis, true, { signal }).catch(() => false);
}
