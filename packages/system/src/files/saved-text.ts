// Changes files that people save too. Every command that adds to such a file, or edits a part of it, does so here.

import { isUtf8 } from "node:buffer";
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
import { encodingOf } from "./read-text.ts";
import { replaceFile } from "./replace-file.ts";
import { appendDurably } from "./writing.ts";

const MARK = "\ufeff";
const LINE_FEED = 0x0a;
/** An append looks at so much of a file's beginning. */
const SAMPLE_BYTES = 65_536;
/** A byte of an unknown code page becomes the lone surrogate this much above it, so that it is written back unchanged. */
const BYTE_ESCAPE = 0xdc00;

/** The text of a file, and the form in which the file was saved: its encoding, byte-order mark and line ends. */
export class SavedText {
  /** Without a byte-order mark, and with LF if all lines end with CRLF. */
  readonly text: string;
  readonly encoding: ReturnType<typeof encodingOf> | "code page";
  readonly mark: string;
  readonly #lineEnd: string;
  readonly #name: string;

  constructor(bytes: Buffer, name: string) {
    const found = encodingOf(bytes);
    this.encoding = found === "utf-8" && !isUtf8(bytes) ? "code page" : found;
    const text = this.#decode(bytes);
    this.mark = text.startsWith(MARK) ? MARK : "";
    this.#lineEnd = text.includes("\r\n") && !/(?<!\r)\n/.test(text) ? "\r\n" : "\n";
    this.text = text.slice(this.mark.length).replaceAll(this.#lineEnd, "\n");
    this.#name = name;
  }

  /** A text with the file's line ends. Throws {@link ConfigurationError} if the file's encoding is not known and matters. */
  encode(text: string, encoding: SavedText["encoding"] = this.encoding): Buffer {
    const ended = text.replaceAll("\n", this.#lineEnd);
    if (encoding === "utf-8") return Buffer.from(ended);
    if (encoding === "utf-16le") return Buffer.from(ended, "utf16le");
    if (encoding === "utf-16be") return Buffer.from(ended, "utf16le").swap16();
    // The encoding latin1 takes the low byte of each character.
    if (!/[^\p{ASCII}\udc80-\udcff]/u.test(ended)) return Buffer.from(ended, "latin1");
    throw new ConfigurationError(
      `${this.#name} is not UTF-8, and needs a letter beyond ASCII: save it as UTF-8`,
    );
  }

  #decode(bytes: Buffer): string {
    if (this.encoding === "utf-8") return bytes.toString();
    if (this.encoding === "code page") {
      const escaped = (byte: string): string => String.fromCharCode(BYTE_ESCAPE + byte.charCodeAt(0));
      return bytes.toString("latin1").replaceAll(/\P{ASCII}/gu, escaped);
    }
    // A shell's >> may have added lines of UTF-8, which have no zero byte.
    const afterZero = bytes.lastIndexOf(0) + (this.encoding === "utf-16be" ? 2 : 1);
    const end = bytes.at(-1) === LINE_FEED ? afterZero : bytes.length;
    const wide = new TextDecoder(this.encoding, { ignoreBOM: true }).decode(bytes.subarray(0, end));
    return wide + bytes.toString("utf8", end);
  }
}

interface EditOptions {
  /** Git and systemd read no UTF-16, and systemd no byte-order mark, so such a file is converted. */
  readonly isForSystem?: boolean;
  /** By default, the file keeps its mode. */
  readonly mode?: number;
}

/** Replaces a file by its edited text, in the form in which it was saved. A missing file counts as empty. */
export function editText(path: string, edit: (text: string) => string, options: EditOptions = {}): void {
  const found = statSync(path, { throwIfNoEntry: false });
  const saved = new SavedText(found ? readFileSync(path) : Buffer.alloc(0), path);
  const text = edit(saved.text);
  const converts = options.isForSystem === true && saved.encoding !== "code page";
  const bytes = converts ? saved.encode(text, "utf-8") : saved.encode(saved.mark + text);
  replaceFile(path, bytes, options.mode ?? found?.mode);
}

interface AppendOptions {
  /** The mode of a new file. */
  readonly mode?: number;
  /** Further flags for opening the file. */
  readonly flags?: number;
  readonly isDurable?: boolean;
}

/** Adds lines to a file in its own form, and keeps its owner. Several processes may do so at once. */
export function appendLines(path: string, lines: string, options: AppendOptions = {}): void {
  const { mode = 0o666, flags = 0, isDurable = false } = options;
  const file = openSync(path, constants.O_RDWR | constants.O_APPEND | constants.O_CREAT | flags, mode);
  try {
    const { saved, hasOpenLine } = endOf(file, path);
    const append = isDurable ? appendDurably : appendFileSync;
    append(file, saved.encode(hasOpenLine ? `\n${lines}` : lines));
  } finally {
    closeSync(file);
  }
}

/** The form of an open file, and whether its last line lacks an end. The time does not grow with the file. */
function endOf(file: number, name: string): { saved: SavedText; hasOpenLine: boolean } {
  const { size } = fstatSync(file);
  const read = (start: number, length: number): Buffer => {
    const bytes = Buffer.alloc(length);
    return bytes.subarray(0, readSync(file, bytes, 0, length, start));
  };
  const sample = read(0, Math.min(size, SAMPLE_BYTES));
  // A cut within a letter would look like another encoding.
  const end = size > SAMPLE_BYTES ? sample.lastIndexOf(LINE_FEED) + 1 : size;
  const saved = new SavedText(sample.subarray(0, end || sample.length), name);
  const last = read(Math.max(0, size - 2), 2);
  const hasEnd =
    saved.encoding === "utf-16le" ? last[0] === LINE_FEED && last[1] === 0 : last.at(-1) === LINE_FEED;
  return { saved, hasOpenLine: saved.text !== "" && !hasEnd };
}
