import { performance } from "node:perf_hooks";

const { timeOrigin } = performance;

/** Milliseconds since 1970, with their fractions: to be compared between processes of one machine. */
export function wallClock(): number {
  return timeOrigin + performance.now();
}
