// A page has `destiny/browser/replaced/local-files.ts` in place of this module.

import { randomUUID } from "node:crypto";
import { type FileHandle, open, realpath, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { Writer } from "@destiny/core/wire/writer";
import { renameDurably } from "@destiny/system/files/replace-file";
import { syncFile } from "@destiny/system/files/writing";
import { type Content, contentOfBytes, partsOf } from "./content.ts";
import { discard } from "./discard.ts";

const IN_MEMORY_BYTES_MAX = 262_144;

/** Keeps a stream for several reads. A long one goes to a file without a name, which no crash leaves behind. */
export async function spool(parts: AsyncIterable<Uint8Array>): Promise<Content> {
  const start = new Writer();
  let file: FileHandle | undefined;
  let size = 0;
  try {
    for await (const part of parts) {
      size += part.length;
      if (file === undefined && size > IN_MEMORY_BYTES_MAX) {
        const path = join(tmpdir(), `destiny-upload-${randomUUID()}`);
        file = await open(path, "wx+", 0o600);
        await rm(path);
        await file.writeFile(start.finish());
      }
      await (file?.writeFile(part) ?? start.raw(part));
    }
  } catch (error) {
    await file?.close();
    throw error;
  }
  return file === undefined ? contentOfBytes(start.finish()) : contentOfFile(file, size);
}

export function contentOfBlob(blob: Blob): Content {
  const read: Content["read"] = async (start, end) =>
    new Uint8Array(await blob.slice(start, end).arrayBuffer());
  // `openAsBlob` states the size of a file modulo 4 GiB, and only the stream goes on beyond it.
  const measure = async (): Promise<number> => {
    let size = 0;
    for await (const part of partsOf(blob.stream())) {
      size += part.length;
      discard(part);
      if (size > blob.size) break;
    }
    return size;
  };
  return { size: blob.size, read, measure };
}

function contentOfFile(file: FileHandle, size: number): Content {
  const read: Content["read"] = async (start, end) => {
    const { buffer, bytesRead } = await file.read(new Uint8Array(end - start), 0, end - start, start);
    return buffer.subarray(0, bytesRead);
  };
  return { size, read, close: () => file.close() };
}

/** Writes a file, which gets its name only when it is whole. A pipe or a device is written directly. */
export async function saveAs(name: string, parts: AsyncIterable<Uint8Array>): Promise<void> {
  const former = await stat(name).catch(() => undefined);
  if (former?.isFile() === false) return writeFile(name, parts);
  const path = former === undefined ? name : await realpath(name);
  const unfinished = join(await realpath(dirname(path)), `destiny-${randomUUID()}.part`);
  try {
    await using file = await open(unfinished, "wx", former?.mode ?? 0o666);
    await writeFile(file, parts);
    await syncFile(file, "all");
    renameDurably(unfinished, path, file.fd);
  } finally {
    await rm(unfinished, { force: true });
  }
}
