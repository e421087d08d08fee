// The only file that renames. `npm run rules` checks that.
import { randomUUID } from "node:crypto";
import { closeSync, fstatSync, openSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { syncDirectory, syncNow } from "./writing.ts";

/**
 * Writes a file durably. A crash leaves the old content or the new content. Each call has a temporary file of its own,
 * so several processes may replace one file at once, and the write follows no link that somebody has planted.
 */
export function replaceFile(path: string, content: string | Uint8Array, mode = 0o644): void {
  replaceFileBy(path, (file) => writeFileSync(file, content), mode);
}

/** As {@link replaceFile}, with a function that writes the content to a descriptor. */
export function replaceFileBy(path: string, write: (file: number) => void, mode: number): void {
  const draft = `${draftPrefixOf(path)}${randomUUID()}`;
  const file = openSync(draft, "wx", mode);
  try {
    write(file);
    renameDurably(draft, path, file);
  } finally {
    closeSync(file);
    rmSync(draft, { force: true });
  }
}

/**
 * Deletes the drafts that killed calls of {@link replaceFile} have left. No other process may be replacing
 * `path`.
 */
export function removeDraftsOf(path: string): void {
  const folder = dirname(path);
  const prefix = basename(draftPrefixOf(path));
  for (const name of readdirSync(folder)) if (name.startsWith(prefix)) rmSync(join(folder, name));
}

/**
 * Makes a file or a folder durable, renames it, and makes the new name durable. The files inside a folder
 * must be durable already. `file` is the descriptor of `from`, if the caller has it open.
 */
export function renameDurably(from: string, to: string, file?: number): void {
  if (file === undefined) syncWithSubfolders(from);
  else syncNow(file, "all");
  renameSync(from, to);
  syncDirectory(dirname(to));
  if (dirname(from) !== dirname(to)) syncDirectory(dirname(from));
}

function syncWithSubfolders(path: string): void {
  const file = openSync(path, "r");
  try {
    const entries = fstatSync(file).isDirectory() ? readdirSync(path, { withFileTypes: true }) : [];
    for (const entry of entries) if (entry.isDirectory()) syncWithSubfolders(join(path, entry.name));
    syncNow(file, "all");
  } finally {
    closeSync(file);
  }
}

function draftPrefixOf(path: string): string {
  return join(dirname(path), `.${basename(path)}.draft-`);
}
