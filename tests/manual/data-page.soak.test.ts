import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { expect, test } from "vitest";
import { shownIn } from "../support/manual/manual-blocks.ts";
import { ManualProject } from "../support/manual/manual-project.ts";

const PAGE = "docs/data.md";
const NAMES = [
  "=1+1",
  "007",
  "",
  " x ",
  "null",
  "a\u001b[2J\u202e",
  "a\nb",
  "a\r\nb",
  '"q"',
  "'s",
  "'7",
  "x;=1",
];
const CREDITS = [1.234, 1e-7, 1 - 2 ** 53, -1e21, 0.1 + 0.2];
/** Their table is longer than a pipe's buffer. */
const ROWS = Array.from({ length: 900 }, (_, at) => ({
  id: String(1_000 + at).padEnd(80, "0"),
  name: NAMES[at] ?? "ü😀".repeat(20),
  credit: CREDITS[at] ?? at,
  since: "2026-01-02",
}));

async function importedFrom(project: ManualProject, file: string): Promise<unknown[]> {
  await project.run(`destiny import ${file} --command add --dir cluster --dry-run > read.jsonl`);
  return JSON.parse(`[${(await project.run("cat read.jsonl")).trim().replaceAll("\n", ",")}]`);
}

test("the page on data prints what it shows, and its CSV of rows can be imported", async () => {
  const project = new ManualProject();
  await project.type("destiny up --program customers.ts --dir cluster");
  await project.follow(PAGE);
  const database = new DatabaseSync(join(project.folder, "mirror.db"));
  const report = database.prepare(shownIn(PAGE, "select ")).all().map(Object.values);
  database.close();
  expect(report).toEqual([[2, 2_100.5, expect.any(Number)]]);
  expect(await importedFrom(project, "rows.csv")).toContainEqual({
    id: "007",
    name: "Ada",
    since: "2025-12-24",
    credit: 1_200.5,
  });

  // This edit changes entries and no result.
  await project.run(
    "sed 's/insert(id, customer)/insert(id, { ...customer, credit: 0 })/' customers.ts > edited.ts",
  );
  for (const command of [
    "mirror --once",
    "calls history --entry customers 007",
    "rows backup.destiny customers",
  ])
    expect(await project.run(`! destiny ${command} --dir cluster --program edited.ts 2>&1`)).toContain(
      "with other code than",
    );
});

test("any rows come back from CSV with equal values, and a closed pipe ends a list", async () => {
  const project = new ManualProject();
  await project.type("destiny up --program customers.ts --dir cluster");
  project.write("more.jsonl", ROWS.map((row) => JSON.stringify(row)).join("\n"));
  await project.run("destiny import more.jsonl --command add --dir cluster");
  await project.run("destiny export --dir cluster --out backup.destiny");
  const rows = "destiny rows backup.destiny customers --dir cluster --program customers.ts --key id";
  await project.run(`${rows} --format csv > all.csv`);
  expect(await importedFrom(project, "all.csv")).toEqual(ROWS);

  const lines = (await project.run(`(${rows} || echo failed >&2) | head -8`)).trim().split("\n");
  expect(lines).toHaveLength(8);
  expect(lines.at(-1)).toContain(String.raw`a\u001b[2J\u202e`);
});
