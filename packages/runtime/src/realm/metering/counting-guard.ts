// A realm has its own copy of this module, as of counting.ts.
import { freezeClass } from "@destiny/core/service/values/freeze-class";
import type { FunctionGuard } from "@destiny/core/service/values/function-guard";
import { isStepFull, runInStep } from "./budgets.ts";
import { countSizeSteps, countSteps } from "./counting.ts";
import { noteThrown, meter as sharedMeter } from "./meter.ts";

const meter = sharedMeter;

/** The guard of a realm: a function that has reached a limit fails, whatever it returns. */
export function countingGuard(inner: FunctionGuard): FunctionGuard {
  const pure = checked(inner.pure);
  const guard: FunctionGuard = {
    ...inner,
    call: checked(inner.call),
    pure: (code) => (meter.call === undefined ? runInStep(() => pure(code)) : pure(code)),
    count(steps) {
      meter.accesses += 1;
      countSteps(steps);
    },
    countSize: countSizeSteps,
    countsSizes: () => meter.call !== undefined,
    isStepFull,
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
