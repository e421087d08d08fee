import { isUtf8 } from "node:buffer";

/** Control characters, but those that lay out text: a terminal would obey them. */
const CONTROL = /(?![\t\n\r])\p{Cc}/u;

/** The text with every control character as an escape of JSON, so that the text is one line and a terminal obeys nothing in it. */
export function printable(text: string): string {
  return text.replaceAll(/\p{Cc}/gu, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Text with an end of line; of other bytes, how many there are and how to get them. */
export function forTerminal(value: Uint8Array): string {
  const bytes = Buffer.from(value);
  const text = bytes.toString("utf8");
  if (isUtf8(bytes) && !CONTROL.test(text)) return `${text}\n`;
  return `${bytes.length} bytes that are not text: send them to a file with > FILE\n`;
}

/** Writes to standard output, and resolves when the reader has room for more, or has gone. */
export function write(output: string | Uint8Array): Promise<void> {
  return new Promise((written) => void process.stdout.write(output, () => written()));
}

/** Writes users' data as JSON, on one line unless `indent` is given. JSON itself leaves some control characters unescaped. */
export function writeJson(value: unknown, indent?: number): Promise<void> {
  return write(`${JSON.stringify(value, undefined, indent).replaceAll(/[\x7f-\x9f]/g, printable)}\n`);
}

/** Writes a key and, if there is one, its value, each with an end of line. A file or a pipe gets their exact bytes. */
export function writeEntry(key: string, value: Uint8Array | undefined): Promise<void> {
  if (process.stdout.isTTY)
    return write(`${printable(key)}\n${value === undefined ? "" : forTerminal(value)}`);
  return write(
    Buffer.concat([Buffer.from(`${key}\n`), ...(value === undefined ? [] : [value, Buffer.from("\n")])]),
  );
}
