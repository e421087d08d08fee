// Measures what it costs when many pages open their live queries at once (../results/README.md).
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { whole } from "@destiny/cli/options/options";
import { formatTable, printLine } from "@destiny/cli/output/print";
import { Command } from "commander";
import { type Connection, connect } from "destiny";
import { BenchCluster } from "../cluster/bench-cluster.ts";
import { runToEnd } from "../cluster/command.ts";
import { cpuMillisOf, peakMegabytesOf } from "../cluster/processes.ts";
import { numberText, sumOf } from "../cluster/statistics.ts";
import lists, { LISTS } from "./service.ts";

interface Plan extends Record<"watchers" | "bytes" | "updates", number> {
  readonly protocol: string;
  readonly down?: true;
}

/** The watchers that connect together. */
const WAVE = 25;
const PATIENCE = { connectTimeoutMillis: 120_000, timeoutMillis: 120_000 };
const HEADINGS = ["", "seconds", "servers' ms", "watchers' ms", "slots", "view changes", "replica's peak MB"];

await runToEnd(
  new Command("npm run bench -- first-results")
    .description("many clients open the same four live queries, get updates, and outlast a restart")
    .option("--watchers <count>", "clients that watch", whole(1, 10_000), 200)
    .option("--bytes <count>", "the size of each result", whole(1, 200_000), 100_000)
    .option("--updates <count>", "updates, of which the mean is shown", whole(1, 100), 5)
    .option("--protocol <name>", "the protocol of the four replicas", "dqpbft")
    .option("--down", "kill one member before the first results, and leave out the restart")
    .action(main),
);

async function main(plan: Plan): Promise<void> {
  const program = join(import.meta.dirname, "service.ts");
  const cluster = await BenchCluster.start({ protocol: plan.protocol, replicas: 4, program });
  const open = () =>
    connect(join(cluster.folder, "cluster/client.json"), { key: randomBytes(32), ...PATIENCE });
  const writer = await open();
  const connections: Connection[] = [];
  try {
    let edition = 0;
    const write = () => lists(writer).replace({ edition: ++edition, bytes: plan.bytes });
    await write();
    for (let left = plan.watchers; left > 0; left -= WAVE)
      connections.push(...(await Promise.all(Array.from({ length: Math.min(WAVE, left) }, open))));
    if (plan.down) {
      cluster.killLastReplica();
      await write();
    }
    const queries = connections.flatMap((db) => LISTS.map((list) => db.live(lists).list(list)));
    const areCurrent = (): boolean =>
      queries.every(({ getSnapshot }) => getSnapshot().value?.edition === edition && !getSnapshot().isStale);
    const untilCurrent = async (): Promise<void> => {
      while (!areCurrent()) await sleep(20);
    };
    const update = () => write().then(untilCurrent);

    let stops: (() => void)[] = [];
    const subscribe = (): Promise<void> => {
      stops = queries.map((query) => query.subscribe(() => undefined));
      return untilCurrent();
    };

    const rows = [await rowOf("first results since the replicas' start", cluster, 1, subscribe)];
    rows.push(await rowOf("an update", cluster, plan.updates, update));
    for (const stop of stops) stop();
    await write();
    rows.push(await rowOf("first results again", cluster, 1, subscribe));
    if (!plan.down) {
      await cluster.killAndRestart();
      rows.push(await rowOf("an update after a restart of all replicas", cluster, 1, update));
    }
    printLine(formatTable(HEADINGS, rows));
  } finally {
    await Promise.all([writer, ...connections].map((db) => db.close()));
    cluster.stop();
  }
}

/** Runs a step some times, and gives its mean cost. View changes are counted since the replicas' start. */
async function rowOf(
  name: string,
  cluster: BenchCluster,
  times: number,
  step: () => Promise<void>,
): Promise<string[]> {
  const counters = async (): Promise<number[]> => [
    performance.now() / 1_000,
    cpuMillisOf(cluster.serverPids),
    cpuMillisOf([process.pid]),
    (await cluster.status()).executed,
  ];
  const before = await counters();
  for (let count = 0; count < times; count += 1) await step();
  const costs = (await counters()).map((after, index) => (after - (before[index] ?? 0)) / times);
  const viewChanges = (await cluster.metricsOf(0)).filter((line) =>
    line.startsWith("destiny_view_changes_total"),
  );
  const viewChangeCount = sumOf(viewChanges.map((line) => Number(line.split(" ").at(-1))));
  return [name, ...[...costs, viewChangeCount, peakMegabytesOf(cluster.replicaPids[0] ?? 0)].map(numberText)];
}
