// How long a put takes beside a client that sends the most costly requests.
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { whole } from "@destiny/cli/options/options";
import { protocolOption } from "@destiny/cli/options/replica-options";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { resultOf } from "@destiny/client/calls/operation-result";
import { Command, Option } from "commander";
import { connect } from "destiny";
import { BenchCluster } from "../cluster/bench-cluster.ts";
import { FIRST_REQUEST, LOADS, type Load } from "./loads.ts";
import { runServiceLoads, WAYS, type Way } from "./service-loads.ts";
import { measureWaits, PAUSE_MILLIS, TIMEOUT_MILLIS } from "./waits.ts";

const ABOUT = `
Each load gets a new cluster on this machine. One identity opens sessions at all coordinators, and each session keeps four requests of the
largest size in flight. Another identity puts one small value after the other, at each coordinator in turn. The exit status is 1 if a put
takes a second or more. The last column is the most processor time that the average replica has used during one put. It depends less on
other programs that run on this machine.

With --function, the cluster runs a service instead. Users of one organisation repeat the given function as a command, as a query and as a
scheduled command. Users of another organisation make small commands and queries. The function gets the collection "rows", the argument and
the context, and may use "z". The exit status is 1 if a small call takes two seconds or more, or if a view changes. Example:

  npm run bench -- fairness --function '({ rows }, text) => { for (;;) text.toUpperCase(); }' --argument '"é".repeat(1000)'`;

const GOAL_MILLIS = 1_000;
const REQUESTS_IN_FLIGHT = 4;

interface Options {
  readonly protocol: string;
  readonly replicas: number;
  readonly sessions: number;
  readonly seconds: number;
  readonly share?: string;
  readonly load?: number;
  readonly function?: string;
  readonly argument: string;
  readonly way?: Way;
}

await new Command("npm run bench -- fairness")
  .description("measure the puts of one client beside the most costly requests of another")
  .addOption(protocolOption().default("destiny"))
  .option("--replicas <n>", "how many replicas", whole(1, 9), 3)
  .option("--sessions <n>", "how many sessions the costly identity has", whole(1, 100), 6)
  .option("--seconds <n>", "how long each load lasts", whole(1, 100), 7)
  .option("--load <n>", "run only the load in this row", whole(1, LOADS.length))
  .option("--share <size>", "give each client this share, such as 16MiB")
  .option("--function <source>", "the source text of a service's costly function")
  .option("--argument <source>", "an expression for that function's argument", "null")
  .addOption(new Option("--way <way>", "call that function only in this way").choices(WAYS))
  .addHelpText("after", ABOUT)
  .action(run)
  .parseAsync();

async function run(options: Options): Promise<void> {
  if (options.function !== undefined) return runServiceLoads({ ...options, source: options.function });
  const rows: (string | number)[][] = [];
  for (const load of LOADS.filter((_, at) => (options.load ?? at + 1) === at + 1)) {
    note(load.name);
    const cluster = await BenchCluster.start(options);
    const { puts, done } = await measure(cluster, load, options).finally(cluster.stop);
    const rate = (done.bytes / 2 ** 20 / options.seconds).toFixed(1);
    note(`  ${rate} MiB of its operations succeeded in a second, and ${done.failures} operations failed`);
    rows.push([load.name, puts.count, puts.median, puts.longest, puts.cpuMillis]);
    if (puts.longest >= GOAL_MILLIS) process.exitCode = 1;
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
    connect(join(cluster.folder, "cluster"), {
      key: randomBytes(32),
      coordinator,
      timeoutMillis: TIMEOUT_MILLIS,
    });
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
  const puts = await measureWaits(cluster, end, (index) => others[index % replicas]?.put("probe", "1"));
  await Promise.all([...costly, ...others].map((each) => each.close()));
  await Promise.all(floods);
  return { puts, done };
}
