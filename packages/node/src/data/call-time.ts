import { TICKS_PER_MILLI } from "@destiny/core/kernel/ids";
import type { RecentCall } from "@destiny/runtime/determinism/output/recent-calls";
import type { CallRow } from "./data-report.ts";

/** A call that runs this long after its own time was missed, or has waited for a quorum. */
const LATE_MILLIS = 2_000;

/**
 * When a call was made. This machine's clock tells that only for a call that has run at once. The order has no time for
 * most calls, so a late one gets the time of its caller's clock, and is marked because a caller can state any time.
 */
export function timeOfCall({ at, occasion: { time, timestamp } }: RecentCall): Pick<CallRow, "at" | "late"> {
  const isAgreed = typeof time === "number";
  const own = isAgreed ? time : timestamp && Math.floor(timestamp / TICKS_PER_MILLI);
  if (!own || (at !== null && at - own < LATE_MILLIS)) return { at };
  return { at: own, late: { clock: isAgreed ? "agreed" : "caller", ranAt: at } };
}
