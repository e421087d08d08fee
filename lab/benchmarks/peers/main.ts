// Compares Destiny with etcd and another build on this machine.
import { writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { decimal, whole } from "@destiny/cli/options/options";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { Command } from "commander";
import { againstOption, findBuilds, inEachBuild, printCosts, takeTurns } from "../cluster/against.ts";
import type { ClusterPlan } from "../cluster/bench-cluster.ts";
import { HTTP_CALLS } from "../cluster/clients.ts";
import { namesOption, runToEnd } from "../cluster/command.ts";
import { measuredCommit } from "../cluster/commit.ts";
import { numberText } from "../cluster/statistics.ts";
import { startDestiny } from "./destiny-system.ts";
import { etcdVersion } from "./etcd-cluster.ts";
import { startEtcd } from "./etcd-system.ts";
import { expectH2load } from "./h2load.ts";
import { LOADS, LONE, type Load } from "./loads.ts";
import { ARRANGEMENTS, detailsTable, type PeersRecord, ratiosTable } from "./record.ts";
import type { System } from "./turn.ts";

const ABOUT = `
Servers and clients run on this machine (Linux), with values of 512 bytes. The whole run takes about a quarter of an hour.
  dqpbft    four replicas as destiny init makes them: TLS, a synced log, signed commands, proven replies
  destiny   the same with three replicas of the protocol destiny
  external  the same with three external signers, over TLS
  etcd      three members with its defaults: a synced log, no TLS, no signatures
Each cluster starts once, and is warmed up with --warmup commands of each load. A load with one client gets a tenth of them,
and one with bundles twenty times as many. Under each load the systems take turns, so that all see the same machine.
The loads gateway-* and grpc-* go through destiny gateway, whose processor time counts among the servers'.
The native client h2load calls etcd and the gateways. Figures are medians over the rounds, and a ratio is the quotient of two medians.
A turn that fails is reported and left out, and the exit status is then 1.`;

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmup: number;
  readonly keys?: number;
  readonly loads: readonly string[];
  readonly systems: readonly string[];
  readonly against?: readonly string[];
  readonly out?: string;
}

type Systems = ReadonlyMap<string, System>;

const WARMUP_TURN_SECONDS = 2;
const LOAD_NAMES = LOADS.map(({ name }) => name);
const SYSTEM_NAMES = [...Object.keys(ARRANGEMENTS), "etcd"];

const command = new Command("npm run bench -- peers")
  .description("compare three arrangements of Destiny with etcd, on this machine")
  .option("--rounds <n>", "turns of each system under each load", whole(1, 100), 3)
  .option("--seconds <n>", "measured time of each turn", decimal(0.1, 3_600), 3)
  .option("--warmup <n>", "commands of each load before its first turn", whole(0, 1e7), 20_000)
  .option("--keys <n>", "the keys of the load with bundles (default: a million)", whole(1, 1e8))
  .addOption(namesOption("loads", LOAD_NAMES))
  .addOption(namesOption("systems", SYSTEM_NAMES))
  .addOption(againstOption())
  .option("--out <file>", "write the record as JSON, after every turn")
  .addHelpText("after", ABOUT)
  .action(run);
await runToEnd(command);

async function run(options: Options): Promise<void> {
  const loads = LOADS.filter(({ name }) => options.loads.includes(name)).map((load) =>
    load.keys && options.keys ? { ...load, keys: options.keys } : load,
  );
  const record = newRecord(options);
  if (record.etcd !== null || loads.some(({ way }) => way in HTTP_CALLS || way.startsWith("grpc-")))
    expectH2load();
  const systems = await startSystems(options, record);
  for (const load of loads) await measureLoad(systems, load, record, options);
  for (const system of systems.values()) system.stop();

  if (options.against) printCosts(record.turns.map((turn) => ({ ...turn, micros: 1_000 * turn.cpuMillis })));
  else printLine(`${formatTable(...detailsTable(record))}\n\n${formatTable(...ratiosTable(record))}`);
  if (record.failures.length > 0) throw new Error(`turns have failed:\n${record.failures.join("\n")}`);
}

function newRecord({ systems, rounds, seconds, warmup }: Options): PeersRecord {
  return {
    version: measuredCommit(),
    node: process.version,
    etcd: systems.includes("etcd") ? etcdVersion() : null,
    processor: cpus()[0]?.model ?? "unknown",
    cores: availableParallelism(),
    rounds,
    seconds,
    warmup: `${numberText(warmup)} commands`,
    firstTurns: {},
    turns: [],
    failures: [],
  };
}

async function startSystems(options: Options, record: PeersRecord): Promise<Systems> {
  const { systems: chosen, against } = options;
  const builds = await findBuilds(against);
  const plans = new Map<string, ClusterPlan>();
  for (const [name, plan] of Object.entries(ARRANGEMENTS).filter(([each]) => chosen.includes(each))) {
    for (const [each, checkout] of inEachBuild(name, builds)) plans.set(each, { ...plan, checkout });
  }
  const systems = new Map<string, System>();
  if (chosen.includes("etcd")) systems.set("etcd", await startEtcd());
  for (const [name, plan] of plans) {
    note(`starting ${name}`);
    const system = await startDestiny(plan);
    systems.set(name, system);
    record.firstTurns[name] = await system.turn(LONE, record.seconds);
  }
  return systems;
}

async function warmUp(system: System, load: Load, commands: number): Promise<void> {
  let left = commands * (load.clients === 1 ? 0.1 : 1) * (load.bundle > 1 ? 20 : 1);
  while (left > 0) left -= WARMUP_TURN_SECONDS * (await system.turn(load, WARMUP_TURN_SECONDS)).throughput;
}

async function measureLoad(
  systems: Systems,
  load: Load,
  record: PeersRecord,
  { out, warmup }: Options,
): Promise<void> {
  const takers = [...systems].filter(([, system]) => system.takes(load));
  await takeTurns(takers, 1, async (system, name) => {
    await system.fill?.(load);
    // etcd is compiled ahead of time. A load that fails here fails again in its turn, where it is reported.
    if (name !== "etcd") await warmUp(system, load, warmup).catch(() => undefined);
  });
  await takeTurns(takers, record.rounds, async (system, name, round) => {
    const turn = `${load.name}, round ${round}, ${name}`;
    try {
      const figures = await system.turn(load, record.seconds);
      record.turns.push({ load: load.name, system: name, round, ...figures });
      note(`${turn}: ${figures.throughput} commands/s, p50 ${figures.p50} ms`);
    } catch (error) {
      record.failures.push(`${turn}: ${error}`);
      note(`${turn}: ${error}`);
    }
    if (out !== undefined) writeFileSync(out, `${JSON.stringify(record, null, 2)}\n`);
  });
}
