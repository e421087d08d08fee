// The only file that starts Node in a child process. `npm run rules` checks that.
//
// A module that `NODE_OPTIONS` preloads is meant for the process that the operator has started. In a child it would
// run a second time, and might open the same port again, or write into the child's output.
import {
  type ChildProcess,
  type ExecFileOptions,
  execFile,
  type ForkOptions,
  fork,
  type SpawnOptions,
  type SpawnSyncOptions,
  type SpawnSyncReturns,
  spawn,
  spawnSync,
} from "node:child_process";
import { promisify } from "node:util";
import { parseNodeOptions } from "./node-options.ts";

/** `spawn` for Node, without the preloads of `NODE_OPTIONS`. */
export function spawnNode(args: readonly string[], options: SpawnOptions): ChildProcess {
  return spawn(process.execPath, args, withoutPreloads(options));
}

/** `spawnSync` for Node, without the preloads of `NODE_OPTIONS`. */
export function spawnNodeSync(
  args: readonly string[],
  options: SpawnSyncOptions = {},
): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, args, { ...withoutPreloads(options), encoding: "utf8" });
}

/** `execFile` for Node, without the preloads of `NODE_OPTIONS`. */
export async function runNode(args: readonly string[], options: ExecFileOptions): Promise<void> {
  await promisify(execFile)(process.execPath, args, withoutPreloads(options));
}

/** `fork`, without the preloads of `NODE_OPTIONS`. */
export function forkNode(entry: URL | string, args: readonly string[], options: ForkOptions): ChildProcess {
  return fork(entry, args, withoutPreloads(options));
}

/** The options of a child process, for one that another program of Node runs. */
export function withoutPreloads<Options extends Pick<SpawnOptions, "env">>(options: Options): Options {
  const { NODE_OPTIONS, ...env } = options.env ?? process.env;
  const others = parseNodeOptions(NODE_OPTIONS).filter(({ isPreload }) => !isPreload);
  if (others.length > 0) env["NODE_OPTIONS"] = others.map(({ text }) => text).join(" ");
  return { ...options, env };
}
