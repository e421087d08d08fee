/** What a replica knows about the queries of a service that runs in the realm. */
export interface QueryReport {
  /** The queries that have had another result with used modules than with new ones. */
  readonly stale: readonly string[];
}

/** The most entries that are taken from a list of one replica, and the longest text. */
const SHOWN = { entries: 100, length: 200 };

/** Sentences that name the queries in the replicas' reports. A faulty replica's report may have any form. */
export function queryRemarksOf(reports: readonly (QueryReport | undefined)[]): string[] {
  const stale = new Set(reports.flatMap((report) => listOf(report?.stale)).filter(isText));
  return [...stale].map(
    (name) =>
      `The query ${name} can give outdated results, because it keeps data between calls. Make it read the state in every call.`,
  );
}

function listOf<Item>(list: readonly Item[] | undefined): readonly Item[] {
  return Array.isArray(list) ? list.slice(0, SHOWN.entries) : [];
}

function isText(value: unknown): boolean {
  return typeof value === "string" && value.length <= SHOWN.length;
}
