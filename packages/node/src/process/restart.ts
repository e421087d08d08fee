import { loadAddon } from "@destiny/crypto/native-addon";

/** The program and its arguments, before the loader of a service rewrites `process.argv`. */
const ARGUMENTS = process.argv.slice(1);

interface Addon {
  replaceProcess(strings: Uint8Array): void;
}

/** The type of `process.execve`, which Node has from version 22.15 on. */
interface ProcessWithExecve {
  execve?(file: string, args: readonly string[], env: NodeJS.ProcessEnv): never;
}

/**
 * Starts this process's program again with further options of Node. The process keeps its id and its standard
 * streams. Returns if this Node cannot replace a process and the native addon is absent.
 */
export function restartWith(options: readonly string[]): void {
  const args = [process.execPath, ...options, ...process.execArgv, ...ARGUMENTS];
  const addon = loadAddon<Addon>();
  if (addon instanceof Error) (process as ProcessWithExecve).execve?.(process.execPath, args, process.env);
  else addon.replaceProcess(Buffer.from(`${args.join("\0")}\0`));
}
