// Measures how long PostgreSQL lags behind a cluster that runs order entry at half its full rate.
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { decimal, whole } from "@destiny/cli/options/options";
import { formatPairs, note, printLine } from "@destiny/cli/output/print";
import { Command } from "commander";
import { PostgresCluster } from "../applications/postgres-cluster.ts";
import { BenchCluster } from "../cluster/bench-cluster.ts";
import { timeCalls } from "../cluster/clients.ts";
import { cpuMillisOf, peakMegabytesOf, withCost } from "../cluster/processes.ts";
import { largest, median, sumOf } from "../cluster/statistics.ts";
import { ORDERS_PROGRAM, OrdersClient } from "../orders/orders-client.ts";
import { populationOf } from "../orders/population.ts";
import { numbersTo, sizesOf } from "../orders/workload.ts";
import { ARRANGEMENTS } from "../peers/record.ts";
import { DESTINY, MirrorProcess } from "./mirror-process.ts";
import { Reports } from "./reports.ts";

const CONNECTIONS = 4;
const CALLS_AT_FULL_RATE = 256;
const GOAL_MILLIS = 2_000;
const PERIOD_MILLIS = { load: 50, databaseSlot: 50, clusterSlot: 200, report: 2_000 };

const { warehouses, scale, seconds, warmup, share } = new Command("npm run bench -- mirror")
  .option("--warehouses <n>", "warehouses, each with half a million rows", whole(1, 1_000), 1)
  .option("--scale <share>", "only this share of the items, customers and orders", decimal(0.001, 1), 1)
  .option("--seconds <n>", "measured time beside the mirror", whole(1, 3_600), 30)
  .option("--warmup <n>", "seconds of each warm-up, and of measuring the full rate", whole(1, 600), 10)
  .option("--share <share>", "the load, as a share of the full rate", decimal(0.01, 1), 0.5)
  .parse()
  .opts<Record<"warehouses" | "scale" | "seconds" | "warmup" | "share", number>>();

const sizes = sizesOf(warehouses, scale);
const postgres = await PostgresCluster.start([]);
const reports = new Reports(postgres.url);
const cluster = await BenchCluster.start({
  ...ARRANGEMENTS.destiny,
  program: ORDERS_PROGRAM,
  initOptions: ["--pin-program"],
});
const clients = await Promise.all(numbersTo(CONNECTIONS).map(() => OrdersClient.connect(cluster, sizes)));
const transact = async (at: number) => clients[at % CONNECTIONS]?.transact();

async function measureFullRate(): Promise<number> {
  const callers = numbersTo(CALLS_AT_FULL_RATE).map((at) => () => transact(at));
  await timeCalls(callers, warmup);
  const start = performance.now();
  return (1_000 * (await timeCalls(callers, warmup)).length) / (performance.now() - start);
}

/** Sends transactions at a rate, whether or not earlier ones are answered. Returns their number. */
async function offer(perSecond: number, duration: number): Promise<number> {
  const calls = [] as Promise<unknown>[];
  const start = performance.now();
  while (calls.length < perSecond * duration) {
    await sleep(PERIOD_MILLIS.load);
    while (calls.length < (perSecond * (performance.now() - start)) / 1_000)
      calls.push(transact(calls.length));
  }
  return (await Promise.all(calls)).length;
}

/** The results of `ask` until `work` has ended, and one after that. */
async function sample<Value>(work: Promise<unknown>, periodMillis: number, ask: () => Promise<Value>) {
  const samples: { askedAt: number; value: Value; answeredAt: number }[] = [];
  for (
    let isLast = false;
    ;
    isLast = await Promise.race([work.then(() => true), sleep(periodMillis, false)])
  ) {
    samples.push({ askedAt: performance.now(), value: await ask(), answeredAt: performance.now() });
    if (isLast) return samples;
  }
}

async function catchUp(): Promise<void> {
  const { executed } = await cluster.status();
  for (; (await reports.slot()) < executed; await sleep(PERIOD_MILLIS.databaseSlot)) mirror.checkRunning();
}

note("filling the tables");
const population = populationOf(sizes);
const rows = sumOf(await Promise.all(clients.map((client) => client.fill(population))));
note("measuring the full rate");
const fullRate = await measureFullRate();
note("loading an export into PostgreSQL");
await promisify(execFile)(
  process.execPath,
  [DESTINY, "export", "--dir", "cluster", "--out", "first.export"],
  { cwd: cluster.folder },
);
const mirror = new MirrorProcess(cluster, ["--to", postgres.url, "--from", "first.export"]);
const mirrorMillis = (): number => cpuMillisOf([mirror.pid]);
const loading = await withCost(mirrorMillis, catchUp);
await postgres.sql("vacuum analyze");
note("measuring the lag");
await offer(share * fullRate, warmup);
const load = withCost(
  () => cpuMillisOf(cluster.serverPids) / cluster.replicaPids.length,
  () => offer(share * fullRate, seconds),
);
const executing = sample(load, PERIOD_MILLIS.clusterSlot, async () => (await cluster.status()).executed);
const mirroring = withCost(mirrorMillis, () => executing.then(catchUp));
const [shown, checks] = await Promise.all([
  sample(mirroring, PERIOD_MILLIS.databaseSlot, () => reports.slot()),
  sample(mirroring, PERIOD_MILLIS.report, () => reports.check(sizes)),
]);
const lags = (await executing).map(({ askedAt, value }) =>
  Math.max(0, (shown.find((each) => each.value >= value)?.answeredAt ?? Number.POSITIVE_INFINITY) - askedAt),
);
const { result: count, ...replica } = await load;
const each = ({ cpuMicros }: { cpuMicros: number }): string => `${(cpuMicros / count).toFixed(0)} µs`;
printLine(
  formatPairs([
    [
      "first load",
      `${rows} rows in ${loading.seconds.toFixed(1)} s; ${(loading.cpuMicros / rows).toFixed(0)} µs for each in the mirror`,
    ],
    ["full rate", `${fullRate.toFixed(0)} transactions/s, without the mirror`],
    ["load", `${(count / replica.seconds).toFixed(0)} transactions/s`],
    [
      "lag",
      `median ${median(lags).toFixed(0)} ms, longest ${largest(lags).toFixed(0)} ms; the goal is ${GOAL_MILLIS} ms`,
    ],
    ["one transaction", `${each(await mirroring)} in the mirror, ${each(replica)} in each replica`],
    ["mirror's memory", `${peakMegabytesOf(mirror.pid).toFixed(0)} MB at most, with mapped files`],
    ["consistent reports", `${checks.length}`],
  ]),
);
await Promise.all([mirror.kill(), reports.close(), ...clients.map((client) => client.close())]);
cluster.stop();
postgres.stop();
if (largest(lags) >= GOAL_MILLIS) process.exitCode = 1;
