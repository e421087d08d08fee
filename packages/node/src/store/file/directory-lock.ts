import { spawnSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";

/** Tries to lock an open file. Returns false if the lock is already held. */
type TryLock = (fd: number) => boolean;

/**
 * An exclusive lock on a store's directory. The operating system releases the lock when the process ends for
 * any reason, so stale locks cannot occur.
 */
export class DirectoryLock {
  #fd: number | null;

  private constructor(fd: number) {
    this.#fd = fd;
  }

  /** @throws ConfigurationError when another store, of this process or another, holds the directory */
  static take(dir: string, tryLock: TryLock = tryLockFile, content = "store"): DirectoryLock {
    const fd = openLockFile(dir);
    try {
      if (tryLock(fd)) return new DirectoryLock(fd);
    } catch (error) {
      closeSync(fd);
      throw error;
    }
    closeSync(fd);
    throw new ConfigurationError(
      `The ${content} in ${dir} is in use by another process. ` +
        "Stop that replica, or give this one a directory of its own.",
    );
  }

  release(): void {
    if (this.#fd !== null) closeSync(this.#fd);
    this.#fd = null;
  }
}

/** Locks a file that is open for writing, until it is closed. Returns false if the lock is already held. */
export function tryLockFile(fd: number): boolean {
  return (nativeLock() ?? commandLock)(fd);
}

/**
 * The lock function of the native package; undefined on platforms without a binary, such as musl (Alpine).
 */
function nativeLock(): TryLock | undefined {
  try {
    return (createRequire(import.meta.url)("fs-native-extensions") as { readonly tryLock: TryLock }).tryLock;
  } catch {
    return undefined;
  }
}

/** The exit code of the `flock` command when another process holds the lock. */
const FLOCK_EXIT_LOCKED = 1;

/**
 * Locks a file by running the `flock` command. The lock belongs to the open file description, which the child
 * shares with this process, so it lasts until this process closes the file or exits.
 */
export function commandLock(fd: number): boolean {
  const { status, error } = spawnSync("flock", ["-x", "-n", "3"], {
    stdio: ["ignore", "ignore", "ignore", fd],
  });
  if (status === 0) return true;
  if (status === FLOCK_EXIT_LOCKED) return false;
  throw new ConfigurationError(
    `No lock on the store can be had on ${process.platform} ${process.arch}: fs-native-extensions has no binary for it, and the ` +
      `command flock fails (${error?.message ?? `status ${status}`}). Install util-linux, or use another platform.`,
  );
}

function openLockFile(dir: string): number {
  try {
    return openSync(join(dir, "lock"), "a", 0o600);
  } catch (error) {
    const reason = errorText(error);
    throw new ConfigurationError(
      `The store's directory ${dir} cannot be written: ${reason}. Make it writable.`,
      {
        cause: error,
      },
    );
  }
}
