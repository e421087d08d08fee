import { jsonOption } from "@destiny/cli/options/options";
import { clusterSizeOption } from "@destiny/cli/options/protocol-options";
import { protocolOption } from "@destiny/cli/options/replica-options";
import { interruption } from "@destiny/cli/output/interruption";
import { formatPairs, printJson, printLine, round } from "@destiny/cli/output/print";
import { Progress } from "@destiny/cli/output/progress";
import { DEFAULT_PROTOCOL, defaultReplicas } from "@destiny/core/catalogue";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Command } from "commander";
import { type ThrowawayScene, withThrowawayCluster } from "../throwaway-cluster.ts";
import { type Crash, crashUnderLoad, INTERVAL_MILLIS } from "./crash.ts";
import { type Recovery, restartAndCompare } from "./recovery.ts";
import { type Drive, Writers } from "./writers.ts";

const EXAMPLES = `
Example: destiny demo

Starts a cluster in a temporary folder, writes 1,000 keys through all coordinators, and reads them back with
verified proofs. While it writes 1,000 more, it kills the replica that orders with SIGKILL, and also another
coordinator if the cluster tolerates two faults. It shows for how long no command was answered, which
replica orders now, and when all clients were served again. Then it restarts the killed replicas, waits
until all replicas have the same state, and reads back the keys that were written meanwhile. Every number in
the table was measured in this run.`;

const KEYS = 1_000;
const KEYS_DURING_CRASH = 1_000;
/** The number of answers after which replicas are killed. */
const ANSWERS_BEFORE_CRASH = 350;
const KEYS_PER_SECOND = 250;

interface DemoReport {
  readonly protocol: string;
  readonly replicas: number;
  readonly f: number;
  /** The number of replicas that coordinated clients before the crash. */
  readonly coordinators: number;
  readonly write: Drive;
  readonly read: Drive;
  readonly crash: Crash;
  readonly recovery: Recovery;
  /** The reading of the keys that were written during the crash. */
  readonly readAgain: Drive;
  readonly seconds: number;
}

/** `destiny demo`: shows a cluster that survives a crash under load. */
export function demoCommand(): Command {
  return new Command("demo")
    .description("see a cluster survive a crash, in under a minute")
    .addOption(clusterSizeOption())
    .addOption(protocolOption().default(DEFAULT_PROTOCOL))
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(demo);
}

interface DemoOptions {
  readonly replicas?: number;
  readonly protocol: string;
  readonly json?: true;
}

async function demo({ protocol, replicas = defaultReplicas(protocol), json }: DemoOptions): Promise<void> {
  const scene = { signal: interruption(), progress: new Progress() };
  const startedAt = performance.now();
  const measured = await withThrowawayCluster({ replicas, protocol }, scene, perform);
  const report = { ...measured, seconds: (performance.now() - startedAt) / 1000 };
  if (json) printJson(report);
  else printLine(describe(report));
}

async function perform(scene: ThrowawayScene): Promise<Omit<DemoReport, "seconds">> {
  const { cluster, progress, signal } = scene;
  const { n, f } = cluster.description.faults;
  const writers = await Writers.open(cluster.description);
  const give = (): void => void writers.close();
  signal.addEventListener("abort", give, { once: true });
  try {
    progress.stage(`writing ${KEYS} keys by ${writers.clients.length} clients`);
    const write = await writers.write(0, KEYS);
    const coordinators = new Set(writers.coordinators()).size;
    progress.stage("reading them back, and verifying the replies");
    const read = await writers.read(0, KEYS);
    const crash = await crashUnderLoad(cluster, writers, {
      first: KEYS,
      count: KEYS_DURING_CRASH,
      after: ANSWERS_BEFORE_CRASH,
      perSecond: KEYS_PER_SECOND,
      onCrash: (victims) => progress.stage(`killing ${rolesOf(victims)} in the middle of writing`),
    });
    progress.stage(`starting ${namesOf(crash.replicas)} again, until all states are equal`);
    const next = KEYS + KEYS_DURING_CRASH;
    const recovery = await restartAndCompare(scene, crash.replicas, writers, next);
    progress.stage(`reading back what was written meanwhile`);
    const readAgain = await writers.read(KEYS, KEYS_DURING_CRASH);
    const { protocol } = cluster.genesis;
    return { protocol, replicas: n, f, coordinators, write, read, crash, recovery, readAgain };
  } finally {
    signal.removeEventListener("abort", give);
    await writers.close();
  }
}

function namesOf(replicas: readonly ReplicaId[]): string {
  return replicas.length === 1 ? `replica ${replicas[0]}` : `replicas ${replicas.join(" and ")}`;
}

function rolesOf([primary, coordinator]: readonly ReplicaId[]): string {
  const orders = `replica ${primary}, which orders`;
  return coordinator === undefined ? `${orders},` : `${orders}, and replica ${coordinator}, a coordinator,`;
}

function describe(report: DemoReport): string {
  const { protocol, replicas, f, write, read, crash, recovery, readAgain, seconds } = report;
  const all = write.commands + readAgain.commands;
  const killed = namesOf(crash.replicas);
  return [
    `${protocol}: ${replicas} replicas, any ${f === 1 ? "one" : f} of which may fail`,
    "",
    ...timelineOf(crash, killed),
    "",
    formatPairs([
      ["written", `${count(write.commands)} keys at ${speed(write)}`],
      ["read back", `${count(read.commands)} keys at ${speed(read)}`],
      ["killed", `${killed} by SIGKILL: nobody was answered for ${round(crash.silentSeconds)} s`],
      [
        "went on",
        `replica ${crash.primary} orders now; every client was served after ${round(crash.servedSeconds)} s`,
      ],
      ["came back", `${killed} had the others' state ${round(recovery.equalSeconds)} s after their start`],
      ["lost", `nothing: all ${count(all)} keys were read back as written`],
      ["verified", verified([write, read, crash.write, readAgain])],
      ["same state", `${recovery.digest.slice(0, 16)}… at slot ${recovery.seq}, at all ${replicas} replicas`],
    ]),
    "",
    `It took ${round(seconds, 0)} s. See it live, and kill replicas yourself: destiny up`,
  ].join("\n");
}

const BARS = "▁▂▃▄▅▆▇█";

/** Draws the answers over time as bars, and marks the moment of the crash. */
function timelineOf({ answers, crashedIn }: Crash, killed: string): readonly string[] {
  // The scale ends a little above the steady rate, so the burst of answers after the crash is cut off.
  const most = (1.25 * KEYS_PER_SECOND * INTERVAL_MILLIS) / 1_000;
  const bars = answers.map((each) => {
    return each === 0 ? " " : BARS[Math.min(BARS.length, Math.ceil((each / most) * BARS.length)) - 1];
  });
  return [
    `  ${bars.join("")}  answers, in steps of a quarter of a second`,
    `  ${" ".repeat(crashedIn)}▲ ${killed} killed`,
  ];
}

function verified(drives: readonly Drive[]): string {
  const sum = (read: (drive: Drive) => number): number => drives.reduce((all, each) => all + read(each), 0);
  const replies = count(sum(({ commands }) => commands));
  const proven = sum(({ proofs }) => proofs);
  if (proven === 0) return `${replies} replies, each since enough replicas said the same`;
  return `${count(proven)} of ${replies} replies by ${count(sum(({ certificates }) => certificates))} certificates`;
}

function count(value: number): string {
  return value.toLocaleString("en");
}

function speed({ commands, seconds, latencyMs }: Drive): string {
  const perSecond = Math.round(commands / seconds);
  return `${count(perSecond)} a second, median latency ${round(latencyMs.p50, 0)} ms`;
}
