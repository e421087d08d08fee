// Changes sources as they are loaded: DESTINY_PATCH is a JSON list of {file, find, replace}; `find` must occur exactly once, and goes if nothing replaces it.
// The name of each changed file is appended to the file DESTINY_PATCH_LOG.
import { appendFileSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../", import.meta.url));
const edits = JSON.parse(process.env.DESTINY_PATCH ?? "[]");
const log = process.env.DESTINY_PATCH_LOG;

/** The source of a file with its edits applied. */
export function patchedSource(path) {
  let source = readFileSync(path, "utf8");
  for (const { file, find, replace = "" } of edits) {
    if (root + file !== path) continue;
    if (source.split(find).length !== 2) throw new Error(`${file} does not hold this exactly once: ${find}`);
    source = source.replace(find, () => replace);
    if (log !== undefined) appendFileSync(log, `${file}\n`);
  }
  return source;
}
