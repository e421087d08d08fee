import { getSystemErrorName } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import { DamagedRecordError } from "@destiny/core/log/log-format";
import { damaged } from "./data-file.ts";

/** Advice for the operator, for system errors that do not indicate a damaged file. */
const REMEDIES: Readonly<Record<string, string>> = {
  ENOSPC: "The disk is full: free some space, then start the replica again.",
  EDQUOT: "The disk quota is used up: raise it or free some space, then start the replica again.",
  EACCES:
    "Start the replica as the user who owns the file, or give that user the right to read and write it.",
  EPERM: "Start the replica as the user who owns the file, or give that user the right to read and write it.",
  EROFS: "The file system is mounted read-only: mount it writable, then start the replica again.",
  EMFILE: "Too many files are open: raise the limit (ulimit -n), then start the replica again.",
  ENFILE: "Too many files are open on this machine: close some, then start the replica again.",
  ENOMEM: "The system gives this process no more memory: raise its limit, then start the replica again.",
  EIO: "The disk does not read or write: check it, then start the replica again.",
};

/** LMDB's codes for a damaged file: MDB_PAGE_NOTFOUND to MDB_INVALID, and MDB_BAD_CHECKSUM. */
const DAMAGE_CODES: readonly number[] = [-30_797, -30_796, -30_795, -30_794, -30_793, -30_778];

/** Explains why a store's file could not be opened or read, and distinguishes damage from system errors. */
export function openingError(path: string, error: unknown): ConfigurationError {
  if (error instanceof ConfigurationError) return error;
  const message = errorText(error);
  const code = codeOf(error);
  if (code === null || DAMAGE_CODES.includes(Number(code)))
    return damaged(path, message.replace(/^The log is damaged: |\.$/g, ""));
  const remedy = REMEDIES[code] ?? "The file may well be sound: leave it where it is, and mend the cause.";
  return new ConfigurationError(`The store's file ${path} cannot be used: ${message}. ${remedy}`, {
    cause: error,
  });
}

/** Runs an operation on the file, and converts any error into advice for the operator. */
export function withAdvice<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw openingError(path, error);
  }
}

/** The name of a system error or the number of an LMDB error; null for any other error. */
function codeOf(error: unknown): string | null {
  if (error instanceof DamagedRecordError || !(error instanceof Error) || !("code" in error)) return null;
  const { code } = error;
  // Node's own `ERR_` codes mean that the data read was invalid, which counts as damage.
  if (typeof code === "string") return code.startsWith("ERR_") ? null : code;
  if (typeof code !== "number") return null;
  return code > 0 ? getSystemErrorName(-code) : String(code);
}
