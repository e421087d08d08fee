import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { dirname, resolve } from "node:path";
import { parseArgs } from "node:util";
import { PLANTED_BUGS } from "./catalogue.ts";
import { detect, type Finding } from "./detect.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { ROOT } from "./run-patched.ts";

const USAGE = `npm run mutants -- [--only ID[,ID...]] [--by WHAT] [--seeds N] [--jobs N] [--simulate] [--write FILE [--new]]

Plants one bug after the other into the sources, each in a process of its own, and looks whether it is noticed.
  --only      these bugs, or those whose id begins so
  --by        those that this has to notice: simulation or test
  --seeds     random simulations at most, 2000 if absent
  --jobs      bugs looked for at the same time
  --simulate  by the random simulation, also those bugs that a test is for
  --write     a page with the table, as Markdown; bugs that are not looked for keep the rows that they have there
  --new       bugs alone that have no row there
`;

const { values } = parseArgs({
  options: {
    only: { type: "string" },
    by: { type: "string" },
    seeds: { type: "string", default: "2000" },
    jobs: { type: "string", default: `${cpus().length}` },
    simulate: { type: "boolean", default: false },
    write: { type: "string" },
    new: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});

function chosen(known: ReadonlyMap<string, string>): PlantedBug[] {
  const prefixes = values.only?.split(",");
  const bugs = PLANTED_BUGS.filter(({ id, test }) => {
    if (values.new && known.has(id)) return false;
    const by = test === undefined ? "simulation" : "test";
    return (prefixes?.some((prefix) => id.startsWith(prefix)) ?? true) && (values.by ?? by) === by;
  });
  return values.simulate ? bugs.map(({ test: _, ...bug }) => bug) : bugs;
}

/** Looks for one bug after the other. One that cannot even be planted has no finding. */
async function work(queue: PlantedBug[], findings: Finding[]): Promise<void> {
  for (let bug = queue.shift(); bug !== undefined; bug = queue.shift()) {
    const { id, protocol, replicas } = bug;
    const played = ({ seed, noticed }: { seed: number; noticed: string | null }): void => {
      if (noticed === null && seed % 100 === 0) process.stderr.write(`  ${id}: nothing in ${seed} seeds\n`);
    };
    const sick = (seed: number): void => {
      process.exitCode = 2;
      process.stderr.write(`  ${protocol}, n = ${replicas}, seed ${seed}: fails without the bug too\n`);
    };
    try {
      const finding = await detect(bug, { seedsMax: Number(values.seeds), played, sick });
      findings.push(finding);
      process.stdout.write(`${describe(finding)}\n`);
    } catch (error) {
      process.exitCode = 2;
      process.stdout.write(`? ${id}: ${error instanceof Error ? error.message : String(error)}\n`);
    }
  }
}

async function main(): Promise<void> {
  if (values.help) return void process.stdout.write(USAGE);
  const file = values.write === undefined ? null : resolve(ROOT, values.write);
  const rows = rowsOf(file);
  const queue = chosen(rows);
  const order = queue.map(({ id }) => id);
  const findings: Finding[] = [];
  await Promise.all(Array.from({ length: Number(values.jobs) }, () => work(queue, findings)));
  findings.sort((a, b) => order.indexOf(a.bug.id) - order.indexOf(b.bug.id));
  const missed = findings.filter(({ noticed }) => noticed === null);
  process.stdout.write(`${findings.length - missed.length} of ${order.length} noticed\n`);
  if (missed.length > 0) process.exitCode = 1;
  if (file === null) return;
  for (const finding of findings) rows.set(finding.bug.id, describeInRow(finding));
  const known = PLANTED_BUGS.map(({ id }) => rows.get(id)).filter((row) => row !== undefined);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${[TITLE, ...known].join("\n")}\n`);
}

/** One line for people. */
function describe({ bug, noticed, seeds, seconds }: Finding): string {
  const mark = noticed === null ? "- MISSED" : "+";
  const after = seeds === null ? detectorOf(bug) : `${seeds} seeds`;
  return `${mark} ${bug.id}: ${bug.title} | ${after}, ${seconds.toFixed(1)} s | ${shorten(noticed ?? "nothing noticed it")}`;
}

const TITLE = `# Planted bugs: how each was last noticed

Written by \`npm run mutants -- --write packages/testkit/src/mutants/findings.md\`, not by hand. [How it works](../../../../docs/reliability.md#planted-bugs).

| Bug | What the product then does | Source | Run | Caught by | Seeds | Seconds | How it showed |
| --- | --- | --- | --- | --- | ---: | ---: | --- |`;

/** What a page says of each bug, by its id. */
function rowsOf(file: string | null): Map<string, string> {
  if (file === null || !existsSync(file)) return new Map();
  const rows = readFileSync(file, "utf8").matchAll(/^\| `([^`]+)` .*$/gm);
  return new Map(Array.from(rows, ([row, id]) => [id as string, row]));
}

function describeInRow({ bug, noticed, seeds, seconds }: Finding): string {
  const { id, title, source, protocol, replicas } = bug;
  const how = noticed === null ? "**not caught**" : shorten(noticed);
  const run = [`${protocol}, ${replicas}`, detectorOf(bug), seeds ?? "-", seconds.toFixed(1), how];
  const cells = [`\`${id}\``, title, source, ...run];
  return `| ${cells.map((cell) => `${cell}`.replaceAll("|", "\\|").replaceAll("\n", " ")).join(" | ")} |`;
}

function detectorOf({ test }: PlantedBug): string {
  return test === undefined ? "simulation" : `test "${test[1]}"`;
}

function shorten(text: string): string {
  const line = text.split("\n")[0] ?? "";
  return line.length > 110 ? `${line.slice(0, 107)}...` : line;
}

await main();
