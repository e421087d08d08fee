import { DestinyError } from "../errors.ts";
import type { CallOptions } from "../transport.ts";

const NEEDS_STORE =
  "the cluster does not know this call. Ranges, revisions, transactions, watches and leases need the built-in key-value store";

/** The operation has only added keys to the store's index, and must be sent again. */
export class StillIndexing extends Error {
  override readonly name = "StillIndexing";
}

/**
 * Tries a call of the store until the index is complete. A call's own `timeoutMillis` bounds all tries
 * together; the connection's bounds each.
 */
export async function untilIndexed<T>(
  attempt: (options: CallOptions) => Promise<T>,
  options: CallOptions,
): Promise<T> {
  const deadline = options.timeoutMillis === undefined ? null : performance.now() + options.timeoutMillis;
  for (let each = options; ;) {
    try {
      return await attempt(each);
    } catch (error) {
      if (!(error instanceof StillIndexing)) throw explained(error);
    }
    if (deadline !== null) each = { ...options, timeoutMillis: millisUntil(deadline) };
  }
}

function millisUntil(deadline: number): number {
  const left = Math.ceil(deadline - performance.now());
  if (left > 0) return left;
  throw new DestinyError(
    "TIMEOUT",
    "the store is still building its index of keys. Try again: the build goes on where it stopped",
  );
}

function explained(error: unknown): unknown {
  if (!(error instanceof DestinyError) || error.code !== "UNKNOWN_OPERATION") return error;
  return new DestinyError("UNSUPPORTED", NEEDS_STORE, {
    cause: error.cause,
    mayHaveExecuted: error.mayHaveExecuted,
  });
}
