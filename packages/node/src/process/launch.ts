// How a replica's process is launched: its entry point and the options of Node.
import { fileURLToPath } from "node:url";
import { RESOLVE_OPTION } from "@destiny/runtime/loading/import-record";
import { restartWith } from "./restart.ts";

/**
 * V8 counts short-lived buffers against this limit. With the default it marks the whole heap several times a second
 * under load.
 */
const BUFFERS_IN_OLD_SPACE: readonly string[] = ["--initial-old-space-size=256"];

/**
 * By default V8 also marks the whole heap after each 64 MiB of buffers. With these options it does so when heap and
 * buffers together have grown by half, and not below twice the initial size.
 */
const BUFFERS_WITH_HEAP: readonly string[] = [
  "--external-memory-accounted-in-global-limit",
  "--heap-growing-percent=50",
  "--initial-old-space-size=192",
];

/** Another major version of Node may not know {@link BUFFERS_WITH_HEAP}, and would not start. */
const BUFFER_OPTIONS = process.versions.node.startsWith("26.") ? BUFFERS_WITH_HEAP : BUFFERS_IN_OLD_SPACE;

/** The options of Node with which a replica starts. */
export const RUNTIME_OPTIONS: readonly string[] = [
  // Batches are short-lived, but with the default of 16 MiB the garbage collector copies them before they are
  // freed.
  "--max-semi-space-size=64",
  // Without it, a child process must find the modules of the service.
  RESOLVE_OPTION,
  ...BUFFER_OPTIONS,
];

/**
 * Starts this process's program again with those {@link RUNTIME_OPTIONS} that neither the command line nor
 * `NODE_OPTIONS` sets. The process keeps its id and its standard streams. Returns if no option is missing, if
 * a parent's message channel would be lost, or if the system cannot replace a process.
 */
export function restartWithRuntimeOptions(): void {
  const given = [...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].join(" ").replaceAll("_", "-");
  const missing = RUNTIME_OPTIONS.filter((option) => !given.includes(option.replace(/^--(no-)?|=.*/g, "")));
  if (missing.length === 0 || process.send !== undefined) return;
  restartWith(missing);
}

/** Path of the replica's built entry point. */
export function entryPath(): string {
  return fileURLToPath(new URL("../../dist/process/main.js", import.meta.url));
}
