import { existsSync, readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const sourceMaps = new Map<string, SourceMap | null>();

/** The source of a position in a built file, relative to `packages/`. */
export function sourceAt(url: string, row: number, column: number): string | undefined {
  if (!url.startsWith("file:") || !url.includes("/dist/")) return undefined;
  const path = `${fileURLToPath(url)}.map`;
  if (!sourceMaps.has(path))
    sourceMaps.set(path, existsSync(path) ? new SourceMap(JSON.parse(readFileSync(path, "utf8"))) : null);
  const entry = sourceMaps.get(path)?.findEntry(row, column) ?? {};
  if (!("originalSource" in entry)) return undefined;
  return resolve(dirname(path), String(entry.originalSource)).split("/packages/").at(-1);
}
