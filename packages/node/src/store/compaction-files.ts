import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { renameDurably } from "@destiny/system/files/replace-file";
import { syncDirectory } from "@destiny/system/files/writing";
import { dataPath, nodesPath } from "./file/layout.ts";
import { withAdvice } from "./file/opening-errors.ts";

/** The folder in which a compaction writes its copy of a store. An unfinished copy can be deleted safely. */
export function draftDirectory(dir: string): string {
  return join(dir, "compacting");
}

/** The name of that folder once the copy is complete and durable. From then on the copy is the store. */
function completeDirectory(dir: string): string {
  return join(dir, "compacted");
}

/**
 * Replaces a store's files by the draft's. Renaming the draft folder is the commit point; {@link
 * finishCompaction} then moves the files, also after a crash.
 */
export function commitCompaction(dir: string): void {
  renameDurably(draftDirectory(dir), completeDirectory(dir));
  finishCompaction(dir);
}

/**
 * Moves a complete copy into place, and deletes an incomplete one. To be called under the directory's lock,
 * before its files are read.
 */
export function finishCompaction(dir: string): void {
  withAdvice(dataPath(dir), () => {
    rmSync(draftDirectory(dir), { recursive: true, force: true });
    const complete = completeDirectory(dir);
    if (!existsSync(complete)) return;
    // The rename of the draft folder, which is the commit point, must be durable before any file is replaced.
    syncDirectory(dir);
    for (const pathIn of [nodesPath, dataPath]) {
      if (existsSync(pathIn(complete))) renameDurably(pathIn(complete), pathIn(dir));
    }
    syncDirectory(dir);
    rmSync(complete, { recursive: true });
    syncDirectory(dir);
  });
}
