// A violation is a service's use of a forbidden built-in. It fails the call even if a library catches
// the guard's error (docs/design.md#built-ins).

import type { FunctionGuard } from "@destiny/core/service/values/function-guard";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { currentScope, inScope } from "../../program/command-scope.ts";
import { sizeMeter } from "../built-ins/size-meter.ts";
import { isCalledFrom } from "./call-sites.ts";
import { addCallerText } from "./caller-text.ts";

/** Whether a function gets a second run after a violation. */
export interface ViolationPolicy {
  /** Is told of a violation that only the first run has met. */
  readonly onCaught?: ((violation: Error) => void) | undefined;
  /** Runs the functions in place of the guard, which runs each once. */
  readonly runner?: FunctionGuard | undefined;
}

/** One run of a user's function. */
export interface Run {
  /** The run's first violation. */
  violation?: Error;
  /** Gives a time in place of the agreed one, for which the call would wait. */
  readonly provisionalTime?: () => number | undefined;
  /** What the clock shows to a function that has no agreed time. If absent, the clock throws. */
  readonly placeholderTime?: number;
}

/** The error, and the stack traces by which the guard finds the caller. */
const VIOLATION_STEPS = 6_000;

let policy: ViolationPolicy = {};
let running: Run | undefined;

/** Sets the policy for the service that runs in this process. Returns the policy before. */
export function setViolationPolicy(next: ViolationPolicy): ViolationPolicy {
  const before = policy;
  policy = next;
  return before;
}

/** Whether a function is running that fails even if it catches a violation. */
export function isCheckedRun(): boolean {
  return running !== undefined && currentScope() === "guarded service";
}

/** Notes a violation of the running function, and returns the error to throw. */
export function violation(message: string): Error {
  const error = new Error(message);
  if (running === undefined) return error;
  running.violation ??= error;
  sizeMeter.count(VIOLATION_STEPS);
  return error;
}

/** Runs code whose violations only throw. */
export function withoutNoting(code: () => void): void {
  const outer = running;
  running = undefined;
  try {
    code();
  } finally {
    running = outer;
  }
}

/** What the clock shows in a run that would otherwise wait for the agreed time. That run is discarded. */
export function provisionalTime(): number | undefined {
  return running?.provisionalTime?.();
}

/**
 * Notes that a function without an agreed time has read the clock. A run that will be repeated gets a time,
 * so that a library can fill its cache as it would in a command. Any other run gets the error.
 */
export function placeholderTime(message: string): number {
  const error = violation(message);
  if (running?.placeholderTime === undefined) throw error;
  return running.placeholderTime;
}

/** The guard through which the core runs a user's functions. */
export const VIOLATION_GUARD: FunctionGuard = {
  call: (code) => (policy.runner ? policy.runner.call(code) : runChecked({}, code)),
  pure: (code) => (policy.runner ? policy.runner.pure(code) : runChecked({}, code)),
  isComparedByNode: (callee) => isCalledFrom(/^node:internal\/util\/comparisons$/, callee),
};

/** Runs a function once, and throws its first violation. */
export function runChecked<Result>(run: Run, code: () => Result): Result {
  const outer = running;
  running = run;
  let result: Result;
  try {
    result = code();
  } catch (error) {
    running = outer;
    addCallerText(error);
    throw error instanceof DamagedStateError ? error : (run.violation ?? error);
  }
  running = outer;
  if (run.violation !== undefined) throw run.violation;
  return result;
}

/** Tells the policy of a violation that has not failed its function. */
export function reportCaught(caught: Error | undefined): void {
  if (caught !== undefined) inScope("replica", () => policy.onCaught?.(caught));
}
