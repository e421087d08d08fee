// V8's counts of calls, by source file and function.
import type { Profiler } from "node:inspector";

/** How often one function was called. */
export interface FunctionCalls {
  readonly file: string;
  readonly name: string;
  readonly calls: number;
}

/** The functions of a script that were called. */
export function callsIn({ url, functions }: Profiler.ScriptCoverage): FunctionCalls[] {
  const file = url.replace(/.*\/(node_modules|packages)\//, "");
  return functions.flatMap(({ functionName: name, ranges: [range] }) =>
    range?.count ? [{ file, name, calls: range.count }] : [],
  );
}
