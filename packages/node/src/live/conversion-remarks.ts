import type { ConversionReport, StatusReport } from "../observability/status-report.ts";

/** Sentences about unfinished conversions and indexes, as the replica that has executed most reports them. */
export function conversionRemarksOf(statuses: readonly StatusReport[]): string[] {
  const [furthest] = statuses.toSorted((one, other) => other.executed - one.executed);
  const sentences = (furthest?.conversions ?? []).flatMap((each) => [
    ...progressOf(each),
    ...failuresOf(each),
  ]);
  // Names come from other machines, and must not control a terminal.
  return sentences.map((sentence) => sentence.replaceAll(/\p{C}/gu, " "));
}

function progressOf(progress: ConversionReport): string[] {
  const { collection, total, remaining, failed, versions, building, dropping } = progress;
  if (remaining === failed)
    return dropping.length === 0
      ? []
      : [`Collection ${collection}: deleting the former ${indexes(dropping)}.`];
  const tasks = [
    ...(versions.length === 0 ? [] : [`converting to version ${versions.at(-1)}`]),
    ...(building.length === 0 ? [] : [`building the ${indexes(building)}`]),
  ];
  const done = total - remaining;
  const share = `${count(done)} of ${count(total)} entries (${Math.floor((100 * done) / total)}%)`;
  return [`Collection ${collection}: ${tasks.join(" and ") || "updating"}, ${share} done.`];
}

function failuresOf({ collection, failed, building }: ConversionReport): string[] {
  if (failed === 0) return [];
  const blocked =
    building.length === 0 ? "" : ` Until then, lookups in the ${indexes(building)} are refused.`;
  return [
    `Collection ${collection}: ${count(failed)} ${failed === 1 ? "entry has" : "entries have"} failed: see the replicas' logs. ` +
      `Let a command set or delete each, or upgrade to a version with repairEach or a corrected index (docs/upgrades.md).${blocked}`,
  ];
}

function indexes(names: readonly string[]): string {
  return `${names.length === 1 ? "index" : "indexes"} ${names.join(", ")}`;
}

function count(value: number): string {
  return value.toLocaleString("en-US");
}
