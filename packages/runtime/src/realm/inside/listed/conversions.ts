// The listed functions are not instrumented, so they count their own conversions of a service's values.
import { numeric, printed } from "../prices/operators.ts";

/** Counts the conversion of a value to a text or a number, and returns the value. */
export function converted<Value>(value: Value): Value {
  if (typeof value === "number") return value;
  return typeof value === "string" ? numeric(value) : printed(value);
}

/** A value as a template shows it. */
export function textOf(value: unknown): string {
  return typeof value === "string" ? value : `${converted(value)}`;
}
