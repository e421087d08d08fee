import { runInNewContext } from "node:vm";
import { invariant } from "@destiny/core/kernel/invariant";
import type { Convertible, StoreRead } from "@destiny/core/service/versions/convertible";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { inScope } from "./built-ins/command-scope.ts";
import { withDeterminismGuard } from "./determinism-guard.ts";
import { runGuarded } from "./guarded-invocation.ts";

/**
 * How long the trial of a conversion may read the state. A trial that is still running after twice this time
 * is ended by force.
 */
const TRIAL_MILLIS_MAX = 1_000;
/** Characters of an error's text that a report shows. */
const ERROR_TEXT_LENGTH_MAX = 500;

/**
 * Converts a service's data for a later version, under the same guard as a command. Returns null on success.
 * Otherwise returns the reason, and the data is unchanged.
 */
export function runConversion(running: Convertible, version: string): string | null {
  let commit: () => void;
  try {
    commit = runUnderGuard(() => running.prepare(version));
  } catch (error) {
    return describeFailure(error, version);
  }
  commit();
  return null;
}

/**
 * Runs a conversion for a limited time, and discards the result. Returns why the conversion has failed, or
 * null.
 */
export function tryConversion(
  running: Convertible,
  version: string,
  millis: number = TRIAL_MILLIS_MAX,
): string | null {
  const tooSlow = new Error(
    `the conversion has not ended after ${millis} ms: end any endless loop, and convert large data by ordinary commands`,
  );
  const deadline = performance.now() + millis;
  let isReading = false;
  // The timeout that forces the end skips all `finally` blocks, and must not interrupt a read of the
  // replica's store. So reads are refused from half of that timeout on.
  const read: StoreRead = (run) => {
    if (inScope("replica", () => performance.now()) > deadline) throw tooSlow;
    isReading = true;
    const value = run();
    isReading = false;
    return value;
  };
  try {
    const trial = (): unknown => running.prepare(version, read);
    runUnderGuard(() => runInNewContext("trial()", { trial }, { timeout: 2 * millis, displayErrors: false }));
  } catch (error) {
    const wasForced = (error as { code?: unknown } | null)?.code === "ERR_SCRIPT_EXECUTION_TIMEOUT";
    invariant(!(wasForced && isReading), "a read of the store that ends within the time of a trial");
    return describeFailure(wasForced ? tooSlow : error, version);
  }
  return null;
}

/**
 * Runs a conversion under the determinism guard, without agreed time or random numbers. The guard is
 * installed for the call if necessary, because a cluster below feature level 3 runs without it.
 */
function runUnderGuard<Result>(run: () => Result): Result {
  return withDeterminismGuard(() => runGuarded(undefined, run));
}

function describeFailure(error: unknown, version: string): string {
  // Damage to this replica's disk stops the replica. It must not count as a failed conversion, which would
  // cancel the change here and not at the other replicas.
  if (error instanceof DamagedStateError) throw error;
  return `the conversion of the data to version ${version} failed: ${errorText(error)}`;
}

function errorText(error: unknown): string {
  try {
    const text = error instanceof Error ? String(error.message) : String(error);
    return text.slice(0, ERROR_TEXT_LENGTH_MAX).replaceAll(/\p{C}/gu, " ");
  } catch {
    return "convert threw a value that has no text";
  }
}
