import { type Stats, statSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { Shape, ShapeError } from "@destiny/core/kernel/json-shape";
import { readText } from "@destiny/system/files/read-text";
import { createDurably } from "@destiny/system/files/writing";
import { isGroupOurs } from "./own-group.ts";

const FORMAT = 1;

/** Writes a durable file that only its owner can read. Throws `ConfigurationError` if the file exists. */
export function writeKeyFile(path: string, fields: object): void {
  const text = `${JSON.stringify({ format: FORMAT, ...fields }, undefined, 2)}\n`;
  try {
    createDurably(path, text, 0o600);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    throw new ConfigurationError(
      `${path} exists: take another directory, a signer's keys are never used twice`,
    );
  }
}

/**
 * Throws `ConfigurationError` if the file is missing, open to others, or not as written. No message quotes
 * the file, which holds secrets.
 */
export function readKeyFile<T>(path: string, remedy: string, parse: (fields: Shape) => T): T {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw new ConfigurationError(`${path} is missing: ${remedy}`);
  if (isOpenToOthers(found)) throw new ConfigurationError(`${path} is open to others: chmod 600 it`);
  try {
    const fields = new Shape(path, JSON.parse(readText(path, remedy)));
    fields.integer("format", FORMAT, FORMAT);
    return parse(fields);
  } catch (error) {
    if (error instanceof SyntaxError) throw new ConfigurationError(`${path} is not JSON: ${remedy}`);
    if (error instanceof ShapeError) throw new ConfigurationError(`${error.message}: ${remedy}`);
    throw error;
  }
}

/** Whether the mode of a file or folder gives another user any access. */
export function isOpenToOthers({ mode, gid }: Stats): boolean {
  return (mode & 0o007) !== 0 || ((mode & 0o070) !== 0 && !isGroupOurs(gid));
}
