import { existsSync, readFileSync } from "node:fs";
import { resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { spawnNodeSync } from "@destiny/system/process/start-node";
import { withPredecessor } from "../program/version-file/built-versions.ts";
import type { OutlinedModule } from "../program/version-file/outline.ts";
import type { ProgramModule, TracedModule } from "../program/version-file/program-module.ts";
import { isVersionFile, readVersion } from "../program/version-file/version-file.ts";
import { withImportAdvice } from "./import-advice.ts";
import { RESOLVE_OPTION } from "./import-record.ts";
import { OWN_PACKAGES } from "./source-digest.ts";

/** How long a program may take to load. */
export const LOAD_MILLIS_MAX = 120_000;
const OUTPUT_BYTES_MAX = 256 * 2 ** 20;
const TRACE_OPTIONS = ["--experimental-vm-modules", RESOLVE_OPTION, "--no-warnings"];

export type { ProgramModule, TracedModule };

/** What the child process reports of a program that cannot be loaded. */
export interface FailedTrace {
  readonly thrown?: string | undefined;
  /** The files that were loaded or looked for. */
  readonly paths: readonly string[];
}

/** What a run of the program has found on another machine. */
export interface TraceGuide extends Pick<TracedModule, "follows"> {
  readonly modules: readonly OutlinedModule[];
}

/** Options of {@link traceProgram}. */
export interface TraceOptions {
  /**
   * `read` runs none of the program's code, and follows only declared imports. `follow` also follows the imports
   * of the `guide`, and `guess` the literal calls of `require`.
   * `prepare` is `run` for a child with a message channel: see `TraceChild`.
   */
  readonly mode?: "run" | "read" | "follow" | "guess" | "prepare";
  readonly guide?: TraceGuide;
  readonly execArgv?: readonly string[];
  readonly args?: readonly string[];
}

/**
 * Loads a program in a child process, and returns all modules that Node has loaded for it, the entry first
 * (docs/design.md#version-files). A version file is only read. Throws {@link ConfigurationError}.
 */
export function traceProgram(file: string, options: TraceOptions = {}): ProgramModule[] {
  const path = resolve(file);
  if (isVersionFile(path)) return [...readVersion(path).modules];
  const { output, error, status } = spawnNodeSync(traceArguments(path, options), {
    input: JSON.stringify(options.guide),
    stdio: [options.guide ? "pipe" : "ignore", "ignore", "pipe", "pipe"],
    maxBuffer: OUTPUT_BYTES_MAX,
    timeout: LOAD_MILLIS_MAX,
    killSignal: "SIGKILL",
  });
  if (status !== 0 || !output[3]) {
    const cause = error?.message ?? /^\w*Error\b.*/m.exec(output[2] ?? "")?.[0] ?? `status ${status}`;
    throw new ConfigurationError(
      `the program ${path} ${existsSync(path) ? `cannot be loaded: ${withImportAdvice(cause)}` : "is missing"}`,
    );
  }
  return withPredecessor(withContents(JSON.parse(output[3])));
}

/** The arguments of Node for the child process, which writes its result to descriptor 3. */
export function traceArguments(
  path: string,
  { mode = "run", execArgv = [], args = [] }: TraceOptions = {},
): string[] {
  // The built program, also where this module runs from its source.
  const main = fileURLToPath(new URL("../../dist/loading/trace-main.js", import.meta.url));
  return [...execArgv, ...TRACE_OPTIONS, main, mode, OWN_PACKAGES + sep, path, ...args];
}

/** Reads the files of traced modules. */
export function withContents(modules: readonly TracedModule[]): ProgramModule[] {
  return modules.map((module) => ({ ...module, content: readFileSync(module.path, "latin1") }));
}
