import { closeSync, openSync, readSync, statSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { unlessFailing } from "@destiny/core/kernel/thrown";

const MEBIBYTE = 1_048_576;
/** The size limit of a file, unless the caller names another. */
const MEBIBYTES_MAX = 64;
const CHUNK_BYTES = 65_536;
const UTF_8 = new TextDecoder("utf-8", { fatal: true });

/**
 * The text of a file that people write, edit or export: UTF-8, with or without a byte order mark.
 * Throws {@link ConfigurationError} that names the file and what to do; `remedy` says what to do if
 * there is no such file.
 */
export function readText(path: string, remedy: string, mebibytesMax: number = MEBIBYTES_MAX): string {
  const bytes = readBytes(path, remedy, mebibytesMax * MEBIBYTE);
  if (bytes !== null) return decodeText(bytes, path);
  throw new ConfigurationError(
    `${path} is larger than ${mebibytesMax} MiB, the limit for this file: check that it is the right file`,
  );
}

/**
 * The text that a stream such as standard input delivers. Throws as {@link readText}, and calls the stream by
 * `name`.
 */
export async function readInput(input: AsyncIterable<Uint8Array>, name: string): Promise<string> {
  const parts: Uint8Array[] = [];
  let total = 0;
  for await (const part of input) {
    total += part.length;
    if (total > MEBIBYTES_MAX * MEBIBYTE)
      throw new ConfigurationError(
        `${name} has more than ${MEBIBYTES_MAX} MiB: check that it is the right input`,
      );
    parts.push(part);
  }
  return decodeText(Buffer.concat(parts), name);
}

/** Whether the path exists. Throws {@link ConfigurationError} if the path cannot be examined. */
export function isThere(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if (isMissing(error)) return false;
    throw unreadable(path, error);
  }
}

/** The bytes of a file, or null if the file has more than `bytesMax`. Throws as {@link readText}. */
export function readBytes(path: string, remedy: string, bytesMax: number): Uint8Array | null {
  try {
    return readUpTo(path, bytesMax);
  } catch (error) {
    if (isMissing(error)) throw new ConfigurationError(`${path} is missing: ${remedy}`);
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EISDIR") throw new ConfigurationError(`${path} is a folder: name a file in it`);
    throw unreadable(path, error);
  }
}

/** The bytes of a file, or null if it has more. The bytes are also counted, because a pipe has no size. */
function readUpTo(path: string, bytesMax: number): Uint8Array | null {
  if (statSync(path).size > bytesMax) return null;
  const file = openSync(path, "r");
  try {
    const chunk = Buffer.alloc(CHUNK_BYTES);
    const parts: Uint8Array[] = [];
    for (let total = 0; total <= bytesMax;) {
      const length = readSync(file, chunk);
      if (length === 0) return Buffer.concat(parts);
      parts.push(Buffer.from(chunk.subarray(0, length)));
      total += length;
    }
    return null;
  } finally {
    closeSync(file);
  }
}

/** Whether the error means that the path does not exist, including when a parent of the path is a file. */
function isMissing(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === "ENOENT" || code === "ENOTDIR";
}

function unreadable(path: string, error: unknown): ConfigurationError {
  const { code } = error as NodeJS.ErrnoException;
  const cause =
    code === "EACCES" ? "it is another user's: run this as that user, or ask for access" : "check the disk";
  return new ConfigurationError(`${path} cannot be read (${code}): ${cause}`);
}

/** The text in these bytes. Throws as {@link readText}. */
export function decodeText(bytes: Uint8Array, name: string): string {
  const text = unlessFailing(() => UTF_8.decode(bytes));
  // A zero byte is valid UTF-8, but no text has one.
  if (text !== undefined && !text.includes("\0")) return text;
  throw new ConfigurationError(`${name} is not text in UTF-8: save it as UTF-8`);
}

/** The lines of a text with the line ends of any system. */
export function linesOf(text: string): string[] {
  return text.split(/\r\n|\r|\n/);
}
