// The process and each realm have their own copy of this module, because V8 inlines no function of another realm.
import { type CountedCall, exceed, STEPS_PER_UNIT, meter as sharedMeter } from "./meter.ts";

const meter = sharedMeter;
const UNIT = STEPS_PER_UNIT;

/** The steps for which the running call's accesses and sizes so far have left room. */
export function stepsMaxOf({ failure, limits, work, unitsBefore }: CountedCall): number {
  if (failure !== undefined) return -1;
  const excess = Math.max(0, meter.sizeSteps - meter.sizeRoom);
  return (limits.workMax - (work.units - unitsBefore)) * UNIT - excess;
}

/** Counts work outside the service's own code. Throws at the limit, and does nothing outside a counted call. */
export function countSteps(steps: number): void {
  const { call } = meter;
  if (call === undefined) return;
  if (steps > 0) meter.steps += Math.ceil(Math.min(steps, Number.MAX_SAFE_INTEGER));
  checkSteps(call);
}

/** As {@link countSteps}, for steps that grow with the size of a value. */
export function countSizeSteps(steps: number): void {
  const { call } = meter;
  if (call === undefined) return;
  if (steps > 0) meter.sizeSteps += Math.ceil(Math.min(steps, Number.MAX_SAFE_INTEGER));
  checkSteps(call);
}

function checkSteps(call: CountedCall): void {
  meter.stepsMax = stepsMaxOf(call);
  if (meter.steps > meter.stepsMax) exceed("workMax");
}
