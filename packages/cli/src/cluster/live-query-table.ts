import { personalText } from "@destiny/node/data/usage-text";
import type { LiveQueryReport } from "@destiny/node/observability/live-query-report";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { formatTable } from "../output/print.ts";
import { printable } from "../output/user-text.ts";

const HEADINGS = ["live query", "at replica", "watchers", "results", "runs", "personal by"];
const ROWS_MAX = 10;
const CELL_LENGTH_MAX = 60;

/** The queries with the most watchers, each at the replica that has the most. Empty if nobody watches. */
export function liveQueryTable(reports: readonly Pick<StatusReport, "member" | "liveQueries">[]): string {
  const all = reports.flatMap(({ member, liveQueries }) =>
    [liveQueries]
      .flat()
      .filter(isWellFormed)
      .map((query) => ({ member, query })),
  );
  const rows = new Map<string, (string | number)[]>();
  for (const { member, query } of all.sort((one, other) => other.query.watchers - one.query.watchers)) {
    const { name, watchers, results, runs } = query;
    if (!rows.has(name))
      rows.set(name, [cell(name), member, watchers, results, runs, cell(personalText(query))]);
  }
  if (rows.size === 0) return "";
  const table = formatTable(HEADINGS, [...rows.values()].slice(0, ROWS_MAX));
  return rows.size > ROWS_MAX ? `${table}\nAdd --json for all ${rows.size} live queries.` : table;
}

/** Another organisation's replica may report anything. */
function isWellFormed(query: LiveQueryReport | undefined): query is LiveQueryReport {
  return (
    typeof query?.name === "string" &&
    [query.watchers, query.results, query.runs].every(Number.isSafeInteger) &&
    Array.isArray(query.personalBy) &&
    query.personalBy.every((member) => typeof member === "string")
  );
}

function cell(text: string): string {
  return printable(text.slice(0, CELL_LENGTH_MAX));
}
