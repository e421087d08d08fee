import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { tryLockFile } from "@destiny/node/store/file/directory-lock";
import { UsageError } from "../output/failure.ts";

const LOCK_FILE = "up.lock";

/** Keeps other commands from running the cluster in this folder. Throws {@link UsageError} if one does already. */
export function lockClusterFolder(directory: string): Disposable {
  const file = openSync(join(directory, LOCK_FILE), "a", 0o600);
  if (tryLockFile(file)) return { [Symbol.dispose]: () => closeSync(file) };
  closeSync(file);
  throw new UsageError(
    `the cluster in ${directory} runs already: stop it first, or give another --dir for a second cluster`,
  );
}
