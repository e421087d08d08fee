import { randomBytes, randomUUID } from "node:crypto";
import { existsSync, linkSync, rmSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import { writeNewFile } from "../files/secret-file.ts";

const TOKEN_BYTES = 32;

/**
 * Writes a file with a new bearer token, unless the file exists. Processes that do so at once all read the same
 * token afterwards. Returns whether the file was missing. Throws `ConfigurationError`.
 */
export function createTokenFile(path: string): boolean {
  if (existsSync(path)) return false;
  const draft = `${path}.${randomUUID()}`;
  writeNewFile(draft, `${randomBytes(TOKEN_BYTES).toString("hex")}\n`, 0o600);
  try {
    linkSync(draft, path);
  } catch (error) {
    if (!existsSync(path)) throw new ConfigurationError(`${path} cannot be written: ${errorText(error)}`);
  } finally {
    rmSync(draft);
  }
  return true;
}
