import { runInNewContext } from "node:vm";
import { InvariantViolation, invariant } from "@destiny/core/kernel/invariant";
import type { Convertible, StoreRead, Supervisor } from "@destiny/core/service/versions/convertible";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { inScope } from "../../program/command-scope.ts";
import { observed } from "../output/function-observer.ts";
import { withDeterminismGuard } from "./determinism-guard.ts";
import { runGuarded } from "./guarded-invocation.ts";
import { VIOLATION_GUARD } from "./violations.ts";

/**
 * After this time, the trial of a conversion that reads no new entries counts as an endless loop. Code that
 * reads no entry at all is ended by force after twice this time.
 */
const TRIAL_MILLIS_MAX = 1_000;
/** A trial that lacks the processor gets at most this many times its time. */
const STARVED_FACTOR_MAX = 16;
/** A trial that reads a whole state has that time for each part of this size. */
const TRIAL_BYTES = 1_048_576;
/** Characters of an error's text that a report shows. */
const ERROR_TEXT_LENGTH_MAX = 500;

/**
 * Converts a service's data for a later version, under the same guard as a command. Returns null on success.
 * Otherwise returns the reason, and the data is unchanged.
 */
export function runConversion(running: Convertible, version: string): string | null {
  let commit: () => void;
  try {
    commit = runUnderGuard(version, () => running.prepare(version));
  } catch (error) {
    return describeFailure(error, version);
  }
  commit();
  return null;
}

/**
 * Runs a conversion, and discards the result. Returns why the conversion has failed, or null. Counts and
 * bytes limit its size. Time only ends an endless loop: a conversion that still reads new entries after
 * `millis` is tried again for twice as long.
 */
export function tryConversion(
  running: Convertible,
  version: string,
  millis: number = TRIAL_MILLIS_MAX,
): string | null {
  const supervise: Supervisor = (attempt, bytes = 0) =>
    supervised(millis * Math.max(1, Math.ceil(bytes / TRIAL_BYTES)), attempt);
  try {
    runUnderGuard(version, () => running.prepare(version, supervise));
  } catch (error) {
    if (error instanceof InvariantViolation) throw error;
    return describeFailure(error, version);
  }
  return null;
}

/** Runs a part of the check of the data like a trial. Returns why that part has not ended, or null. */
export function tryCheck(attempt: (read: StoreRead) => void): string | null {
  try {
    observed("the check of the data", () =>
      withDeterminismGuard(() => supervised(TRIAL_MILLIS_MAX, attempt)),
    );
    return null;
  } catch (error) {
    if (error instanceof InvariantViolation || error instanceof DamagedStateError) throw error;
    return `the check of the data failed: ${errorText(error)}`;
  }
}

function supervised<Result>(millis: number, attempt: (read: StoreRead) => Result): Result {
  for (let allowed = millis; ; allowed *= 2) {
    const ended = attemptFor(allowed, allowed < STARVED_FACTOR_MAX * millis ? millis / 2 : 0, attempt);
    if (ended !== null) return ended.result;
  }
}

/**
 * Runs an attempt for a limited time. Returns null if the attempt was ended, but has read a new entry in the
 * second half of that time. A conversion may read only so many entries, so that cannot happen for ever.
 * Also returns null if it has had the processor for less than `busyMillisMin` since that read, as on an
 * overloaded machine. Otherwise an attempt that was ended throws.
 */
function attemptFor<Result>(
  millis: number,
  busyMillisMin: number,
  attempt: (read: StoreRead) => Result,
): { result: Result } | null {
  const endless = new Error(
    "the conversion has not ended, and reads no further entries: end the endless loop",
  );
  const clock = (): number => inScope("replica", () => performance.now());
  const start = clock();
  const names = new Set<string>();
  let isReading = false;
  let progressMillis = 0;
  let busyAtProgress = busyMillis();
  // The timeout that forces the end skips all `finally` blocks, and must not interrupt a read of the
  // replica's store. So reads are refused from half of that timeout on.
  const read: StoreRead = (run, name) => {
    const elapsed = clock() - start;
    if (!names.has(name)) {
      progressMillis = elapsed;
      busyAtProgress = busyMillis();
    }
    names.add(name);
    if (elapsed > millis) throw endless;
    isReading = true;
    const value = run();
    isReading = false;
    return value;
  };
  try {
    const trial = (): Result => attempt(read);
    const options = { timeout: 2 * millis, displayErrors: false };
    return { result: runGuarded(undefined, () => runInNewContext("trial()", { trial }, options)) };
  } catch (error) {
    const wasForced = (error as { code?: unknown } | null)?.code === "ERR_SCRIPT_EXECUTION_TIMEOUT";
    if (!wasForced && error !== endless) throw error;
    invariant(!isReading, "a read of the store that ends within the time of a trial");
    if (progressMillis > millis / 2 || busyMillis() - busyAtProgress < busyMillisMin) return null;
    throw endless;
  }
}

/** The processor time of this thread. */
function busyMillis(): number {
  const { user, system } = inScope("replica", () => process.threadCpuUsage());
  return (user + system) / 1_000;
}

/**
 * Runs a conversion under the determinism guard, without agreed time or random numbers. The guard is
 * installed for the call if necessary, because a process whose service is in the realm runs without it.
 */
function runUnderGuard<Result>(version: string, run: () => Result): Result {
  return observed(`the conversion to version ${version}`, () =>
    withDeterminismGuard(() => runGuarded(undefined, () => VIOLATION_GUARD.pure(run))),
  );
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
