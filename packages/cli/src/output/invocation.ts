import { AsyncLocalStorage } from "node:async_hooks";
import type { Readable, Writable } from "node:stream";

interface Terminal {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/** The standard streams of a command. */
export interface Streams {
  readonly stdin: Readable & Terminal;
  readonly stdout: Writable & Terminal;
  readonly stderr: Writable & Terminal;
}

/** The streams and the exit status of one run of a command. */
export interface Invocation extends Streams {
  exitCode?: typeof process.exitCode;
}

const current = new AsyncLocalStorage<Invocation>();
let running = 0;

/** The invocation to which the calling code belongs. It is `process` unless the command was given other streams. */
export function invocation(): Invocation {
  return current.getStore() ?? process;
}

/** Runs `work` as an invocation with these streams. Several invocations can run at the same time. */
export async function withStreams<T>(streams: Streams, work: () => Promise<T>): Promise<T> {
  // While the storage is enabled, every promise of the process is slower.
  if (streams === process) return work();
  running += 1;
  try {
    return await current.run({ ...streams }, work);
  } finally {
    running -= 1;
    if (running === 0) current.disable();
  }
}
