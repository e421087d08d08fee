// Measures the processor time that interest on many positions costs a replica.
import { join } from "node:path";
import { whole } from "@destiny/cli/options/options";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { Command } from "commander";
import { findBuilds, OWN_CHECKOUT, projectOf } from "../cluster/against.ts";
import { BenchCluster } from "../cluster/bench-cluster.ts";
import { runToEnd } from "../cluster/command.ts";
import { cpuMillisOf } from "../cluster/processes.ts";
import { median, millisOf, numberText } from "../cluster/statistics.ts";
import type * as Library from "./interest-client.ts";

const REPLICAS = 4;
const ABOUT = `
Four replicas of dqpbft add a day's interest to each open position. This build does that by a job. Each build of
--against does it by a chain of scheduled commands with 500 positions each. The clusters run one after another.`;

interface Options {
  readonly positions: number;
  readonly runs: number;
  readonly against?: string[];
}

/** The runs of one service in one build. */
interface Measured {
  readonly name: string;
  readonly cpuMillis: number[];
  readonly millis: number[];
  readonly interestCents: number;
}

async function measure(
  name: string,
  checkout: string,
  file: string,
  { positions, runs }: Options,
): Promise<Measured> {
  const folder = join(projectOf(checkout, ["jobs"]), "jobs");
  const { connectClient }: typeof Library = await import(join(folder, "interest-client.ts"));
  const program = join(folder, file);
  const cluster = await BenchCluster.start({ protocol: "dqpbft", replicas: REPLICAS, checkout, program });
  try {
    await using client = await connectClient(cluster.folder);
    note(`${name}: storing ${positions} positions`);
    await client.fill(positions);
    const measured = { name, cpuMillis: [] as number[], millis: [] as number[], interestCents: 0 };
    for (let run = 1; run <= runs; run += 1) {
      const day = new Date(Date.UTC(2027, 0, run)).toISOString().slice(0, 10);
      const before = cpuMillisOf(cluster.serverPids);
      measured.millis.push(
        await millisOf(async () => {
          measured.interestCents = await client.addInterest(day);
        }),
      );
      const cpuMillis = (cpuMillisOf(cluster.serverPids) - before) / REPLICAS;
      measured.cpuMillis.push(cpuMillis);
      note(`${name}: run ${run} has cost a replica ${Math.round(cpuMillis)} ms`);
    }
    return measured;
  } finally {
    cluster.stop();
  }
}

async function compare(options: Options): Promise<void> {
  const builds = await findBuilds(options.against);
  const own = await measure("a job", OWN_CHECKOUT, "by-job.ts", options);
  const all = [own];
  for (const [name, folder] of builds)
    all.push(await measure(`steps of ${name}`, folder, "by-steps.ts", options));
  if (all.some(({ interestCents }) => interestCents !== own.interestCents))
    throw new Error(
      `the sums of interest differ: ${all.map(({ interestCents }) => interestCents).join(", ")}`,
    );
  const headings = [
    "Interest by",
    "A replica's ms in each run",
    "Median µs a position",
    "Seconds",
    "The job over this",
  ];
  const rows = all.map(({ name, cpuMillis, millis }) => [
    name,
    cpuMillis.map(Math.round).join(" "),
    numberText((1_000 * median(cpuMillis)) / options.positions),
    numberText(median(millis) / 1_000),
    (median(own.cpuMillis) / median(cpuMillis)).toFixed(2),
  ]);
  printLine(formatTable(headings, rows));
}

await runToEnd(
  new Command("npm run bench -- jobs")
    .option("--positions <count>", "the open positions", whole(1, 1e7), 100_000)
    .option("--runs <count>", "the runs of interest in each cluster", whole(1, 100), 3)
    .option("--against <builds...>", "also measure scheduled steps in these commits or built checkouts")
    .addHelpText("after", ABOUT)
    .action(compare),
);
