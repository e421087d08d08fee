import { closeSync, fsyncSync, openSync, statSync, writeFileSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { isGroupOurs } from "@destiny/signer/folder/own-group";

/**
 * Throws {@link ConfigurationError} if a secret file is missing or accessible to other users. Group access is
 * allowed if no other user is in the group, because Kubernetes volumes with `fsGroup` use such a group.
 */
export function checkSecretFile(path: string, remedy: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw new ConfigurationError(`${path} is missing: ${remedy}`);
  const mode = found.mode & 0o777;
  if ((mode & 0o077) === 0 || ((mode & 0o007) === 0 && isGroupOurs(found.gid))) return;
  throw new ConfigurationError(
    `${path} holds a secret and has mode 0${mode.toString(8)}, open to others: run chmod 600 ${path}`,
  );
}

/** Creates a file and syncs it. Never overwrites a file, because an overwritten key cannot be recovered. */
export function writeNewFile(path: string, text: string, mode: 0o600 | 0o644): void {
  const file = openNew(path, mode);
  try {
    writeFileSync(file, text);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** Formats a value as indented JSON with a trailing newline. */
export function toJsonText(value: unknown): string {
  return `${JSON.stringify(value, undefined, 2)}\n`;
}

function openNew(path: string, mode: number): number {
  try {
    return openSync(path, "wx", mode);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EEXIST")
      throw new ConfigurationError(`${path} exists, and is never overwritten: take a new directory`);
    throw new ConfigurationError(
      `${path} cannot be written (${code}): choose a folder that this user may write to`,
      { cause: error },
    );
  }
}
