// A replica reads what a call has thrown after that call: for the reply, for the log and for its operator.
import { types } from "node:util";
import { ERROR_SNAPSHOTS } from "@destiny/core/service/values/error-snapshots";
import { LAST_LINE } from "@destiny/core/service/values/failure-details";
import { CALLER_TEXT, failureText } from "@destiny/core/service/values/failure-text";
import { originalOf, withOriginal } from "@destiny/core/service/values/original-error";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { CAUSES_MAX } from "../../determinism/output/error-description.ts";
import { copyFrames, HIDDEN_CAUSES } from "../../determinism/output/hidden-stacks.ts";
import { HEAVY_ERRORS, withoutGetters } from "../../determinism/output/thrown-values.ts";
import { countSizeSteps, stepsMaxOf } from "./counting.ts";
import { meter, noteThrown, STEPS_PER_UNIT, withoutSteps } from "./meter.ts";

/** A call with fewer steps cannot have filled much memory. */
const LIGHT_STEPS_MAX = 50_000;

/** Counts the getters of what a call has thrown as the call's work, and returns the value to throw on. */
export function countThrown(error: unknown): unknown {
  const { call, limits } = meter;
  if (call === undefined) return error;
  const snapshot = countedSnapshot(call.failure ?? error);
  // Even `instanceof` runs the code of a proxy.
  const passed = inheritsFromProxy(error) ? snapshot : error;
  const accessSteps = limits.workMax * STEPS_PER_UNIT - stepsMaxOf(call) || 0;
  const thrown = call.failure ?? passed;
  if (meter.steps + meter.sizeSteps + accessSteps > LIGHT_STEPS_MAX) HEAVY_ERRORS.add(Object(thrown));
  return passed;
}

/** Runs a counted function of a background step, and throws the snapshot of its error. */
export function throwingSnapshot<Result>(run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    throw error instanceof DamagedStateError ? error : countedSnapshot(error);
  }
}

/** The steps of getters count as size steps. */
function countedSnapshot(error: unknown): unknown {
  if (Object(error) !== error) return error;
  const before = meter.steps + meter.sizeSteps;
  const { snapshot, steps } = withoutSteps(() => ({
    snapshot: takeSnapshot(error as object),
    steps: meter.steps + meter.sizeSteps - before,
  }));
  if (steps > 0) ignoringErrors(() => countSizeSteps(steps));
  return snapshot;
}

function inheritsFromProxy(value: unknown): boolean {
  for (let next = value; Object(next) === next; next = Object.getPrototypeOf(next))
    if (types.isProxy(next)) return true;
  return false;
}

/**
 * Copies all that a replica reads of a thrown value, which runs its getters, and registers the copy as its
 * snapshot. The copy has no getter, proxy or class of the service.
 */
function takeSnapshot(error: object): object {
  ERROR_SNAPSHOTS.delete(error);
  const text = failureText(error);
  const copy = copyOf(error, CAUSES_MAX) as object;
  if (copy instanceof Error) {
    const line = ignoringErrors(() => Reflect.get(error, LAST_LINE));
    Object.assign(copy, { [CALLER_TEXT]: text, [LAST_LINE]: line });
    const original = originalOf(error);
    if (original !== error) withOriginal(copy, copyOf(original, CAUSES_MAX));
  }
  ERROR_SNAPSHOTS.set(error, copy);
  return copy;
}

function copyOf(value: unknown, causes: number): unknown {
  if (!ignoringErrors(() => value instanceof Error))
    return Object(value) === value ? Object(withoutGetters(value)) : value;
  const error = value as Error;
  const copy: Error = Object.create(Error.prototype);
  for (const key of ["name", "message", "stack"] as const) {
    const text: unknown = ignoringErrors(() => error[key]);
    Object.defineProperty(copy, key, { value: typeof text === "string" ? text : "", writable: true });
  }
  copyFrames(error, copy);
  if (causes > 0)
    copy.cause = copyOf(HIDDEN_CAUSES.get(error) ?? ignoringErrors(() => error.cause), causes - 1);
  return copy;
}

/** A getter's error does not replace the call's. The call itself remembers a limit that it has reached. */
function ignoringErrors<Result>(code: () => Result): Result | undefined {
  try {
    return code();
  } catch (error) {
    noteThrown(error);
    return undefined;
  }
}
