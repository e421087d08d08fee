import { isUtf8 } from "node:buffer";
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

const MEBIBYTE = 1_048_576;
/** The size limit of a file, unless the caller names another. */
const MEBIBYTES_MAX = 64;
const CHUNK_BYTES = 65_536;
const LINE_FEED = 0x0a;
/** The magic number of zip archives, which include spreadsheet workbooks. */
const ZIP = Buffer.from("PK\u0003\u0004");

/**
 * The text of a file that people write, edit or export: UTF-8 or UTF-16, with or without a byte-order mark.
 * Throws {@link ConfigurationError} that names the file, the line and what to do; `remedy` says what to do if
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
  const text = decodeUnicode(bytes, name);
  if (!text.includes("\0")) return text;
  // Windows PowerShell's >> appends UTF-16 to a file of any encoding.
  throw new ConfigurationError(
    `${name} has zero bytes, as in UTF-32 or a mix of encodings: save it as UTF-8`,
  );
}

/** The lines of a text with the line ends of any system. */
export function linesOf(text: string): string[] {
  return text.split(/\r\n|\r|\n/);
}

function decodeUnicode(bytes: Uint8Array, name: string): string {
  const encoding = encodingOf(bytes);
  if (encoding !== "utf-8") return decodeWide(bytes, encoding, name);
  if (isUtf8(bytes)) return new TextDecoder().decode(bytes);
  if (ZIP.equals(bytes.subarray(0, ZIP.length))) {
    throw new ConfigurationError(`${name} is a workbook or an archive, not text: export it as CSV or JSON`);
  }
  throw new ConfigurationError(
    `${name} is not UTF-8: line ${firstBadLine(bytes)} has a letter in another encoding: save the file as UTF-8`,
  );
}

/**
 * Detects the encoding from the byte-order mark, or else from a zero byte in the first character. The second
 * test assumes that the file begins with an ASCII character.
 */
export function encodingOf([first = 1, second = 1]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if ((first === 0xff && second === 0xfe) || second === 0) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || first === 0) return "utf-16be";
  return "utf-8";
}

function decodeWide(bytes: Uint8Array, encoding: string, name: string): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new ConfigurationError(`${name} is not text: save it as UTF-8`);
  }
}

function firstBadLine(bytes: Uint8Array): number {
  let line = 1;
  let start = 0;
  for (let end = bytes.indexOf(LINE_FEED); end >= 0; end = bytes.indexOf(LINE_FEED, start)) {
    if (!isUtf8(bytes.subarray(start, end))) break;
    start = end + 1;
    line += 1;
  }
  return line;
}
