import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { errorText } from "@destiny/core/kernel/thrown";
import { PLANTED_BUGS } from "./catalogue.ts";
import { detect, type Finding } from "./detect.ts";
import { gapInCi, misfitOf } from "./fit.ts";
import { ROOT } from "./patch.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { recordedSeeds, recordSeed } from "./seeds.ts";
import { TestRunner } from "./test-runner.ts";

const USAGE = `npm run mutants -- [--list | --fit] [--only ID[,ID...]] [--by WHAT] [--jobs N] [--write [--seeds N]]

Plants one bug after the other, each in a process of its own, and looks whether its test or seed in CI notices it.
  --list   only print the ids of the bugs
  --fit    only check that each bug fits the sources, and has a test or seed that CI runs
  --only   these bugs. A word that is no id stands for all ids that begin so
  --by     only the bugs that this has to notice: simulation or test
  --jobs   bugs looked for at the same time
  --write  search a seed for each bug that has no test and no seed that notices it, and write it to seeds.json
  --seeds  the last seed of that search, 2000 if absent

Ends with status 1 if a bug was missed, and 2 if a bug does not fit or its run was inconclusive.
`;
const REASON_LENGTH_MAX = 110;

const { values } = parseArgs({
  options: {
    list: { type: "boolean", default: false },
    fit: { type: "boolean", default: false },
    only: { type: "string" },
    by: { type: "string" },
    jobs: { type: "string", default: `${availableParallelism()}` },
    write: { type: "boolean", default: false },
    seeds: { type: "string", default: "2000" },
    help: { type: "boolean", default: false },
  },
});

const SEEDS = recordedSeeds();

function named(word: string): readonly PlantedBug[] {
  const exact = PLANTED_BUGS.filter(({ id }) => id === word);
  return exact.length > 0 ? exact : PLANTED_BUGS.filter(({ id }) => id.startsWith(word));
}

function chosen(): PlantedBug[] {
  const bugs = new Set(values.only?.split(",").flatMap(named) ?? PLANTED_BUGS);
  return [...bugs].filter(({ test }) => {
    const by = test === undefined ? "simulation" : "test";
    return (values.by ?? by) === by;
  });
}

/** Names the bugs that do not fit the sources or CI, and says whether all fit. */
function checkFit(bugs: readonly PlantedBug[]): boolean {
  const misfits = bugs.flatMap((bug) => {
    const isSearched = values.write && bug.test === undefined;
    const reason = misfitOf(bug, ROOT) ?? (isSearched ? null : gapInCi(bug, SEEDS[bug.id], ROOT));
    return reason === null ? [] : [`? ${bug.id}: ${reason}\n`];
  });
  process.stdout.write(
    `${misfits.join("")}${bugs.length - misfits.length} of ${bugs.length} fit the sources\n`,
  );
  return misfits.length === 0;
}

function describeFinding({ bug, noticed, seed, seconds }: Finding): string {
  const mark = noticed === null ? "- MISSED" : "+";
  const by = bug.test === undefined ? `seed ${seed}` : `test "${bug.test[1]}"`;
  const [line = ""] = (noticed ?? "nothing noticed it").split("\n");
  const reason = line.length > REASON_LENGTH_MAX ? `${line.slice(0, REASON_LENGTH_MAX)}...` : line;
  return `${mark} ${bug.id}: ${bug.title} | ${by}, ${seconds.toFixed(1)} s | ${reason}`;
}

/** Looks for one bug, and says whether it was noticed. A bug whose run is inconclusive has no finding. */
async function lookFor(bug: PlantedBug, bugs: readonly PlantedBug[], runner: TestRunner): Promise<boolean> {
  const { id, protocol, replicas } = bug;
  const played = (seed: number): void => {
    if (seed % 100 === 0) process.stderr.write(`  ${id}: played up to seed ${seed}\n`);
  };
  const sick = (seed: number): void => {
    process.exitCode = 2;
    process.stderr.write(`  ${protocol}, n = ${replicas}, seed ${seed}: fails without the bug too\n`);
  };
  try {
    const seeds = { seedsMax: values.write ? Number(values.seeds) : 0, recordedSeed: SEEDS[id] };
    const finding = await detect(bug, { runner, bugs, ...seeds, played, sick });
    const { noticed, seed } = finding;
    if (noticed !== null && seed !== null && seed !== SEEDS[id]) recordSeed(id, seed);
    process.stdout.write(`${describeFinding(finding)}\n`);
    if (noticed === null) process.exitCode ??= 1;
    return noticed !== null;
  } catch (error) {
    process.exitCode = 2;
    process.stdout.write(`? ${id}: ${errorText(error)}\n`);
    return false;
  }
}

async function main(): Promise<void> {
  if (values.help) return void process.stdout.write(USAGE);
  const bugs = chosen();
  if (bugs.length === 0) {
    process.exitCode = 2;
    return void process.stderr.write("No planted bug matches. --list prints all ids.\n");
  }
  if (values.list) return void process.stdout.write(bugs.map(({ id }) => `${id}\n`).join(""));
  if (!checkFit(bugs)) process.exitCode = 2;
  if (values.fit || process.exitCode === 2) return;

  const queue = [...bugs];
  const runners = Array.from({ length: Number(values.jobs) }, () => new TestRunner());
  // The runners have process groups of their own, which Ctrl-C does not reach.
  for (const runner of runners) process.on("exit", () => runner.close());
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(2));
  let noticed = 0;
  const work = async (runner: TestRunner): Promise<void> => {
    for (let bug = queue.shift(); bug !== undefined; bug = queue.shift()) {
      if (await lookFor(bug, bugs, runner)) noticed += 1;
    }
    runner.close();
  };
  await Promise.all(runners.map(work));
  process.stdout.write(`${noticed} of ${bugs.length} noticed\n`);
}

await main();
