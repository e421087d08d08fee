// Whether a replica's threads run side by side: a state transfer with one thread and with more.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { openClient } from "@destiny/client/calls/open-client";
import { StopList } from "@destiny/node/host/setup/stop-list";
import { requestCheckpoint } from "@destiny/operator/export/request-checkpoint";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { TemporaryCluster } from "@destiny/operator/local/temporary-cluster";
import { Command, InvalidArgumentError } from "commander";
import { cpuMillisOf } from "../cluster/processes.ts";
import { median } from "../cluster/statistics.ts";
import { fill, OBSERVED, pidOf, REPLICAS } from "../state/filled-cluster.ts";
import { loopSecondsOf } from "../state/linux-counters.ts";
import { startCheapSources } from "./cheap-sources.ts";

const ABOUT = `
Three replicas on this machine are filled with keys of 512 bytes, and take a checkpoint. The last
replica then loses its data several times, and fetches the state with each number of threads in
turn. The table has medians, from the first page until the state is installed.

The two sources run in this process, and remember the encoded answers of a first transfer, which is
not measured. They still encrypt and send on the same cores, so the table has the processor time of
this process. With TMPDIR=/dev/shm no disk limits the transfer.

A replica asks each source for at most 64 MiB in a status period, which is 1 s in a real cluster.
The default period of this benchmark is shorter, so that the processor limits the transfer.`;

const VALUE_BYTES = 512;
const SOURCES = [0, 1];
const POLL_MILLIS = 50;

interface Options {
  readonly keys: number;
  readonly threads: readonly number[];
  readonly rounds: number;
  readonly statusMillis: number;
}

/** The columns of the table. All are in seconds. */
const HEADINGS = ["duration", "event loop", "all threads", "both sources"];

await new Command("npm run bench -- catch-up")
  .description("measure a state transfer with one thread and with more")
  .option("--keys <n>", "how many keys", count, 1_000_000)
  .option("--threads <n,n,...>", "values of DESTINY_THREADS", (text) => text.split(",").map(count), [1, 2, 4])
  .option("--rounds <n>", "transfers for each number of threads", count, 3)
  .option("--status-millis <n>", "the cluster's status period", count, 100)
  .addHelpText("after", ABOUT)
  .action(run)
  .parseAsync();

function count(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError("It must be a whole number above 0.");
  return Number(text);
}

async function run({ keys, threads, rounds, statusMillis }: Options): Promise<void> {
  const temporary = new TemporaryCluster();
  const parameters = { statusPeriod: 1_000 * statusMillis };
  const cluster = await temporary.found({
    protocol: "destiny",
    admission: "anyone",
    replicas: REPLICAS,
    parameters,
  });
  const results = threads.map((): number[][] => []);
  const sources = new StopList();
  try {
    await cluster.start();
    const slot = await fillAndTakeCheckpoint(cluster, keys);
    for (const id of SOURCES) await cluster.stopReplica(id);
    process.env["DESTINY_THREADS"] = "1";
    for (const source of await startCheapSources(SOURCES.map((id) => cluster.replicaDirectory(id))))
      sources.onStop(() => source.stop());
    await timeTransfer(cluster, 1, slot);
    for (let round = 0; round < rounds; round += 1)
      for (const [index, each] of threads.entries())
        results[index]?.push(await timeTransfer(cluster, each, slot));
  } finally {
    await sources.stop();
    await temporary.remove();
  }
  const medians = results.map((runs) => HEADINGS.map((_, at) => median(runs.map((run) => run[at] ?? 0))));
  const rows = medians.map((seconds, index) => {
    const speedUp = (medians[0]?.[0] ?? 0) / (seconds[0] ?? 0);
    return [`${threads[index]}`, ...seconds.map(formatSeconds), speedUp.toFixed(2)];
  });
  printLine(formatTable(["threads", ...HEADINGS, "speed-up"], rows));
}

/** Returns the slot of the checkpoint. */
async function fillAndTakeCheckpoint(cluster: LocalCluster, keys: number): Promise<number> {
  const client = await openClient({ cluster: cluster.description, deadlineMillis: 120_000 });
  await fill(cluster, client, keys, VALUE_BYTES);
  const { slot, stop } = await requestCheckpoint(client, new AbortController().signal);
  while ((await cluster.status(0)).stable < slot) await sleep(POLL_MILLIS);
  stop();
  await client.close();
  return slot;
}

/** Restarts the observed replica without its data. Returns the values of {@link HEADINGS}. */
async function timeTransfer(cluster: LocalCluster, threads: number, slot: number): Promise<number[]> {
  await cluster.stopReplica(OBSERVED);
  rmSync(join(cluster.replicaDirectory(OBSERVED), "data"), { recursive: true });
  process.env["DESTINY_THREADS"] = `${threads}`;
  await cluster.startReplica(OBSERVED);
  let before = readClocks(cluster);
  for (;;) {
    const status = await cluster.status(OBSERVED).catch(() => null);
    if (status !== null && status.executed >= slot) break;
    if (status !== null && (status.transfer?.pagesDone ?? 0) === 0) before = readClocks(cluster);
    await sleep(POLL_MILLIS);
  }
  const seconds = readClocks(cluster).map((clock, at) => clock - (before[at] ?? 0));
  note(`DESTINY_THREADS=${threads}: ${seconds.map(formatSeconds).join(", ")}`);
  return seconds;
}

function readClocks(cluster: LocalCluster): number[] {
  const pid = pidOf(cluster);
  return [
    performance.now() / 1_000,
    loopSecondsOf(pid),
    cpuMillisOf([pid]) / 1_000,
    cpuMillisOf([process.pid]) / 1_000,
  ];
}

function formatSeconds(seconds: number): string {
  return `${seconds.toFixed(2)} s`;
}
