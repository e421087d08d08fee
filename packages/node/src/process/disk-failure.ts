import { constants } from "node:os";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { DamagedRecordError } from "@destiny/core/log/log-format";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";

const NAMES = ["ENOSPC", "EDQUOT", "EIO"] as const;
/** Node gives the name of a system error, and LMDB its number. */
const CODES: readonly unknown[] = NAMES.flatMap((name) => [name, constants.errno[name]]);

/**
 * Whether an error, or one of its causes, is a full or failing disk. The replica then ends with status 1,
 * after which service managers start it again: the same configuration works once the disk does.
 */
export function isDiskFailure(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return ("code" in error && CODES.includes(error.code)) || isDiskFailure(error.cause);
}

/**
 * Turns damage or a disk error that has prevented a start into advice for the operator. Returns other errors
 * as they are.
 */
export function withDiskAdvice(error: unknown): unknown {
  if (!(error instanceof Error) || error instanceof ConfigurationError) return error;
  const advise = (advice: string): Error => new ConfigurationError(error.message + advice, { cause: error });
  if (error instanceof DamagedStateError) return advise("");
  if (error instanceof DamagedRecordError)
    return advise(
      " Move the replica's data folder aside, check the disk, and start the replica again: it gets the state from its peers.",
    );
  if (!isDiskFailure(error)) return error;
  return advise("code" in error ? ". Free or check the disk, then start the replica again." : "");
}
