import { closeSync, fstatSync, openSync, readSync } from "node:fs";

/**
 * The `msg` of a log record that has a line of the replica's standard output. Such a line explains no exit.
 */
export const PROGRAM_PRINTED = "the program printed";

/** Number of bytes that are read from the end of a log. */
const TAIL_BYTES = 8_192;
const LINE_LENGTH_MAX = 400;
const MESSAGE_START = /^destiny[\w -]*: /;
/** Matches the properties of an error, which Node prints after the stack trace. */
const ERROR_PROPERTIES_PATTERN = / \{\n(?: {2}.*\n)+\}/g;

/**
 * Returns the last line of a log that is not blank or part of a stack trace, or an empty string. A JSON log
 * record is converted to plain text, and a message of Destiny is returned with all its lines.
 */
export function lastLineOf(path: string): string {
  const lines = readTail(path)
    .replace(ERROR_PROPERTIES_PATTERN, "")
    .split("\n")
    .map((line) => line.trim())
    .filter(
      (line) =>
        line !== "" && !line.includes(`"msg":"${PROGRAM_PRINTED}"`) && !/^(at |Node\.js v)/.test(line),
    );
  const start = lines.findLastIndex((line) => MESSAGE_START.test(line) || line.startsWith("{"));
  const last = MESSAGE_START.test(lines[start] ?? "") ? lines.slice(start) : lines.slice(-1);
  return extractMessage(last.join(" ")).slice(0, LINE_LENGTH_MAX);
}

function extractMessage(line: string): string {
  if (!line.startsWith("{")) return line.replace(MESSAGE_START, "");
  try {
    const record = JSON.parse(line) as Record<string, unknown>;
    const { msg, error, reason, err } = record;
    const cause = typeof err === "object" && err !== null && "message" in err ? err.message : undefined;
    return [msg, reason, error, cause].filter((part) => typeof part === "string").join(": ") || line;
  } catch {
    return line;
  }
}

function readTail(path: string): string {
  let file: number;
  try {
    file = openSync(path, "r");
  } catch {
    return "";
  }
  try {
    const { size } = fstatSync(file);
    const bytes = Buffer.alloc(Math.min(size, TAIL_BYTES));
    readSync(file, bytes, 0, bytes.length, size - bytes.length);
    return bytes.toString("utf8");
  } finally {
    closeSync(file);
  }
}
