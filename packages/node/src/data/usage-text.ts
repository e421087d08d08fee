// How `destiny data` and the live page write what calls have used. The page imports this file.
import type { CallUsage } from "@destiny/core/service/values/work";
import { formatDuration } from "../live/wording.ts";
import type { LiveQueryReport } from "../observability/live-query-report.ts";
import type { CallRow, FunctionRow } from "./data-report.ts";

/** The columns of the list of functions, between the name and the share of the limit. */
export const FUNCTION_COLUMNS: readonly (readonly [heading: string, cell: (row: FunctionRow) => string])[] = [
  ["Calls", ({ calls }) => countText(calls)],
  ["Failed", ({ failed }) => countText(failed)],
  ["Total time", ({ millis }) => timeText(millis)],
  ["Mean time", ({ millis, calls }) => timeText(millis / calls)],
  ["Longest", ({ millisMax }) => timeText(millisMax)],
  ["Mean rows", ({ rowsRead, calls }) => countText(rowsRead / calls)],
  ["Most rows", ({ rowsReadMax }) => countText(rowsReadMax)],
];

/** The columns of the list of live queries, between the name and {@link personalText}. */
export const LIVE_COLUMNS: readonly (readonly [heading: string, cell: (row: LiveQueryReport) => string])[] = [
  ["Watchers here", ({ watchers }) => countText(watchers)],
  ["Results", ({ results }) => countText(results)],
  ["Runs", ({ runs }) => countText(runs)],
];

/** The sentence below the list of live queries. */
export function watchersText(replica: number): string {
  return `These counts are of replica ${replica} alone. Each client watches at only some replicas, so the cluster may have more watchers.`;
}

/** Whose time a call has that has run late. */
export function lateText({ at, late }: CallRow): string | undefined {
  if (late === undefined || at === null) return undefined;
  const clock = late.clock === "agreed" ? "the agreed time" : "by the caller's clock";
  return `${clock}; ${late.ranAt === null ? "replayed here" : `ran here ${formatDuration(Math.round((late.ranAt - at) / 1_000))} later`}`;
}

/** The members of its context that make a query personal. */
export function personalText({ personalBy }: LiveQueryReport): string {
  const texts: Record<string, string> = {
    caller: "caller or user",
    now: "now (each watcher takes a slot a second)",
  };
  return (
    personalBy.map((member) => (Object.hasOwn(texts, member) ? texts[member] : member)).join(", ") ||
    "nothing"
  );
}

/** A share of the limit of work. */
export function shareText(share: number | undefined): string {
  if (share === undefined) return "no limit";
  return share < 0.01 ? "<1%" : `${Math.floor(100 * share)}%`;
}

/** What one call has used. */
export function usageText({ millis, rowsRead, workShare }: CallUsage): string {
  const work = workShare === undefined ? "" : `, ${shareText(workShare)} of the work limit`;
  return `${timeText(millis)}, ${countText(rowsRead)} ${rowsRead === 1 ? "row" : "rows"} read${work}`;
}

function timeText(millis: number): string {
  return millis < 1_000 ? `${millis.toFixed(millis < 10 ? 2 : 0)} ms` : `${countText(millis / 1_000)} s`;
}

function countText(count: number): string {
  return count.toLocaleString("en", { maximumFractionDigits: count < 10 ? 1 : 0 });
}
