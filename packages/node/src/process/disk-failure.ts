import { constants } from "node:os";

const NAMES = ["ENOSPC", "EDQUOT", "EIO"] as const;
/** Node gives the name of a system error, and LMDB its number. */
const CODES: readonly unknown[] = NAMES.flatMap((name) => [name, constants.errno[name]]);

/**
 * Whether an error, or one of its causes, is a full or failing disk. The replica then ends with status 1, after
 * which service managers start it again: the same configuration works once the disk does.
 */
export function isDiskFailure(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return ("code" in error && CODES.includes(error.code)) || isDiskFailure(error.cause);
}
