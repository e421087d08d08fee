// Applies the limits of a call to a user's functions, also in background steps.
import type { CallLimits } from "@destiny/core/service/interface/call-limits";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { sizeMeter } from "../../determinism/built-ins/size-meter.ts";
import { throwingSnapshot } from "./counted-errors.ts";
import { countSizeSteps } from "./counting.ts";
import { CountedCall, meter, resetMeter } from "./meter.ts";

sizeMeter.count = countSizeSteps;
sizeMeter.isEnabled = () => meter.isInstrumented;

/** The background step that is running. */
let step: { readonly limits: CallLimits; readonly onLimit: () => void; units: number } | undefined;

/** Runs code as one call. `onLimit` is called if the call has reached a limit, also if it then returns. */
export function runCall<Result>(
  limits: CallLimits,
  invocation: Pick<Invocation, "work" | "isOrdered"> | undefined,
  code: () => Result,
  onLimit?: () => void,
): Result {
  const call = new CountedCall(limits, invocation?.work, invocation?.isOrdered);
  call.begin();
  try {
    return code();
  } catch (error) {
    throw call.errorFor(error);
  } finally {
    call.end();
    if (call.failure !== undefined) onLimit?.();
  }
}

/** Runs background work, in which each run of a user's function has the limits of a call. */
export function runStep<Result>(
  limits: CallLimits,
  code: () => Result,
  onLimit: () => void = () => undefined,
): Result {
  step = { limits, onLimit, units: 0 };
  try {
    return code();
  } finally {
    step = undefined;
    // A trial that is ended by force skips the `finally` blocks inside it.
    meter.call = undefined;
    resetMeter(meter.isInstrumented);
  }
}

/** Runs a user's function outside a call. In a background step, the function has the limits of a call. */
export function runInStep<Result>(code: () => Result): Result {
  if (step === undefined) return code();
  return runCall(step.limits, { work: step, isOrdered: true }, () => throwingSnapshot(code), step.onLimit);
}

/** Whether the functions of the running background step have done as much work as one call may do. */
export function isStepFull(): boolean {
  return step !== undefined && step.units >= step.limits.workMax;
}
