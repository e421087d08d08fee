import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { StatusReport } from "@destiny/node/observability/status-report";
import type { BenchCluster } from "../cluster/bench-cluster.ts";
import type { Clients } from "../cluster/clients.ts";
import { type InputOutput, inputOutputOf } from "../cluster/processes.ts";
import { rounded, sumOf } from "../cluster/statistics.ts";
import { callsIn, type FunctionCalls } from "./function-calls.ts";
import type { Load } from "./loads.ts";
import { type Steps, stepsOf } from "./steps.ts";

/** The work of all replicas together. Calls are those of their main threads; the other counts include all threads and the signers. */
export interface Work extends InputOutput {
  readonly calls: number;
}

/** What one load has cost. */
export interface Counts {
  readonly commands: number;
  readonly seconds: number;
  /** The slots that replica 0 has executed. */
  readonly slots: number;
  /** The decisions of all instances at replica 0: those on batches, and those on their order. */
  readonly decisions: number;
  /** Whether replica 0 has worked on a checkpoint. */
  readonly hasCheckpoint: boolean;
  /** The work for one command. */
  readonly all: Work;
  /** The same without the work that an idle cluster does in the same time. It depends little on the machine's speed. */
  readonly withoutIdle: Work;
  /** The calls for one command at replica 0. */
  readonly coordinator: readonly FunctionCalls[];
  /** The calls for one command at the last replica. */
  readonly backup: readonly FunctionCalls[];
  /** The calls for one command at `destiny gateway`, if a load has started it. */
  readonly gateway: readonly FunctionCalls[];
  /** How many different functions the backup calls in at least every second round of the clients. */
  readonly backupFunctions: number;
  /** The steps of the backup, if the load has a service. */
  readonly steps?: Steps;
}

/** The output of `npm run bench -- counts --json`. */
export interface CountsRecord {
  /** The commit. */
  readonly version: string;
  readonly node: string;
  readonly idlePerSecond: Work;
  readonly loads: readonly (Omit<Counts, "coordinator" | "backup" | "gateway"> & {
    readonly load: string;
    readonly gatewayCalls?: number;
  })[];
}

interface Period {
  readonly seconds: number;
  readonly work: Work;
  /** The calls of each replica, and then of `destiny gateway`. */
  readonly replicas: readonly (readonly FunctionCalls[])[];
}

const PROBE = new URL("./probe.mjs", import.meta.url).href;
/** Each task of V8's threads and each marking step wakes the event loop by a write. One garbage collection would add thousands of them. */
export const COUNTING: readonly string[] = [
  // The probe changes classes of the replica, which only the sources export.
  "--import",
  new URL("../../../tools/typescript-sources.mjs", import.meta.url).href,
  "--import",
  PROBE,
  "--single-threaded",
  "--no-incremental-marking",
];
const PROBE_MILLIS_MAX = 60_000;
/** The time that backups get for their work after the last reply. */
const SETTLE_MILLIS = 250;
/** Within so many turns of the event loop, the clients have written their requests. */
const WRITING_TURNS = 10;
/** The period of the replicas' status messages. */
const IDLE_MILLIS = 1_000;
/** The part of a load's rounds that runs before the count, so that the count has no first use of a client or a connection. */
const WARMUP_FRACTION = 1 / 4;

/** Counts every call of a function in a cluster with the `nodeOptions` {@link COUNTING}, which make it several times slower. Linux only. */
export class WorkCounter {
  readonly #cluster: BenchCluster;
  #idle: Work | undefined;

  constructor(cluster: BenchCluster) {
    this.#cluster = cluster;
  }

