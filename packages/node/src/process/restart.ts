import { join } from "node:path";
import { isMainThread } from "node:worker_threads";
import { parseNodeOptions } from "@destiny/system/process/node-options";

/** The program and its arguments, before the loader of a service rewrites `process.argv`. */
const ARGUMENTS = process.argv.slice(1);
/** The key of a member of `process` that says that the preloads were required by an `--import`. */
const CONFINED = "destiny.confinedPreloads";

/**
 * Starts this process's program again with further options of Node. The process keeps its id and its standard
 * streams. Returns only on Windows, which cannot replace a process.
 */
export function restartWith(options: readonly string[]): void {
  if (process.platform === "win32") return;
  const args = [process.execPath, ...options, ...process.execArgv, ...ARGUMENTS];
  process.execve?.(process.execPath, args, { ...process.env, ...confinedOptions() });
}

/**
 * Restarts the program if `NODE_OPTIONS` has a `--require`. Node would run that module again in the thread that
 * `module.register` starts for a service's code, and no option prevents that. It does not repeat an `--import`.
 */
export function confinePreloads(): void {
  if (Symbol.for(CONFINED) in process || process.send !== undefined || !isMainThread) return;
  if (confinedOptions() !== undefined) restartWith([]);
}

/** `NODE_OPTIONS` with one `--import` that does the work of each `--require`, and restores the variable. */
function confinedOptions(): { NODE_OPTIONS: string } | undefined {
  const given = process.env["NODE_OPTIONS"];
  const options = parseNodeOptions(given);
  const names = options.flatMap(({ required }) => required ?? []);
  if (names.length === 0) return undefined;
  const code = `import { createRequire } from "node:module";
    process[Symbol.for("${CONFINED}")] = true;
    process.env.NODE_OPTIONS = ${JSON.stringify(given)};
    for (const name of ${JSON.stringify(names)}) createRequire(${JSON.stringify(join(process.cwd(), "/"))})(name);`;
  const others = options.filter(({ required }) => required === undefined).map(({ text }) => text);
  return { NODE_OPTIONS: [`--import=data:text/javascript,${encodeURIComponent(code)}`, ...others].join(" ") };
}
