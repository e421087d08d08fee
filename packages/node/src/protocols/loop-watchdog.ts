// The thread that ends a simulation whose protocol does not return. See `guard-simulation.ts`.
import { Session } from "node:inspector";
import { workerData } from "node:worker_threads";
import type { LoopWatch } from "./guard-simulation.ts";

/** The main thread answers at once, unless it is blocked in a system call. */
const ANSWER_MILLIS = 5_000;

const { call, seconds, hook } = workerData as LoopWatch;
let watchedCall = 0;
// Time is counted in ticks, so that a process that was paused during a call is not ended.
let ticksInCall = 0;

setInterval(() => {
  const running = Atomics.load(call, 0);
  ticksInCall = running !== 0 && running === watchedCall ? ticksInCall + 1 : 0;
  watchedCall = running;
  if (ticksInCall === seconds) reportAndEnd();
}, 1_000);

/**
 * Makes the main thread print where it loops, and then kills the process. The inspector can interrupt running
 * JavaScript, and a session within the process opens no port.
 */
function reportAndEnd(): void {
  // SIGKILL is needed, because the main thread handles no signal while it loops.
  const end = (): void => void process.kill(process.pid, "SIGKILL");
  const session = new Session();
  session.connectToMainThread();
  session.post("Runtime.evaluate", { expression: `globalThis[Symbol.for(${JSON.stringify(hook)})]()` }, end);
  setTimeout(end, ANSWER_MILLIS);
}