  /** Counts the work while each client of the load sends `rounds` requests. */
  async count(load: Load, rounds: number = load.rounds): Promise<Counts> {
    const clients = await load.connect(this.#cluster);
    try {
      const entry = (load.usesGateway ? this.#cluster.gatewayPid : undefined) ?? this.#cluster.replicaPids[0];
      await send(clients, Math.ceil(rounds * WARMUP_FRACTION), entry);
      const idle = await this.idleWork();
      const before = await this.#cluster.status();
      const round = clients.senders.length * load.bundle;
      const { seconds, work, replicas } = await this.#during(() => send(clients, rounds, entry), round);
      const after = await this.#cluster.status();
      const slots = after.executed - before.executed;
      const decisions = decisionsOf(after) - decisionsOf(before);
      const commands = round * rounds;
      const coordinator = replicas[0] ?? [];
      const backup = replicas[this.#cluster.replicaPids.length - 1] ?? [];
      const gateway = replicas[this.#cluster.replicaPids.length] ?? [];
      const perCommand = (each: FunctionCalls): FunctionCalls => ({ ...each, calls: each.calls / commands });
      return {
        commands,
        seconds,
        slots,
        decisions,
        hasCheckpoint: after.checkpoint.seq > before.stable,
        all: workOf((count) => work[count] / commands),
        withoutIdle: workOf((count) => (work[count] - idle[count] * seconds) / commands),
        coordinator: coordinator.map(perCommand),
        backup: backup.map(perCommand),
        gateway: gateway.map(perCommand),
        backupFunctions: backup.filter(({ calls }) => calls >= rounds / 2).length,
        ...(load.program !== undefined && { steps: stepsOf(backup.map(perCommand), slots / commands) }),
      };
    } finally {
      await clients.close();
    }
  }

  /** The work in one second without load: timers and status messages. It is measured at the first call. */
  async idleWork(): Promise<Work> {
    if (this.#idle !== undefined) return this.#idle;
    // The lesser of two periods counts, because one may hold work that an earlier load has left, such as a checkpoint.
    const rest = () => this.#during(() => sleep(IDLE_MILLIS));
    const periods = [await rest(), await rest()];
    this.#idle = workOf((count) => Math.min(...periods.map(({ seconds, work }) => work[count] / seconds)));
    return this.#idle;
  }

  /** Counts the work during the action. Meanwhile a coordinator waits for `round` commands before it proposes. */
  async #during(action: () => Promise<void>, round = 1): Promise<Period> {
    const gateway = this.#cluster.gatewayPid ?? [];
    const counted = this.#cluster.replicaPids.concat(gateway);
    const serverPids = this.#cluster.serverPids.concat(gateway);
    const takeCalls = (nextRound: number) => {
      writeFileSync(join(this.#cluster.folder, "round"), `${nextRound}`);
      return Promise.all(counted.map((pid) => this.#takeCalls(pid)));
    };
    await takeCalls(round);
    const start = performance.now();
    const before = inputOutputOf(serverPids);
    await action();
    const seconds = (performance.now() - start) / 1_000;
    const after = inputOutputOf(serverPids);
    // The replicas count all the time, so the slow search for source files comes only after the period.
    const replicas = (await takeCalls(1)).map(parseCalls);
    const calls = sumOf(replicas.flat().map((each) => each.calls));
    const work = workOf((count) => (count === "calls" ? calls : after[count] - before[count]));
    return { seconds, work, replicas };
  }

  /** Returns a replica's calls since the last time, as JSON. */
  async #takeCalls(pid: number): Promise<string> {
    const path = join(this.#cluster.folder, `calls-${pid}`);
    process.kill(pid, "SIGUSR2");
    for (const end = performance.now() + PROBE_MILLIS_MAX; !existsSync(path); await sleep(5))
      if (performance.now() > end) throw new Error(`the replica with process id ${pid} wrote no counts`);
    const text = readFileSync(path, "utf8");
    rmSync(path);
    return text;
  }
}

/** What a {@link CountsRecord} keeps of one load. */
export function recordOf(load: string, counts: Counts): CountsRecord["loads"][number] {
  const { coordinator: _, backup: __, gateway, ...sums } = counts;
  return { load, ...sums, ...(/^(gateway|grpc)-/.test(load) && { gatewayCalls: callsOf(gateway) }) };
}

/** The rounded sum of the calls. */
export function callsOf(functions: readonly FunctionCalls[]): number {
  return rounded(sumOf(functions.map(({ calls }) => calls)));
}

/**
 * Sends one request of each client in each round. The process `entry` gets them all at once, because it is suspended
 * meanwhile. A gateway therefore makes the same bundles on a machine of any speed.
 */
async function send({ senders }: Clients, rounds: number, entry: number | undefined): Promise<void> {
  const signal = (name: NodeJS.Signals): boolean => entry !== undefined && process.kill(entry, name);
  for (let round = 0; round < rounds; round += 1) {
    if (senders.length === 1) await senders[0]?.();
    else {
      signal("SIGSTOP");
      await Promise.all([...senders.map((sendOne) => sendOne()), written().then(() => signal("SIGCONT"))]);
    }
  }
  await sleep(SETTLE_MILLIS);
}

async function written(): Promise<void> {
  for (let turn = 0; turn < WRITING_TURNS; turn += 1) await sleep(1);
}

function decisionsOf({ instances }: StatusReport): number {
  return sumOf(instances.map(({ decided }) => decided));
}

/** Leaves out the calls of the probe. */
function parseCalls(text: string): FunctionCalls[] {
  const scripts = JSON.parse(text) as Profiler.ScriptCoverage[];
  return scripts.filter(({ url }) => url !== PROBE && url !== "node:inspector").flatMap(callsIn);
}

function workOf(of: (count: keyof Work) => number): Work {
  return { calls: of("calls"), reads: of("reads"), writes: of("writes"), bytesWritten: of("bytesWritten") };
}
