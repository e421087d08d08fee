import { renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { syncDirectory } from "@destiny/system/files/writing";

/** Writes a file that is not secret, durably. A crash leaves the old content or the new content. */
export function replaceFile(path: string, content: string | Uint8Array): void {
  writeFileSync(`${path}.new`, content, { mode: 0o644, flush: true });
  renameSync(`${path}.new`, path);
  syncDirectory(dirname(path));
}
