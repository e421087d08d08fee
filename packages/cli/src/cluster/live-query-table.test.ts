import type { LiveQueryReport } from "@destiny/node/observability/live-query-report";
import { expect, test } from "vitest";
import { liveQueryTable } from "./live-query-table.ts";

const LIST: LiveQueryReport = { name: "list", watchers: 400, results: 1, runs: 31, personalBy: [] };

test("each query is shown at the replica where it has the most watchers", () => {
  const mine: LiveQueryReport = { ...LIST, name: "mine", results: 400, personalBy: ["caller", "roles"] };
  const table = liveQueryTable([
    { member: 0, liveQueries: [LIST, mine] },
    { member: 5, liveQueries: [{ ...LIST, watchers: 600 }] },
  ]);
  expect(table.split("\n")).toEqual([
    "live query  at replica  watchers  results  runs  personal by",
    "----------  ----------  --------  -------  ----  ---------------------",
    "list                 5       600        1    31  nothing",
    "mine                 0       400      400    31  caller or user, roles",
  ]);
});

test("absent and malformed reports give no table", () => {
  const malformed = [null, 7, "list", [null, { ...LIST, runs: "\u001b" }, { ...LIST, personalBy: [{}] }]];
  const reports = malformed.map((liveQueries) => ({ member: 1, liveQueries: liveQueries as never }));
  expect(liveQueryTable([{ member: 0 }, ...reports])).toBe("");
});

test("a replica can neither fill nor control the terminal", () => {
  const liveQueries = Array.from({ length: 50 }, (_, at) => ({
    ...LIST,
    name: `\u001b${at}`.padEnd(999, "a"),
  }));
  const table = liveQueryTable([{ member: 0, liveQueries }]);
  expect(table).not.toContain("\u001b");
  expect(table.length).toBeLessThan(1_500);
  expect(table).toContain("\nAdd --json for all 50 live queries.");
});
