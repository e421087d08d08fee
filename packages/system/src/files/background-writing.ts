// Writes and syncs on other threads. The signer's bundle must not contain this file.

import { type FileHandle, open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { syncFile } from "./writing.ts";

/** Writes all bytes, also if the system takes only a part at a time. */
export async function writeAllAt(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  let at = 0;
  while (at < bytes.length)
    at += (await file.write(bytes, at, bytes.length - at, position + at)).bytesWritten;
}

/** Makes a file, or the names in a directory, durable. */
export async function syncPath(path: string): Promise<void> {
  const file = await open(path, "r");
  await syncFile(file, "all").finally(() => file.close());
}

/** Renames a file durably. After a crash, the old name may exist too. */
export async function renameInBackground(from: string, to: string): Promise<void> {
  await syncPath(from);
  await rename(from, to);
  await syncPath(dirname(to));
}
