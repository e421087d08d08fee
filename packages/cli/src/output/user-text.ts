import { isUtf8 } from "node:buffer";
import { invocation } from "./invocation.ts";

/** The control characters that a terminal would obey, except tabs and line ends. */
const CONTROL = /(?![\t\n\r])\p{Cc}/u;

/** The characters that control a terminal, end a line, or change the direction of the text around them. */
const UNPRINTABLE = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;

/**
 * Replaces every control character by its JSON escape, so that the text is one line and cannot control a
 * terminal.
 */
export function printable(text: string): string {
  return text.replaceAll(UNPRINTABLE, unicodeEscape);
}

/** The JSON escape of one UTF-16 code unit. */
export function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/** JSON that also escapes the control characters that JSON allows. One line unless `indent` is given. */
export function safeJson(value: unknown, indent?: number): string {
  return JSON.stringify(value, undefined, indent).replaceAll(/[^\n]+/g, printable);
}

/** A value for a terminal: its text with a line end, or else its size and advice on how to get the bytes. */
export function forTerminal(value: Uint8Array): string {
  const bytes = Buffer.from(value);
  const text = bytes.toString("utf8");
  if (isUtf8(bytes) && !CONTROL.test(text)) return `${text}\n`;
  return `${bytes.length} bytes that are not text: send them to a file with > FILE\n`;
}

/** Writes to standard output. Resolves when the reader can take more, or has closed the pipe. */
export function write(output: string | Uint8Array): Promise<void> {
  return new Promise((written) => void invocation().stdout.write(output, () => written()));
}

/** Writes users' data as {@link safeJson}. */
export function writeJson(value: unknown, indent?: number): Promise<void> {
  return write(`${safeJson(value, indent)}\n`);
}

/**
 * Writes a key and, if there is one, its value, each with an end of line. A file or a pipe gets their exact
 * bytes.
 */
export function writeEntry(key: string, value: Uint8Array | undefined): Promise<void> {
  if (invocation().stdout.isTTY)
    return write(`${printable(key)}\n${value === undefined ? "" : forTerminal(value)}`);
  return write(
    Buffer.concat([Buffer.from(`${key}\n`), ...(value === undefined ? [] : [value, Buffer.from("\n")])]),
  );
}
