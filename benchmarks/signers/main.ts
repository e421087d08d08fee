// What an external signer costs. Usage: npm run bench:signers -- --help
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { whole } from "@destiny/cli/commands/options";
import type { LoadReport } from "@destiny/cli/load/report";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { Command } from "commander";
import { median } from "../peers/workload.ts";
import { CardCluster } from "./card-cluster.ts";

const ABOUT = `
Two clusters of three replicas run on this machine: one with embedded signers, and one with external signers under another user, over TLS.
They take turns under \`destiny load\`. Figures are medians over the rounds, and a ratio is the median of the rounds' ratios. Run it as root.`;

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmup: number;
  readonly basePort: number;
}

/** The warm-up of each turn, in which the clients' own code is compiled. */
const TURN_WARMUP_SECONDS = 2;

const command: Command = new Command("bench:signers")
  .description("compare external signers with embedded signers")
  .option("--rounds <n>", "turns of each cluster under each load", whole(1, 100), 7)
  .option("--seconds <n>", "measured time of each turn", whole(1, 3_600), 4)
  .option("--warmup <n>", "seconds of load on each cluster before the first turn", whole(1, 3_600), 20)
  .option("--base-port <n>", "the first of 60 ports", whole(1_024, 65_000), 23_400)
  .addHelpText("after", ABOUT)
  .action(run);
await command.parseAsync();

async function run(options: Options): Promise<void> {
  if (process.getuid?.() !== 0) command.error("error: only root can start the signers under another user");
  const folder = mkdtempSync(join(tmpdir(), "destiny-signers-"));
  chmodSync(folder, 0o755);
  const clusters = [
    new CardCluster(join(folder, "embedded")),
    new CardCluster(join(folder, "external")),
  ] as const;
  try {
    await clusters[0].start("embedded", options.basePort);
    await clusters[1].start("external", options.basePort + 30);
    for (const cluster of clusters) await load(cluster, 64, options.warmup);
    const rows = [...(await compare(clusters, 64, options)), ...(await compare(clusters, 1, options))];
    printLine(formatTable(["", "embedded", "external", "external over embedded", "least", "most"], rows));
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
    rmSync(folder, { recursive: true, force: true });
  }
}

async function compare(
  [embedded, external]: readonly [CardCluster, CardCluster],
  clients: number,
  { rounds, seconds }: Options,
): Promise<string[][]> {
  const turns: [LoadReport, LoadReport][] = [];
  for (let round = 1; round <= rounds; round += 1) {
    note(`${clients}x1, round ${round} of ${rounds}`);
    const early = round % 2 === 0 ? await load(external, clients, seconds) : null;
    turns.push([await load(embedded, clients, seconds), early ?? (await load(external, clients, seconds))]);
  }
  const row = (name: string, figure: (report: LoadReport) => number): string[] => {
    const ratios = turns.map(([first, second]) => figure(second) / figure(first));
    const medians = ([0, 1] as const).map((side) => median(turns.map((turn) => figure(turn[side]))));
    const spread = [median(ratios), Math.min(...ratios), Math.max(...ratios)];
    return [
      `${clients}x1, ${name}`,
      ...medians.map((each) => each.toFixed(1)),
      ...spread.map((each) => each.toFixed(2)),
    ];
  };
  return [row("commands/s", ({ throughput }) => throughput), row("p50 ms", ({ latencyMs }) => latencyMs.p50)];
}

async function load(cluster: CardCluster, clients: number, seconds: number): Promise<LoadReport> {
  const line = `load --dir cluster --clients ${clients} --warmup ${TURN_WARMUP_SECONDS} --duration ${seconds} --json`;
  const report = JSON.parse(await cluster.destiny(line)) as LoadReport;
  if (report.errors > 0) throw new Error(`the load had errors: ${JSON.stringify(report.errorsByName)}`);
  return report;
}
