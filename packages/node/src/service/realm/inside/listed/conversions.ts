// The listed functions are not instrumented, so they count their own conversions of a service's values.
import { countSizeSteps, meter, withoutSteps } from "../../metering/meter.ts";
import { bigIntSteps } from "../metering/built-in-costs.ts";

const ITEM_STEPS = 30;

/** Counts the conversion of a value to a text or a number, and returns the value. */
export function converted<Value>(value: Value): Value {
  if (meter.countsSizes && meter.call !== undefined && typeof value !== "number") countParts(value, []);
  return value;
}

/** A value as a template shows it. */
export function textOf(value: unknown): string {
  return typeof value === "string" ? value : `${converted(value)}`;
}

/** A list counts at each of its places, and its text is copied once for each list around it. */
function countParts(value: unknown, outer: unknown[]): void {
  if (typeof value === "string") countSizeSteps(ITEM_STEPS / 2 + value.length * (1 + outer.length / 8));
  else if (typeof value === "bigint") countSizeSteps(20 * bigIntSteps(value));
  else if (ArrayBuffer.isView(value)) countSizeSteps(4 * value.byteLength);
  else if (Array.isArray(value) && !outer.includes(value)) {
    const length = withoutSteps(() => value.length);
    countSizeSteps((ITEM_STEPS + outer.length) * (length + 1));
    outer.push(value);
    for (let at = 0; at < length; at += 1)
      countParts(
        withoutSteps(() => Reflect.getOwnPropertyDescriptor(value, at)?.value),
        outer,
      );
    outer.pop();
  }
}
