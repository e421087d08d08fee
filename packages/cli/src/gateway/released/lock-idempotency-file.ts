import { closeSync, openSync, statSync } from "node:fs";
import { tryLockFile } from "@destiny/node/store/file/directory-lock";
import { UsageError } from "../../output/failure.ts";

/**
 * Keeps other gateways from a file of idempotency keys until this process ends. Two gateways would each
 * execute a key, and drop the other's records. The lock is on a file of its own, because the gateway replaces
 * the file of keys. Throws {@link UsageError}.
 */
export function lockIdempotencyFile(path: string, warn: (message: string) => void): void {
  const fd = openLock(path, warn);
  if (fd === null || tryLockFile(fd)) return;
  closeSync(fd);
  throw new UsageError(
    `another gateway uses ${path}: stop that process, or give this one a --key and an --idempotency-file of its own`,
  );
}

/**
 * Null if the folder cannot be written. The gateway can then serve the requests that have no idempotency key.
 */
function openLock(path: string, warn: (message: string) => void): number | null {
  try {
    if (statSync(path, { throwIfNoEntry: false })?.isFile() !== false)
      return openSync(`${path}.lock`, "a", 0o600);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    warn(
      `${path}.lock cannot be written (${code}): requests with an Idempotency-Key need an --idempotency-file in a folder that this user may write`,
    );
    return null;
  }
  throw new UsageError(`${path} is no regular file: give --idempotency-file the name of a new file`);
}
