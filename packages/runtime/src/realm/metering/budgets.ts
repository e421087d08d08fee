// Applies the limits of a call to a user's functions, also in background steps.
import type { CallLimits } from "@destiny/core/service/interface/call-limits";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { freezeClass } from "@destiny/core/service/values/freeze-class";
import type { FunctionGuard } from "@destiny/core/service/values/function-guard";
import { sizeMeter } from "../../determinism/built-ins/size-meter.ts";
import { throwingSnapshot } from "./counted-errors.ts";
import { CountedCall, countSizeSteps, countSteps, meter, noteThrown, resetMeter } from "./meter.ts";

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

/** The guard of a realm: a function that has reached a limit fails, whatever it returns. */
export function countingGuard(inner: FunctionGuard): FunctionGuard {
  const pure = checked(inner.pure);
  const guard: FunctionGuard = {
    ...inner,
    call: checked(inner.call),
    pure: (code) =>
      step === undefined || meter.call !== undefined ? pure(code) : inStep(step, () => pure(code)),
    count(steps) {
      meter.accesses += 1;
      countSteps(steps);
    },
    countSize: countSizeSteps,
    countsSizes: () => meter.call !== undefined,
    isStepFull: () => step !== undefined && step.units >= step.limits.workMax,
  };
  freezeClass(guard);
  return guard;
}

function checked(run: FunctionGuard["call"]): FunctionGuard["call"] {
  return (code) => {
    try {
      const result = run(code);
      countSteps(0);
      return result;
    } catch (error) {
      noteThrown(error);
      throw error;
    }
  };
}

function inStep<Result>(running: NonNullable<typeof step>, code: () => Result): Result {
  const invocation = { work: running, isOrdered: true };
  return runCall(running.limits, invocation, () => throwingSnapshot(code), running.onLimit);
}
