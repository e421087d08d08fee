import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

/** Entries that operating systems create in an otherwise empty volume or folder. */
const OF_SYSTEM: readonly string[] = ["lost+found", ".DS_Store"];

/**
 * Creates a temporary folder on the same file system as the target, so that a rename can move the files into
 * place.
 */
export function makeDraft(parent: string, name: string): string {
  try {
    mkdirSync(parent, { recursive: true });
    return mkdtempSync(join(parent, `.${name}-`));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new ConfigurationError(
      `nothing can be made in ${parent} (${code}): choose a folder that this user may write to`,
    );
  }
}

/**
 * Moves the files one by one, because an existing folder may be a mount point, which cannot be replaced. The
 * file `last` marks the folder as complete.
 */
export function moveContent(from: string, to: string, last: string): void {
  const names = readdirSync(from).filter((name) => name !== last);
  for (const name of [...names, last]) renameSync(join(from, name), join(to, name));
  rmSync(from, { recursive: true });
}

/** Throws {@link ConfigurationError} if the folder exists and has content. */
export function checkEmpty(directory: string): void {
  if (!existsSync(directory)) return;
  let content: readonly string[];
  try {
    content = readdirSync(directory);
  } catch {
    throw new ConfigurationError(`${directory} is no folder that this user may read: choose another`);
  }
  const [first] = content.filter((name) => !OF_SYSTEM.includes(name));
  if (first !== undefined) {
    throw new ConfigurationError(
      `${directory} is not empty, it has ${first}: choose a new folder, a cluster is never overwritten`,
    );
  }
}
