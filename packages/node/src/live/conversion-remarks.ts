import type { MoveProgress } from "@destiny/core/state-tree/move";
import { formatBytes } from "@destiny/system/files/format-bytes";
import type { ConversionReport, StatusReport } from "../observability/status-report.ts";

/** Sentences about the move, conversions and indexes that are unfinished, as the replica that has executed most reports them. */
export function conversionRemarksOf(statuses: readonly StatusReport[]): string[] {
  const [furthest] = statuses.toSorted((one, other) => other.executed - one.executed);
  const sentences = (furthest?.conversions ?? []).flatMap((each) => [
    ...progressOf(each),
    ...failuresOf(each),
  ]);
  if (furthest?.move !== undefined) sentences.unshift(describeMove(furthest.move));
  // Names come from other machines, and must not control a terminal.
  return sentences.map((sentence) => sentence.replaceAll(/\p{C}/gu, " "));
}

/** The progress of the move after a raise. */
export function describeMove({ movedBytes, remainingBytes }: MoveProgress): string {
  const percent = Math.floor((100 * movedBytes) / (movedBytes + remainingBytes));
  const progress =
    remainingBytes === 0 ? "only indexes are left" : `${percent}% done, ${formatBytes(remainingBytes)} left`;
  return `The data moves into the form of the new feature level: ${progress}.`;
}

/** The work that runs on a collection, in at most one sentence. */
export function progressOf(progress: ConversionReport): string[] {
  const { collection, remaining, failed, versions, building, dropping, summing = [] } = progress;
  if (remaining === failed)
    return dropping.length === 0
      ? []
      : [`Collection ${collection}: deleting the former ${indexes(dropping)}.`];
  const tasks = [
    ...(versions.length === 0 ? [] : [`converting to version ${versions.at(-1)}`]),
    ...(building.length === 0 ? [] : [`building the ${indexes(building)}`]),
    ...(summing.length === 0 ? [] : [`adding up ${summing.join(", ")}`]),
  ];
  return [`Collection ${collection}: ${tasks.join(" and ") || "updating"}, ${shareOf(progress)} done.`];
}

function shareOf({ total, remaining }: ConversionReport): string {
  const done = total - remaining;
  return `${count(done)} of ${count(total)} entries (${Math.floor((100 * done) / total)}%)`;
}

function failuresOf({ collection, failed, building, summing = [] }: ConversionReport): string[] {
  if (failed === 0) return [];
  const refused = [
    ...(building.length === 0 ? [] : [`lookups in the ${indexes(building)}`]),
    ...(summing.length === 0 ? [] : [`sums of ${summing.join(", ")}`]),
  ];
  const blocked = refused.length === 0 ? "" : ` Until then, ${refused.join(" and ")} are refused.`;
  return [
    `Collection ${collection}: ${count(failed)} ${failed === 1 ? "entry has" : "entries have"} failed: see the replicas' logs. ` +
      `Let a command set or delete each, or upgrade to a version with repairEach or a corrected index (docs/versions.md).${blocked}`,
  ];
}

function indexes(names: readonly string[]): string {
  return `${names.length === 1 ? "index" : "indexes"} ${names.join(", ")}`;
}

function count(value: number): string {
  return value.toLocaleString("en-US");
}
