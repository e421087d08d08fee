/** The program and its arguments, before the loader of a service rewrites `process.argv`. */
const ARGUMENTS = process.argv.slice(1);

/**
 * Starts this process's program again with further options of Node. The process keeps its id and its standard
 * streams. Returns only on Windows, which cannot replace a process.
 */
export function restartWith(options: readonly string[]): void {
  if (process.platform === "win32") return;
  const args = [process.execPath, ...options, ...process.execArgv, ...ARGUMENTS];
  process.execve?.(process.execPath, args, process.env);
}
