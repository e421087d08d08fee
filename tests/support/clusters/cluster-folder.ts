import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A path for `destiny up --dir`. The runner deletes the temporary folder after all tests. */
export function newClusterFolder(): string {
  return join(mkdtempSync(join(tmpdir(), "destiny-up-")), "cluster");
}
