// Counts the work of a cluster for one command.

import { whole } from "@destiny/cli/options/options";
import { formatTable, printJson, printLine } from "@destiny/cli/output/print";
import { Command, Option } from "commander";
import { BenchCluster } from "../cluster/bench-cluster.ts";
import { runToEnd } from "../cluster/command.ts";
import { measuredCommit } from "../cluster/commit.ts";
import { rounded } from "../cluster/statistics.ts";
import type { FunctionCalls } from "./function-calls.ts";
import { parseLoad } from "./loads.ts";
import { stepsTable } from "./steps.ts";
import {
  COUNTING,
  type Counts,
  type CountsRecord,
  callsOf,
  recordOf,
  type Work,
  WorkCounter,
} from "./work-counter.ts";

const ABOUT = `
A load is CLIENTSxBUNDLE, or CALL-CONNECTIONS for the gateway: 1x1, 64x1, 16x200, put-64, get-64, local-get-1. Values have 512 bytes.
gateway-put-64, gateway-get-64, grpc-put-64 and grpc-range-64 go through destiny gateway, whose work is counted too.
pay-1, pay-64 and orders-25 call a service, with so many calls under way on one connection.
In users-pay-32, each call has a key and a connection of its own. A further table has the steps of one backup.
Name the loads of gRPC last, because the store keeps a history from their first call on.
The loads run one after the other on one new cluster. Counts are for one command, and for all replicas together.
Calls are those of the replicas' main threads. Reads, writes and bytes include all threads and the signers' processes.
Timers and status messages add more to each command on a slower machine, so each load also has a row without them.
The clients call in rounds, and the coordinator waits for a whole round, so a busy machine makes as many batches. Linux only.`;

interface Options {
  readonly protocol: string;
  readonly replicas: number;
  readonly externalSigners?: true;
  readonly share?: string;
  readonly build?: string;
  readonly rounds?: number;
  readonly top: number;
  readonly json?: true;
}

const command = new Command("npm run bench -- counts")
  .description("count JavaScript calls, system calls and written bytes for one command")
  .argument("[loads...]", "the loads to count", ["1x1"])
  .option("--protocol <name>", "the cluster's protocol", "destiny")
  .option("--replicas <n>", "how many replicas", whole(2, 16), 3)
  .option("--external-signers", "give each replica an external signer")
  .addOption(new Option("--share <size>", "give each client this share").conflicts("externalSigners"))
  .option("--build <folder>", "count the replicas of another built checkout")
  .option("--rounds <n>", "requests of each client (default: 8 to 64, by the load)", whole(1, 1e6))
  .option("--top <n>", "list the files and the functions with the most calls", whole(0, 1e4), 0)
  .option("--json", "one JSON value instead of tables")
  .addHelpText("after", ABOUT)
  .action(run);
await runToEnd(command);

async function run(names: readonly string[], options: Options): Promise<void> {
  const loads = names.map(parseLoad);
  const { protocol, replicas, externalSigners: hasExternalSigners, build: checkout, share } = options;
  const [program, ...others] = new Set(loads.map((load) => load.program));
  if (others.length > 0)
    throw new Error(
      "pay and orders each need a cluster with their service: count the other loads in another run",
    );
  if (program !== undefined && (hasExternalSigners || checkout !== undefined))
    throw new Error("pay and orders cannot be counted with --external-signers or --build");
  const plan = { protocol, replicas, hasExternalSigners, checkout, share, program };
  const cluster = await BenchCluster.start({ ...plan, nodeOptions: COUNTING });
  const counter = new WorkCounter(cluster);
  const counted = new Map<string, Counts>();
  for (const load of loads) counted.set(load.name, await counter.count(load, options.rounds));
  const idlePerSecond = await counter.idleWork();
  cluster.stop();

  if (options.json) return printJson(recordOfAll(counted, idlePerSecond));
  if (options.top > 0) for (const [name, counts] of counted) printCallers(name, counts, options.top);
  printLine(summaryOf(counted, idlePerSecond));
  if (program !== undefined)
    printLine(`\n${formatTable(...stepsTable(recordOfAll(counted, idlePerSecond).loads))}`);
}

function recordOfAll(counted: ReadonlyMap<string, Counts>, idlePerSecond: Work): CountsRecord {
  const loads = [...counted].map(([load, counts]) => recordOf(load, counts));
  return { version: measuredCommit(), node: process.version, idlePerSecond, loads };
}

function summaryOf(counted: ReadonlyMap<string, Counts>, idlePerSecond: Work): string {
  const cellsOf = (work: Work) => [work.calls, work.reads, work.writes, work.bytesWritten].map(rounded);
  const work = [...counted].flatMap(([name, { all, withoutIdle }]) => [
    [name, ...cellsOf(all)],
    ["  without idle work", ...cellsOf(withoutIdle)],
  ]);
  work.push(["an idle second", ...cellsOf(idlePerSecond)]);
  const details = [...counted].map(([name, counts]) => [
    ...[name, counts.commands, counts.slots, rounded(counts.seconds)],
    ...[callsOf(counts.coordinator), callsOf(counts.backup), counts.backupFunctions, callsOf(counts.gateway)],
  ]);
  const replicas = ["coordinator's calls", "backup's calls", "backup's functions", "gateway's calls"];
  return [
    formatTable(["load", "commands", "slots", "seconds", ...replicas], details),
    formatTable(["for one command", "calls", "reads", "writes", "bytes written"], work),
  ].join("\n\n");
}

function printCallers(load: string, counts: Counts, top: number): void {
  const groupings = {
    file: ({ file }: FunctionCalls) => file,
    function: ({ file, name }: FunctionCalls) => `${file} ${name || "(anonymous)"}`,
  };
  for (const role of ["coordinator", "backup", "gateway"] as const) {
    if (counts[role].length === 0) continue;
    for (const [grouping, keyOf] of Object.entries(groupings)) {
      const sums = new Map<string, number>();
      for (const each of counts[role]) sums.set(keyOf(each), (sums.get(keyOf(each)) ?? 0) + each.calls);
      const most = [...sums].sort(([, a], [, b]) => b - a).slice(0, top);
      const rows = most.map(([key, calls]) => [rounded(calls), key]);
      printLine(`${formatTable(["calls", `${load}, ${role}, by ${grouping}`], rows)}\n`);
    }
  }
}
