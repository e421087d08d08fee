import { runInNewContext } from "node:vm";
import { invariant } from "@destiny/core/kernel/invariant";
import type { Convertible, StoreRead } from "@destiny/core/service/versions/convertible";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { inScope } from "./command-scope.ts";
import { withDeterminismGuard } from "./determinism-guard.ts";
import { runGuarded } from "./guarded-invocation.ts";

/** How long the trial of a conversion may read the state. A trial that is still running after twice this time is ended by force. */
const TRIAL_MILLIS_MAX = 1_000;
/** Characters of an error's text that a report shows. */
const TEXT_MAX = 500;

/** Converts a service's data for a later version, under the guard of a command. Returns why the conversion has failed and changed nothing, or null. */
export function runConversion(running: Convertible, version: string): string | null {
  let commit: () => void;
  try {
    commit = guarded(() => running.prepare(version));
  } catch (error) {
    return failureOf(error, version);
  }
  commit();
  return null;
}

/** Runs a conversion for a limited time, and discards the result. Returns why the conversion has failed, or null. */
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
  // The forced end skips all `finally` blocks, so no read of the replica's store may begin shortly before.
  const read: StoreRead = (run) => {
    if (inScope("replica", () => performance.now()) > deadline) throw tooSlow;
    isReading = true;
    const value = run();
    isReading = false;
    return value;
  };
  try {
    const trial = (): unknown => running.prepare(version, read);
    guarded(() => runInNewContext("trial()", { trial }, { timeout: 2 * millis, displayErrors: false }));
  } catch (error) {
    const wasForced = (error as { code?: unknown } | null)?.code === "ERR_SCRIPT_EXECUTION_TIMEOUT";
    invariant(!(wasForced && isReading), "a read of the store that ends within the time of a trial");
    return failureOf(wasForced ? tooSlow : error, version);
  }
  return null;
}

/** A cluster below feature level 3 has no guard installed. A conversion has no agreed time and no random numbers. */
function guarded<Result>(run: () => Result): Result {
  return withDeterminismGuard(() => runGuarded(undefined, run));
}

function failureOf(error: unknown, version: string): string {
  // A local fault must not decide the fate of a change.
  if (error instanceof DamagedStateError) throw error;
  return `the conversion of the data to version ${version} failed: ${textOf(error)}`;
}

function textOf(error: unknown): string {
  try {
    const text = error instanceof Error ? String(error.message) : String(error);
    return text.slice(0, TEXT_MAX).replaceAll(/\p{C}/gu, " ");
  } catch {
    return "convert threw a value that has no text";
  }
}
