// Libraries cache what they conclude from the clock or from an error of the guard. Where replicas can have different
// caches, as outside the realm, a run that has met either is discarded, and the second run counts.

import type { Invocation } from "@destiny/core/service/interface/invocation";
import type { FunctionGuard } from "@destiny/core/service/values/function-guard";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { inScope } from "../../program/command-scope.ts";
import { type Run, reportCaught, runChecked } from "./violations.ts";

/** Not 0, which a library may take for an empty cache. */
const PLACEHOLDER_TIME = 1;
const DISCARDED = new Error("the call has read a provisional time, and runs again");

let invocation: Invocation | undefined;
/** The violation because of which the next call is a repetition. */
let repeated: Error | undefined;

/** Names the replica's own invocation, through which the following call can be repeated. */
export function repeatThrough(next: Invocation | undefined): void {
  invocation = next;
}

/** The `runner` of a policy that gives functions a second run. */
export const SECOND_RUN: FunctionGuard = {
  call(code) {
    let hasProvisionalTime = false;
    const run: Run = {
      provisionalTime() {
        const time = invocation?.provisionalTime?.();
        if (time === undefined) return undefined;
        hasProvisionalTime = true;
        return time > 0 ? time : inScope("replica", () => Date.now());
      },
    };
    const earlier = repeated;
    repeated = undefined;
    try {
      const result = runChecked(run, code);
      if (hasProvisionalTime) throw DISCARDED;
      return result;
    } finally {
      const isDiscarded = run.violation !== undefined || hasProvisionalTime;
      if (isDiscarded && invocation?.repeat?.() === true) repeated = run.violation;
      else if (run.violation === undefined) reportCaught(earlier);
    }
  },
  pure(code) {
    const first: Run = { placeholderTime: PLACEHOLDER_TIME };
    try {
      return runChecked(first, code);
    } catch (error) {
      if (first.violation === undefined || error instanceof DamagedStateError) throw error;
    }
    const result = runChecked({}, code);
    reportCaught(first.violation);
    return result;
  },
};
