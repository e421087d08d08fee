// How long a put takes beside a client that sends the most costly requests. Usage: npm run bench:fairness -- --help
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { whole } from "@destiny/cli/commands/options";
import { protocolOption } from "@destiny/cli/commands/replica-options";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { resultOf } from "@destiny/client/calls/operation-result";
import { Command } from "commander";
import { connect } from "destiny";
import { BenchCluster } from "../cluster/bench-cluster.ts";
import { cpuMillisOf } from "../cluster/processes.ts";
import { FIRST_REQUEST, LOADS, type Load } from "./loads.ts";

const ABOUT = `
Each load gets a new cluster on this machine. One identity opens sessions at all coordinators, and each session keeps four requests of the
largest size in flight. Another identity puts one small value after the other, at each coordinator in turn. The exit status is 1 if a put
takes a second or more. The last column is the most processor time that the average replica has used during one put. It depends less on
other programs that run on this machine.`;

const GOAL_MILLIS = 1_000;
const TIMEOUT_MILLIS = 120_000;
const REQUESTS_IN_FLIGHT = 4;
const PAUSE_MILLIS = 20;

interface Options {
  readonly protocol: string;
  readonly replicas: number;
  readonly sessions: number;
  readonly seconds: number;
  readonly share?: string;
  readonly load?: number;
}

interface Put {
  readonly millis: number;
  readonly cpuMillis: number;
}

await new Command("bench:fairness")
  .description("measure the puts of one client beside the most costly requests of another")
  .addOption(protocolOption().default("destiny"))
  .option("--replicas <n>", "how many replicas", whole(1, 9), 3)
  .option("--sessions <n>", "how many sessions the costly identity has", whole(1, 100), 6)
  .option("--seconds <n>", "how long each load lasts", whole(1, 100), 7)
  .option("--load <n>", "run only the load in this row", whole(1, LOADS.length))
  .option("--share <size>", "give each client this share, such as 16MiB")
  .addHelpText("after", ABOUT)
  .action(run)
  .parseAsync();

async function run(options: Options): Promise<void> {
  const rows: (string | number)[][] = [];
  for (const load of LOADS.filter((_, at) => (options.load ?? at + 1) === at + 1)) {
    note(load.name);
    const cluster = await BenchCluster.start(options);
    const { puts, done } = await measure(cluster, load, options).finally(cluster.stop);
    const rate = (done.bytes / 2 ** 20 / options.seconds).toFixed(1);
    note(`  ${rate} MiB of its operations succeeded in a second, and ${done.failures} operations failed`);
    const millis = puts.map((put) => put.millis).sort((a, b) => a - b);
    const cpuMillis = Math.max(...puts.map((put) => put.cpuMillis));
    const [median = 0, longest = 0] = [millis[millis.length >> 1], millis.at(-1)];
    rows.push([load.name, millis.length, Math.round(median), Math.round(longest), Math.round(cpuMillis)]);
    if (longest >= GOAL_MILLIS) process.exitCode = 1;
  }
  printLine(`${options.protocol}, ${options.replicas} replicas, ${options.sessions} sessions`);
  printLine(formatTable(["beside", "puts", "median put, ms", "longest put, ms", "processor, ms"], rows));
}

async function measure(cluster: BenchCluster, load: Load, options: Options) {
  const { replicas, sessions, seconds } = options;
  const shared = { cluster: cluster.description, seed: randomBytes(32) };
  const costly = await Promise.all(
    Array.from({ length: sessions }, (_, at) => openClient({ ...shared, coordinator: at % replicas })),
  );
  const open = (coordinator: number) =>
    connect(join(cluster.folder, "cluster"), { coordinator, timeoutMillis: TIMEOUT_MILLIS });
  const others = await Promise.all(Array.from({ length: replicas }, (_, at) => open(at)));
  const submit = (client: Client, operations: Load["request"]) =>
    client.submit(operations, { deadlineMillis: TIMEOUT_MILLIS });
  for (const request of [FIRST_REQUEST, ...load.prepare])
    (await submit(costly[0] as Client, request)).outcomes.forEach(resultOf);
  for (const db of others) await db.put("probe", "0");

  const end = performance.now() + 1_000 * seconds;
  const done = { bytes: 0, failures: 0 };
  const flood = async (client: Client): Promise<void> => {
    while (performance.now() < end) {
      const reply = await submit(client, load.request).catch(() => setTimeout(PAUSE_MILLIS, null));
      if (performance.now() >= end) return;
      const succeeded = load.request.filter((_, at) => reply?.outcomes[at]?.ok);
      for (const operation of succeeded) done.bytes += operation.length;
      done.failures += load.request.length - succeeded.length;
    }
  };
  const floods = costly.flatMap((client) => Array.from({ length: REQUESTS_IN_FLIGHT }, () => flood(client)));
  const puts: Put[] = [];
  do {
    await setTimeout(PAUSE_MILLIS);
    const [cpuBefore, begun] = [cpuMillisOf(cluster.replicaPids), performance.now()];
    await others[puts.length % replicas]?.put("probe", "1");
    const millis = performance.now() - begun;
    puts.push({ millis, cpuMillis: (cpuMillisOf(cluster.replicaPids) - cpuBefore) / replicas });
  } while (performance.now() < end);
  await Promise.all([...costly, ...others].map((each) => each.close()));
  await Promise.all(floods);
  return { puts, done };
}
