import type { TimeStatus } from "@destiny/core/replica/clock/clock-reader";
import { CLOCK_LIMITS } from "@destiny/core/replica/execution/time/local-clock";
import type { StatusReport } from "../observability/status-report.ts";
import { formatDuration, formatReplicaNames } from "./wording.ts";

/** A sentence for each fault of the clocks or of the agreed time that the replicas report. */
export function timeWarningsOf(statuses: readonly StatusReport[]): string[] {
  const warning = (
    millisOf: (time: TimeStatus) => number | undefined,
    text: (names: string, duration: string) => string,
  ): string[] => {
    const sizeOf = ({ time }: StatusReport): number => (time && millisOf(time)) ?? 0;
    const affected = statuses.filter((status) => sizeOf(status) > 0);
    if (affected.length === 0) return [];
    const names = formatReplicaNames(affected.map(({ member }) => member)).toLowerCase();
    return [text(names, formatDuration(Math.round(Math.max(...affected.map(sizeOf)) / 1_000)))];
  };
  return [
    ...warning(
      ({ clocksDisagree }) => Number(clocksDisagree),
      () =>
        "The clocks disagree, so commands that read the time wait. While a service has scheduled commands, all its calls wait. Overloaded replicas cause this too, because they read their clocks late: check the load, and then NTP, on every machine.",
    ),
    ...warning(
      ({ jumpMillis }) => jumpMillis,
      (names, duration) =>
        `The clock of ${names} has jumped ${duration} ahead. A jump is ignored until it has lasted for ${CLOCK_LIMITS.jumpWaitMillis / 1_000} s. Check NTP.`,
    ),
    ...warning(
      ({ aheadMillis }) => aheadMillis,
      (names, duration) =>
        `The agreed time is ${duration} ahead of the clock of ${names}. If the clocks are right, the agreed time stands still until they reach it: see docs/monitoring.md.`,
    ),
  ];
}
