import { statSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { isGroupOurs } from "@destiny/signer/folder/own-group";
import { createDurably } from "@destiny/system/files/writing";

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
  try {
    createDurably(path, text, mode);
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    if (syscall !== "open") throw error;
    if (code === "EEXIST")
      throw new ConfigurationError(`${path} exists, and is never overwritten: take a new directory`);
    throw new ConfigurationError(
      `${path} cannot be written (${code}): choose a folder that this user may write to`,
      { cause: error },
    );
  }
}

/** Formats a value as indented JSON with a trailing newline. */
export function toJsonText(value: unknown): string {
  return `${JSON.stringify(value, undefined, 2)}\n`;
}
