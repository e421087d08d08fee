import { versionDigestOf } from "../program/version-file/version-digest.ts";
import { type TraceOptions, traceProgram } from "./program-trace.ts";

/**
 * The digest by which a change names a program. Throws `ConfigurationError` if the
 * program cannot be loaded.
 */
export function digestOfProgram(file: string, options?: TraceOptions): string {
  return versionDigestOf(traceProgram(file, options));
}
