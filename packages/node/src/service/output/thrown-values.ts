// A replica reads what a call has thrown after that call: for the reply, for the log and for its operator.
import { failureText } from "@destiny/core/service/values/failure-text";
import { originalOf } from "@destiny/core/service/values/original-error";
import { countSizeSteps, meter, noteThrown, STEPS_PER_UNIT, withoutSteps } from "../realm/metering/meter.ts";
import { CAUSES_MAX } from "./error-description.ts";

/** The reads after the call take about twice as long as the counted ones. */
const READS = 3;
/** A call with fewer steps cannot have filled much memory. */
const LIGHT_STEPS_MAX = 50_000;

const heavy = new WeakSet<object>();

/** Runs a counted call. If it throws, the getters of the thrown value count as its work. */
export function countingThrown<Result>(run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    const { call, limits } = meter;
    if (call === undefined) throw error;
    if (meter.countsSizes && call.failure === undefined) countGetters(error);
    const accessSteps = limits.workMax * STEPS_PER_UNIT - call.stepsMax || 0;
    const thrown = call.failure ?? error;
    if (meter.steps + meter.sizeSteps + accessSteps > LIGHT_STEPS_MAX) heavy.add(Object(thrown));
    throw error;
  }
}

/** Whether a thrown value may hold much memory, in its members or in the frames of its stack. */
export function isHeavy(error: unknown): boolean {
  return typeof error === "string" || heavy.has(error as object);
}

function countGetters(error: unknown): void {
  const before = meter.steps + meter.sizeSteps;
  const steps = withoutSteps(() => {
    ignoringErrors(() => readTexts(error));
    return meter.steps + meter.sizeSteps - before;
  });
  if (steps > 0) ignoringErrors(() => countSizeSteps(READS * steps));
}

function readTexts(error: unknown): void {
  failureText(error);
  let next = originalOf(error);
  for (let count = 0; next instanceof Error && count <= CAUSES_MAX; count += 1) {
    for (const text of [next.name, next.message]) String(text);
    next = next.cause;
  }
}

/** A getter's error does not replace the call's. The call itself remembers a limit that it has reached. */
function ignoringErrors(code: () => void): void {
  try {
    code();
  } catch (error) {
    noteThrown(error);
  }
}
