/** What a replica knows about the queries of a service that runs in the realm. */
export interface QueryReport {
  /** The queries that keep data between calls, and therefore run in new modules each time. */
  readonly stale: readonly string[];
}

/** The most entries that are taken from a list of one replica, and the longest text. */
const SHOWN = { entries: 100, length: 200 };

/** Sentences that name the queries in the replicas' reports. A faulty replica's report may have any form. */
export function queryRemarksOf(reports: readonly (QueryReport | undefined)[]): string[] {
  const stale = new Set(reports.flatMap((report) => listOf(report?.stale)).filter(isText));
  return [...stale].map(
    (name) =>
      `The query ${name} is slow: it keeps data between calls, so each call loads the modules anew. Make it read the state, and keep nothing.`,
  );
}

function listOf<Item>(list: readonly Item[] | undefined): readonly Item[] {
  return Array.isArray(list) ? list.slice(0, SHOWN.entries) : [];
}

function isText(value: unknown): boolean {
  return typeof value === "string" && value.length <= SHOWN.length;
}
