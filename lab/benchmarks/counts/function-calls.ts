// V8's counts of calls, by source file and function.
import { readFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { sourceAt } from "./source-at.ts";

/** How often one function was called. */
export interface FunctionCalls {
  readonly file: string;
  readonly name: string;
  readonly calls: number;
}

/** The offsets at which the lines of each built script begin. */
const lineStarts = new Map<string, readonly number[]>();
/** The results of {@link fileAt}. */
const files = new Map<string, string>();

/** The functions of a script that were called. */
export function callsIn({ url, functions }: Profiler.ScriptCoverage): FunctionCalls[] {
  return functions.flatMap(({ functionName: name, ranges: [range] }) =>
    range?.count ? [{ file: fileAt(url, range.startOffset), name, calls: range.count }] : [],
  );
}

/** The source file of a place in a script. The build merges many source files into one script. */
function fileAt(url: string, offset: number): string {
  const place = `${offset} ${url}`;
  const file = files.get(place) ?? findFile(url, offset);
  files.set(place, file);
  return file;
}

function findFile(url: string, offset: number): string {
  if (!url.startsWith("file:") || url.includes("/node_modules/"))
    return url.replace(/.*\/node_modules\//, "");
  const starts =
    lineStarts.get(url) ??
    Array.from(readFileSync(new URL(url), "utf8").matchAll(/^/gm), ({ index }) => index);
  lineStarts.set(url, starts);
  const row = starts.findLastIndex((start) => start <= offset);
  return sourceAt(url, row, offset - (starts[row] ?? 0)) ?? url.replace(/.*\/packages\//, "");
}
