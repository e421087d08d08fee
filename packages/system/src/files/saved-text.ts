// Changes files that people save too. Every command that adds to such a file, or edits a part of it, does so here.

import {
  appendFileSync,
  closeSync,
  constants,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  statSync,
} from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { decodeText } from "./read-text.ts";
import { replaceFile } from "./replace-file.ts";
import { appendDurably } from "./writing.ts";

/** An append looks at so much of a file's end. */
const TAIL_BYTES = 4_096;

/** CRLF if all lines of the text end so, and otherwise LF. */
export function lineEndOf(text: string): string {
  return text.includes("\r\n") && !/[^\r]\n/.test(text) ? "\r\n" : "\n";
}

/**
 * Replaces a file by its edited text. The file keeps its line ends, and by default its mode. It loses a byte
 * order mark, which systemd cannot read. A missing file counts as empty.
 */
export function editText(path: string, edit: (text: string) => string, mode?: number): void {
  const found = statSync(path, { throwIfNoEntry: false });
  const saved = found ? decodeText(readFileSync(path), path) : "";
  const lineEnd = lineEndOf(saved);
  const text = edit(saved.replaceAll(lineEnd, "\n")).replaceAll("\n", lineEnd);
  replaceFile(path, Buffer.from(text), mode ?? found?.mode);
}

interface AppendOptions {
  /** The mode of a new file. */
  readonly mode?: number;
  /** Further flags for opening the file. */
  readonly flags?: number;
  readonly isDurable?: boolean;
}

/** Adds lines to a file, with its line ends, and keeps its owner. Several processes may do so at once. */
export function appendLines(path: string, lines: string, options: AppendOptions = {}): void {
  const { mode = 0o666, flags = 0, isDurable = false } = options;
  const file = openSync(path, constants.O_RDWR | constants.O_APPEND | constants.O_CREAT | flags, mode);
  try {
    const tail = tailOf(file);
    if (tail.includes("\0")) throw new ConfigurationError(`${path} is not text in UTF-8: save it as UTF-8`);
    const text = tail === "" || tail.endsWith("\n") ? lines : `\n${lines}`;
    const append = isDurable ? appendDurably : appendFileSync;
    append(file, Buffer.from(text.replaceAll("\n", lineEndOf(tail))));
  } finally {
    closeSync(file);
  }
}

function tailOf(file: number): string {
  const bytes = Buffer.alloc(TAIL_BYTES);
  const start = Math.max(0, fstatSync(file).size - TAIL_BYTES);
  return new TextDecoder().decode(bytes.subarray(0, readSync(file, bytes, 0, TAIL_BYTES, start)));
}
