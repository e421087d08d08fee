// The only file that starts a thread. `npm run rules` checks that.
import { Worker, type WorkerOptions } from "node:worker_threads";

/**
 * Starts a thread without the options of this process. So it runs no preloaded module, such as a monitoring agent
 * that would open its port a second time.
 */
export function startThread(
  entry: URL | string,
  options: Omit<WorkerOptions, "env" | "execArgv"> = {},
): Worker {
  const { NODE_OPTIONS: _, ...env } = process.env;
  return new Worker(entry, { ...options, env, execArgv: [] });
}
