import { epochNumberOf } from "@destiny/node/live/epoch-of-status";
import type { StatusReport } from "@destiny/node/observability/status-report";

/** A quorum that is still missing this long after the first sign of an epoch is reported as missing. */
const CHANGE_MILLIS_MAX = 15_000;

/** The newest epoch of which the page has seen a sign. */
export interface SeenEpoch {
  readonly number: number;
  /** Until when it counts as beginning, by the server's clock. */
  readonly beginsUntil: number;
}

type Status = Pick<StatusReport, "epoch" | "change">;

/** Takes note of the statuses of one report. A change for which all required replicas are ready ends its epoch. */
export function seeEpoch(seen: SeenEpoch | null, statuses: readonly Status[], at: number): SeenEpoch | null {
  if (statuses.length === 0) return seen;
  const known = seen ?? { number: Math.min(...statuses.map(epochNumberOf)), beginsUntil: 0 };
  const number = Math.max(...statuses.map((status) => epochNumberOf(status) + (isEnding(status) ? 1 : 0)));
  return number > known.number ? { number, beginsUntil: at + CHANGE_MILLIS_MAX } : known;
}

/** The number of the epoch that begins at this time, if any. */
export function beginningEpochOf(seen: SeenEpoch | null, at: number): number | undefined {
  return seen !== null && at < seen.beginsUntil ? seen.number : undefined;
}

function isEnding({ change }: Status): boolean {
  return typeof change?.required === "number" && (change.ready ?? 0) >= change.required;
}
