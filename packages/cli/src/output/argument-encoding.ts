import { isUtf8 } from "node:buffer";
import { existsSync, readFileSync } from "node:fs";
import { UsageError } from "./failure.ts";

const COMMAND_LINE = "/proc/self/cmdline";

/**
 * Refuses an argument that is not UTF-8. Node replaces such bytes by U+FFFD, so different keys would become
 * one. Only Linux shows the original bytes, which tell a replacement from a typed U+FFFD.
 */
export function checkArgumentEncoding(args: readonly string[]): void {
  const index = args.findIndex((each) => each.includes("\ufffd"));
  if (index === -1 || !existsSync(COMMAND_LINE) || isUtf8(readFileSync(COMMAND_LINE))) return;
  throw new UsageError(
    `argument ${index + 1} is not UTF-8: set the terminal to UTF-8, or save the script as UTF-8`,
  );
}
