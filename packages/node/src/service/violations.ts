// A violation is a service's use of a forbidden built-in. Libraries catch the guard's error and cache what
// they conclude from it, so only a second run shows what a function does at every replica
// (docs/adr/libraries.md).

import type { FunctionGuard } from "@destiny/core/service/function-guard";
import type { Invocation } from "@destiny/core/service/invocation";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { currentScope, inScope } from "./built-ins/command-scope.ts";

/** How the guard treats violations that a service catches. */
export interface ViolationPolicy {
  /** Whether the cluster has the rule `caughtViolations`. */
  readonly isStrict: boolean;
  /** Is told of a violation that has not failed its function. Absent in tests, which repeat no run. */
  readonly onCaught?: (violation: Error) => void;
}

/** One run of a user's function. */
interface Run {
  /** The run's first violation. */
  violation: Error | undefined;
  hasProvisionalTime: boolean;
  /** Whether this is the first run of a function that changes nothing, and a violation leads to a second. */
  readonly hasSecondRun: boolean;
}

/** Not 0, which a library may take for an empty cache. */
const PLACEHOLDER_TIME = 1;
const DISCARDED = new Error("the call has read a provisional time, and runs again");

let policy: ViolationPolicy = { isStrict: false };
let running: Run | undefined;
let invocation: Invocation | undefined;
/** The violation because of which the next call is a repetition. */
let repeated: Error | undefined;

/** Sets the policy for the service that runs in this process. Returns the policy before. */
export function setViolationPolicy(next: ViolationPolicy): ViolationPolicy {
  const before = policy;
  policy = next;
  return before;
}

/** Names the replica's own invocation, through which the following call can be repeated. */
export function repeatThrough(next: Invocation | undefined): void {
  invocation = next;
}

/** Whether a function is running that fails even if it catches a violation. */
export function isStrictRun(): boolean {
  return policy.isStrict && running !== undefined && currentScope() === "guarded service";
}

/** Notes a violation of the running function, and returns the error to throw. */
export function violation(message: string): Error {
  const error = new Error(message);
  if (running !== undefined) running.violation ??= error;
  return error;
}

/** Runs code whose violations only throw. */
export function withoutNoting(code: () => void): void {
  within(undefined, code);
}

/** What the clock shows in a run that would otherwise wait for the agreed time. That run is discarded. */
export function provisionalTime(): number | undefined {
  const time = policy.isStrict ? invocation?.provisionalTime?.() : undefined;
  if (time === undefined || running === undefined) return undefined;
  running.hasProvisionalTime = true;
  return time > 0 ? time : inScope("replica", () => Date.now());
}

/**
 * Notes that a function without an agreed time has read the clock. A run that will be repeated gets a time,
 * so that a library can fill its cache as it would in a command. Any other run gets the error.
 */
export function placeholderTime(message: string): number {
  const error = violation(message);
  if (running?.hasSecondRun !== true) throw error;
  return PLACEHOLDER_TIME;
}

/** The guard through which the core runs a user's functions. */
export const VIOLATION_GUARD: FunctionGuard = {
  call(code) {
    const run = newRun();
    const earlier = repeated;
    repeated = undefined;
    try {
      return runChecked(run, code);
    } finally {
      if (isDiscarded(run) && invocation?.repeat?.() === true) repeated = run.violation;
      else if (run.violation === undefined) reportCaught(earlier);
    }
  },
  pure(code) {
    const first = newRun(policy.isStrict && policy.onCaught !== undefined);
    try {
      return runChecked(first, code);
    } catch (error) {
      if (!isDiscarded(first) || !first.hasSecondRun || error instanceof DamagedStateError) throw error;
    }
    const result = runChecked(newRun(), code);
    reportCaught(first.violation);
    return result;
  },
};

function newRun(hasSecondRun = false): Run {
  return { violation: undefined, hasProvisionalTime: false, hasSecondRun };
}

function isDiscarded(run: Run): boolean {
  return policy.isStrict && (run.violation !== undefined || run.hasProvisionalTime);
}

function runChecked<Result>(run: Run, code: () => Result): Result {
  let result: Result;
  try {
    result = within(run, code);
  } catch (error) {
    throw policy.isStrict && !(error instanceof DamagedStateError) ? (run.violation ?? error) : error;
  }
  if (isDiscarded(run)) throw run.violation ?? DISCARDED;
  reportCaught(run.violation);
  return result;
}

function within<Result>(run: Run | undefined, code: () => Result): Result {
  const outer = running;
  running = run;
  try {
    return code();
  } finally {
    running = outer;
  }
}

function reportCaught(caught: Error | undefined): void {
  if (caught !== undefined) inScope("replica", () => policy.onCaught?.(caught));
}
