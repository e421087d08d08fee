// Compares the processor time of an import, a restart and an export with that of other builds.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { whole } from "@destiny/cli/options/options";
import { note } from "@destiny/cli/output/print";
import { Command } from "commander";
import {
  againstOption,
  type Cost,
  findBuilds,
  inEachBuild,
  OWN_CHECKOUT,
  printCosts,
  projectOf,
} from "../cluster/against.ts";
import { BenchCluster } from "../cluster/bench-cluster.ts";
import { text, uniform } from "../cluster/chance.ts";
import { runToEnd } from "../cluster/command.ts";
import { cpuMillisOf } from "../cluster/processes.ts";
import { numberText } from "../cluster/statistics.ts";
import { ARRANGEMENTS } from "../peers/record.ts";

const ABOUT = `
Each build has four replicas of dqpbft, and all builds take each step at the same time. A round imports more rows from a CSV
file, kills and restarts all replicas, and writes an export. An import's time is that of one replica, an export's that of all
replicas, and both include the command. A restart's time is that of one replica until it is ready. All are divided by the rows
that were imported or are stored.`;

interface Options {
  readonly rows: number;
  readonly rounds: number;
  readonly against: readonly string[];
}

/** Returns the milliseconds of processor time for one row. */
type Step = (cluster: BenchCluster) => Promise<number>;

function csvOf(rows: number, round: number): string {
  const lineOf = (at: number): string =>
    `c${text(8)}-${round}-${at},N${text(8, 24)},C${uniform(1, 500)},${uniform(0, 100_000)},R${text(20, 200)}\n`;
  return `id,name,city,credit,remark\n${Array.from({ length: rows }, (_, at) => lineOf(at)).join("")}`;
}

/** The milliseconds of the command, and of its part of the replicas' work. */
async function millisOf(cluster: BenchCluster, line: string, share: number): Promise<number> {
  const before = cpuMillisOf(cluster.serverPids);
  const own = await cluster.cpuMillisOfCommand(line);
  return own + share * (cpuMillisOf(cluster.serverPids) - before);
}

function stepsOf(rows: number, round: number): Record<string, Step> {
  const { replicas } = ARRANGEMENTS.dqpbft;
  const file = `customers-${round}.csv`;
  const csv = csvOf(rows, round);
  const stored = rows * round;
  return {
    async import(cluster) {
      writeFileSync(join(cluster.folder, file), csv);
      return (await millisOf(cluster, `import ${file} --command add --dir cluster`, 1 / replicas)) / rows;
    },
    async restart(cluster) {
      await cluster.killAndRestart();
      return cpuMillisOf(cluster.serverPids) / replicas / stored;
    },
    export: async (cluster) =>
      (await millisOf(cluster, "export --dir cluster --out backup.destiny", 1)) / stored,
  };
}

async function run({ rows, rounds, against }: Options): Promise<void> {
  const clusters = await Promise.all(
    inEachBuild("dqpbft", await findBuilds(against)).map(async ([system, checkout = OWN_CHECKOUT]) => {
      const program = join(projectOf(checkout, ["upkeep"]), "upkeep/customers.ts");
      return { system, cluster: await BenchCluster.start({ ...ARRANGEMENTS.dqpbft, checkout, program }) };
    }),
  );
  const costs: Cost[] = [];
  for (let round = 1; round <= rounds; round += 1)
    for (const [name, step] of Object.entries(stepsOf(rows, round))) {
      const load = `${name}, ${numberText(rows)} rows a round`;
      const measured = clusters.map(async ({ system, cluster }) => ({
        load,
        system,
        micros: 1_000 * (await step(cluster)),
      }));
      const ofBuilds = await Promise.all(measured);
      costs.push(...ofBuilds);
      note(`${name}, round ${round}: ${ofBuilds.map(({ micros }) => numberText(micros)).join(" and ")} µs`);
    }
  for (const { cluster } of clusters) cluster.stop();
  printCosts(costs, "row");
}

await runToEnd(
  new Command("npm run bench -- upkeep")
    .description("compare an import, a restart and an export with those of another build")
    .option("--rows <n>", "rows that each round imports", whole(1, 1e7), 50_000)
    .option("--rounds <n>", "rounds, of which the median counts", whole(1, 100), 3)
    .addOption(againstOption().makeOptionMandatory())
    .addHelpText("after", ABOUT)
    .action(run),
);
