import { join } from "node:path";
import { descriptionPath, findCluster, seedOf, withClusterOptions } from "@destiny/cli/cluster/find-cluster";
import { remoteEpoch } from "@destiny/cli/cluster/remote-epoch";
import { fetchStatuses } from "@destiny/cli/cluster/statuses";
import { decimal } from "@destiny/cli/options/options";
import { Failure, UsageError } from "@destiny/cli/output/failure";
import { interruption } from "@destiny/cli/output/interruption";
import { mebibytes, note, printJson, printLine } from "@destiny/cli/output/print";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { divergences } from "@destiny/node/live/divergences";
import { ClusterMachines } from "@destiny/operator/local/cluster-machines";
import { isThere } from "@destiny/system/files/read-text";
import { Command, Option } from "commander";
import { ClusterUse } from "../load/cluster-use.ts";
import { Footprint } from "../load/footprint.ts";
import { LoadRun } from "../load/load-run.ts";
import { measure } from "../load/measurement.ts";
import { describeReport, type LoadReport, loadReport } from "../load/report.ts";
import type { Tally } from "../load/tally.ts";
import { checkBundle, type LoadOptions, withLoadOptions } from "./load-options.ts";

const EXAMPLES = `
Examples:
  destiny load --dir cluster --clients 64 --duration 60
  destiny load --dir cluster --clients 64 --duration 28800 --interval 60 --json > soak.json

After each interval, a line shows the throughput, and the memory and disk space of each replica on this
machine. Ctrl-C ends the load early, and prints the result so far. The load writes the keys load-0, load-1
and so on, and changes no other key. Its clients share one key and its limits, unless the cluster admits anyone.`;

interface LoadCommandOptions extends LoadOptions {
  readonly dir?: string;
  readonly connect?: string;
  readonly key?: string;
  readonly interval: number;
}

/** `destiny load`: measures a running cluster under closed-loop load. */
export function loadCommand(): Command {
  const command = new Command("load")
    .description("measure a running cluster under closed-loop load, for seconds or for hours")
    .addOption(
      new Option("--interval <seconds>", "time between two lines of progress")
        .argParser(decimal(0.5, 3600))
        .default(10),
    )
    .option("--key <file>", "the key of all clients (default: client.key beside client.json)")
    .addHelpText("after", EXAMPLES);
  return withLoadOptions(withClusterOptions(command)).action(load);
}

async function load(options: LoadCommandOptions): Promise<void> {
  checkBundle(options);
  const cluster = findCluster(options);
  const signal = interruption();
  const genesis = genesisIn(options.dir);
  const use = await localUse(genesis);
  const footprint = new Footprint(use, options.dir);
  const { clients, generators, bundle, payload, keys } = options;
  note(`connecting ${clients} clients`);
  const name = `load ${Date.now()} ${process.pid}`;
  const run = await LoadRun.open(
    {
      cluster,
      name,
      seed: await sharedSeed(options),
      clients,
      generators,
      bundle,
      payloadBytes: payload,
      keys,
    },
    signal,
  );
  const { warmup, duration, interval, json } = options;
  const show = json ? note : printLine;
  const onInterval = (part: Tally, seconds: number): void => {
    footprint.look(seconds);
    show(intervalLine(part, seconds, interval, footprint));
  };
  const window = { warmupSeconds: warmup, durationSeconds: duration, intervalSeconds: interval };
  const measurement = await measure(run, { ...window, onAbort: "finish", use, onInterval }, signal);
  footprint.end();
  const statuses = genesis === null ? [] : await fetchStatuses(genesis);
  const report = loadReport({
    protocol: genesis?.protocol ?? "unknown",
    cluster,
    options,
    batchBytes: genesis?.parameters.batchBytes ?? 0,
    measurement,
    divergences: divergences(statuses),
  });
  printResult(report, footprint, options);
}

/** The key of all clients; undefined if each may have its own. */
async function sharedSeed(options: LoadCommandOptions): Promise<Uint8Array | undefined> {
  const { admission } = (await remoteEpoch(descriptionPath(options))).genesis;
  if (options.key === undefined && admission.type === "anyone") return undefined;
  const seed = seedOf(options);
  if (seed !== undefined) return seed;
  throw new UsageError("this cluster admits only listed keys: give one with --key FILE");
}

function printResult(report: LoadReport, footprint: Footprint, { json }: LoadCommandOptions): void {
  const memory = footprint.summary();
  if (json) printJson({ ...report, ...memory });
  else {
    printLine(describeReport(report));
    const { afterOneMinute, atEnd } = memory.memory;
    if (afterOneMinute !== null) {
      printLine(`memory after one minute ${list(afterOneMinute)}, at the end ${list(atEnd)}`);
    }
  }
  if (report.violations > 0) throw new Failure(`${report.violations} violations: the replicas misbehaved`);
  if (report.executed === 0) throw new Failure("no command was answered");
}

function intervalLine(part: Tally, seconds: number, interval: number, footprint: Footprint): string {
  const { p50, p99 } = part.latencies();
  const rate = Math.round(part.commands / interval);
  const errors = part.errorCount === 0 ? "" : `, ${part.errorCount} errors`;
  const { residentBytes, storeBytes } = footprint;
  const memory = residentBytes.length === 0 ? "" : `; memory ${list(residentBytes)}`;
  const store = storeBytes.length === 0 ? "" : `; stores ${list(storeBytes)}`;
  return `${seconds.toFixed(0)} s: ${rate} commands/s, p50 ${p50} ms, p99 ${p99} ms${errors}${memory}${store}`;
}

function list(bytes: readonly number[]): string {
  return bytes.map(mebibytes).join(" ");
}

function genesisIn(dir: string | undefined): Genesis | null {
  const path = join(dir ?? "", CLUSTER_FILES.genesis);
  return dir !== undefined && isThere(path) ? new ClusterMachines(dir).current() : null;
}

/** Watches the replicas' processes, under the process ids that the replicas report. */
async function localUse(genesis: Genesis | null): Promise<ClusterUse> {
  const statuses = genesis === null ? [] : await fetchStatuses(genesis);
  const pids = new Map<number, number>();
  for (const status of statuses) if (status !== null) pids.set(status.replica, status.pid);
  return new ClusterUse(pids);
}
