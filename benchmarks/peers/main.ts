// Compares Destiny with etcd, with its own skeleton, and with another build on this machine. Usage: npm run bench:peers -- --help
import { resolve } from "node:path";
import { formatTable, note, printJson, printLine } from "@destiny/cli/output/print";
import { Command, InvalidArgumentError, Option } from "commander";
import { etcdVersion } from "./etcd-cluster.ts";
import { runDestiny } from "./run-destiny.ts";
import { runEtcd } from "./run-etcd.ts";
import { runLibrary } from "./run-library.ts";
import { runSkeleton } from "./run-skeleton.ts";
import { median, type Result, type Workload } from "./workload.ts";

const ABOUT = `
Three replicas or members, 512-byte values, servers and clients on this machine (Linux). A load is clients x commands.
  destiny   with its defaults: TLS, a synced log, signed commands, a signer process for each replica
  skeleton  the same TLS, syncs, signatures and hashes, and nothing else: the least that Destiny can cost
  etcd      with its defaults (a synced log, no TLS, no signatures), under the native client h2load
4x16 is four connect() clients with 16 calls under way each. "cold" is second 2 to 7 of a new cluster.
The systems take turns, so that all see the same machine. Figures are medians over the rounds.`;

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmup: number;
  readonly loads: readonly string[];
  readonly systems?: readonly string[];
  readonly against?: string;
  readonly json?: true;
}

type System = (workload: Workload) => Promise<Result>;

interface Load extends Pick<Workload, "clients" | "bundle"> {
  /** The systems that take this load, by their names in the table. */
  readonly systems: Readonly<Record<string, System>>;
}

interface Row extends Result {
  readonly scene: string;
  readonly system: string;
}

const HERE = resolve(import.meta.dirname, "../..");
const VALUE_BYTES = 512;

function build(checkout: string, protocol = "destiny", replicas = 3): System {
  return (workload) => runDestiny({ checkout, protocol, replicas }, workload);
}

const destiny = build(HERE);
const ALL = { destiny, skeleton: runSkeleton, etcd: runEtcd };
const cold: System = (workload) => destiny({ ...workload, warmupSeconds: 2, seconds: 5 });

const LOADS: Readonly<Record<string, Load>> = {
  "1x1": { clients: 1, bundle: 1, systems: ALL },
  "64x1": { clients: 64, bundle: 1, systems: { ...ALL, cold, dqpbft: build(HERE, "dqpbft", 4) } },
  "256x1": { clients: 256, bundle: 1, systems: ALL },
  "4x16": { clients: 64, bundle: 1, systems: { destiny: (load) => runLibrary(4, load), etcd: runEtcd } },
  "16x200": { clients: 16, bundle: 200, systems: { destiny, skeleton: runSkeleton } },
};

function positive(text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new InvalidArgumentError("It must be a number above 0.");
  return value;
}

function namesOption(flags: string, description: string, names: readonly string[]): Option {
  return new Option(flags, description).choices([...new Set(names)]);
}

const SYSTEM_NAMES = Object.values(LOADS).flatMap(({ systems }) => Object.keys(systems));

await new Command("bench:peers")
  .description("compare Destiny with etcd and with the least work that it must do, on this machine")
  .option("--rounds <n>", "turns of each system", positive, 3)
  .option("--seconds <n>", "measured time of each turn", positive, 6)
  .option("--warmup <n>", "seconds of load before that: V8 compiles for so long", positive, 20)
  .addOption(
    namesOption("--loads <names...>", "only these loads", Object.keys(LOADS)).default(
      Object.keys(LOADS),
      "all",
    ),
  )
  .addOption(namesOption("--systems <names...>", "only these systems", SYSTEM_NAMES))
  .option("--against <folder>", "a built checkout of another commit, measured too")
  .option("--json", "one JSON value instead of a table")
  .addHelpText("after", ABOUT)
  .action(run)
  .parseAsync();

async function run(options: Options): Promise<void> {
  const etcd = options.systems?.includes("etcd") === false ? "" : `etcd ${etcdVersion()}, `;
  note(`${etcd}Node ${process.version}`);
  const rows: Row[] = [];
  for (const [name, load] of Object.entries(LOADS)) {
    if (options.loads.includes(name)) rows.push(...(await play(name, load, options)));
  }
  if (options.json) printJson(rows);
  else printLine(tableOf(rows));
}

function systemsOf({ systems }: Load, options: Options): [string, System][] {
  const chosen = Object.entries(systems).filter(([name]) => options.systems?.includes(name) ?? true);
  // Another build takes the loads of its own `destiny bench`.
  if (options.against === undefined || systems["destiny"] !== destiny) return chosen;
  return [...chosen, ["other build", build(resolve(options.against))]];
}

async function play(scene: string, load: Load, options: Options): Promise<Row[]> {
  const { rounds, seconds, warmup: warmupSeconds } = options;
  const workload = {
    clients: load.clients,
    bundle: load.bundle,
    valueBytes: VALUE_BYTES,
    warmupSeconds,
    seconds,
  };
  const turns = systemsOf(load, options).map(([system, measure]) => ({
    system,
    measure,
    results: [] as Result[],
  }));
  for (let round = 1; round <= rounds; round += 1) {
    for (const { system, measure, results } of turns) {
      const result = await measure(workload);
      note(`${scene}, round ${round} of ${rounds}, ${system}: ${result.throughput.toFixed(0)} commands/s`);
      results.push(result);
    }
  }
  return turns.map(({ system, results }) => {
    const of = (figure: keyof Result): number => median(results.map((result) => result[figure]));
    const cpu = { cpuMillis: of("cpuMillis"), clientCpuMillis: of("clientCpuMillis") };
    return { scene, system, p50: of("p50"), throughput: of("throughput"), ...cpu };
  });
}

/** Each system's figures, and Destiny's figures divided by them. */
function tableOf(rows: readonly Row[]): string {
  const figures = ["p50 ms", "commands/s", "servers' CPU ms", "clients' CPU ms"];
  const cells = rows.map((row) => {
    const own = rows.find(({ scene, system }) => scene === row.scene && system === "destiny");
    const ratios = (["p50", "throughput", "cpuMillis"] as const).map((figure) =>
      own === undefined || own === row ? "" : `${(own[figure] / row[figure]).toFixed(2)} x`,
    );
    const cpu = [row.cpuMillis, row.clientCpuMillis].map((millis) => millis.toPrecision(3));
    return [row.scene, row.system, row.p50.toFixed(2), row.throughput.toFixed(0), ...cpu, ...ratios];
  });
  return formatTable(["load", "system", ...figures, "destiny's p50", "commands/s", "servers' CPU"], cells);
}
