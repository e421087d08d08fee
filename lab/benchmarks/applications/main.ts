// Compares applications with the same in PostgreSQL, or in another build.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { decimal, whole } from "@destiny/cli/options/options";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { Command } from "commander";
import {
  againstOption,
  type Builds,
  findBuilds,
  inEachBuild,
  printCosts,
  takeTurns,
} from "../cluster/against.ts";
import { namesOption, runToEnd } from "../cluster/command.ts";
import { measuredCommit } from "../cluster/commit.ts";
import { withCost } from "../cluster/processes.ts";
import { largest, median, millisOf, numberText, rounded } from "../cluster/statistics.ts";
import { sizesOf } from "../orders/workload.ts";
import { ARRANGEMENTS } from "../peers/record.ts";
import { type Demand, startDestiny } from "./destiny-system.ts";
import {
  APPLICATION_OF,
  type Application,
  CALLERS,
  type Callers,
  LOAD_NAMES,
  type LoadName,
  type State,
  type System,
} from "./loads.ts";
import { PostgresCluster, postgresVersion } from "./postgres-cluster.ts";
import { PostgresSystem } from "./postgres-system.ts";
import { type Comparison, callsTable, SYSTEMS, statesTable, type Turn } from "./record.ts";

const ABOUT = `
Needs Linux, and without --against PostgreSQL 14 or later (Debian: apt-get install postgresql).
docs/experiments/benchmarks.md describes the loads and the systems. The callers are:
  alone    one user, with one call at a time
  light    separate users, who together make --rate calls a second at random times (not for PostgreSQL)
  users    separate users, each with a key, a connection and one call under way
  crowd    --crowd such users, who take turns so that as many calls are under way (not for PostgreSQL)
  bundled  as many calls under way on four connections, which send them in bundles
A warm-up has a fifth of its calls for order entry, a twentieth for the callers alone and light, and half if other callers
have come before.
Each system is filled once for each application. After the turns it is killed and started again, and its data are checked.
A failed call or check ends the run.`;

const POOL_SIZES = [4, 8, 16, 32, 64, 128];

interface Options extends Demand, Pick<State, "accounts" | "payments"> {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmup: number;
  readonly warehouses: number;
  readonly scale: number;
  readonly connections?: number;
  readonly loads: readonly LoadName[];
  readonly callers: readonly Callers[];
  readonly systems: readonly (typeof SYSTEMS)[number][];
  readonly against?: readonly string[];
  readonly out?: string;
}

type Systems = ReadonlyMap<string, System>;

await runToEnd(
  new Command("npm run bench -- applications")
    .description("compare the calls of services with the same in PostgreSQL, or in another build")
    .addOption(namesOption("loads", LOAD_NAMES, ["pay"]))
    .addOption(namesOption("callers", CALLERS))
    .addOption(namesOption("systems", SYSTEMS))
    .option("--rounds <n>", "turns of each system", whole(1, 100), 3)
    .option("--seconds <n>", "time of each turn", whole(1, 600), 10)
    .option("--warmup <n>", "calls before the first turn", whole(0, 1e7), 50_000)
    .option("--users <n>", "separate users, or bundled calls under way", whole(4, 4_096), 256)
    .option("--crowd <n>", "users of the crowd", whole(4, 16_000), 2_000)
    .option("--rate <n>", "calls a second of the light load", whole(1, 10_000), 50)
    .option("--accounts <n>", "accounts, tickets or keys", whole(1, 1e8), 100_000)
    .option("--payments <n>", "payments that are stored beforehand", whole(0, 1e8), 0)
    .option(
      "--warehouses <n>",
      "warehouses of order entry, each with half a million rows",
      whole(1, 1_000),
      2,
    )
    .option("--scale <share>", "only this share of their items, customers and orders", decimal(0.001, 1), 1)
    .option(
      "--connections <n>",
      `PostgreSQL's (default: the fastest of ${POOL_SIZES.join(", ")})`,
      whole(1, 256),
    )
    .addOption(againstOption())
    .option("--out <file>", "replace the measured applications in this JSON record")
    .addHelpText("after", ABOUT)
    .action(run),
);

async function run(given: Options): Promise<void> {
  const { against, out, loads } = given;
  const systems = SYSTEMS.filter((name) => given.systems.includes(name) && !(against && name === "postgres"));
  const options = { ...given, systems };
  const conditions = conditionsOf(options);
  const builds = await findBuilds(against);
  const made: Comparison[] = [];
  for (const application of new Set(loads.map((load) => APPLICATION_OF[load]))) {
    const started = await startSystems(stateOf(application, options), options, builds);
    made.push({ application, conditions, ...(await compare(started, application, options)) });
    if (out !== undefined) save(out, made);
  }
  printLine(`${conditions}\n`);
  const turns = made.flatMap((each) => each.turns);
  if (against)
    printCosts(
      turns.map(({ load, callers, system, cpuMicros }) => ({
        load: `${load}, ${callers}`,
        system,
        micros: cpuMicros,
      })),
    );
  else printLine(`${formatTable(...callsTable(made))}\n\n${formatTable(...statesTable(made))}`);
}

function conditionsOf({ systems, rounds, seconds, warmup }: Options): string {
  const postgres = systems.includes("postgres") ? `, PostgreSQL ${postgresVersion()}` : "";
  const turns = rounds === 1 ? "One turn" : `Medians of ${rounds} turns`;
  return (
    `Destiny ${measuredCommit()}, Node ${process.version}${postgres} on ${availableParallelism()} cores (${cpus()[0]?.model}). ` +
    `${turns} of ${seconds} s, after a warm-up of up to ${numberText(warmup)} calls.`
  );
}

function stateOf(application: Application, { accounts, payments, warehouses, scale }: Options): State {
  const earlier: Partial<Record<Application, number>> = {
    payments,
    statements: Math.max(accounts, payments),
  };
  return { application, accounts, payments: earlier[application] ?? 0, sizes: sizesOf(warehouses, scale) };
}

async function startSystems(state: State, options: Options, builds: Builds): Promise<Systems> {
  const systems = new Map<string, System>();
  for (const system of options.systems.filter((name) => name !== "postgres")) {
    const plan = ARRANGEMENTS[system];
    for (const [name, checkout] of inEachBuild(system, builds))
      systems.set(name, await startDestiny({ ...plan, checkout }, state, options));
  }
  const poolSizes = options.connections ? [options.connections] : POOL_SIZES;
  if (options.systems.includes("postgres"))
    systems.set("postgres", new PostgresSystem(await PostgresCluster.start(), state, poolSizes));
  return systems;
}

async function compare(systems: Systems, application: Application, options: Options) {
  const filled = [];
  for (const [name, system] of systems) {
    const {
      result: rows,
      cpuMicros,
      seconds,
    } = await withCost(
      () => system.cpuMillis(),
      () => system.fill(),
    );
    filled.push({ name, system, rows, rowMicros: cpuMicros / rows });
    note(`${application}, ${name}: filled in ${rounded(seconds)} s`);
  }
  const turns: Turn[] = [];
  for (const load of LOAD_NAMES.filter(
    (each) => options.loads.includes(each) && APPLICATION_OF[each] === application,
  ))
    for (const callers of CALLERS.filter((each) => options.callers.includes(each)))
      turns.push(...(await turnsOf(systems, load, callers, options)));
  const states: Comparison["states"] = [];
  for (const { name, system, ...filling } of filled) {
    if (!options.against) {
      const sizes = await system.sizes();
      const start = performance.now();
      await system.restart();
      states.push({
        system: name,
        ...filling,
        ...sizes,
        restartSeconds: (performance.now() - start) / 1_000,
      });
    }
    await system.check();
    await system.stop();
  }
  return { turns, states };
}

async function turnsOf(
  systems: Systems,
  load: LoadName,
  callers: Callers,
  options: Options,
): Promise<Turn[]> {
  const takers = [...systems].filter(
    ([name]) => name !== "postgres" || !["light", "crowd"].includes(callers),
  );
  const turns: Turn[] = [];
  await takeTurns(takers, 1, async (system, name) => {
    const millis = await millisOf(() => system.warmUp(load, callers, warmupOf(load, callers, options)));
    note(`${load}, ${callers}, ${name}: warmed up in ${rounded(millis / 1_000)} s`);
  });
  await takeTurns(takers, options.rounds, async (system, name, round) => {
    const busiestSeconds = system.watchBusiestThread?.();
    const { result, cpuMicros } = await withCost(
      () => system.cpuMillis(),
      () => system.call(load, callers, options.seconds),
    );
    const { times, ...rate } = result;
    if (rate.perSecond === 0) throw new Error(`${name} has completed no call: give more --seconds`);
    const figures = {
      ...rate,
      cpuMicros: cpuMicros / times.length,
      ...(busiestSeconds && { busiestMicros: (1_000_000 * busiestSeconds()) / times.length }),
      medianMillis: median(times),
      longestMillis: largest(times),
    };
    turns.push({ load, callers, system: name, ...figures });
    note(`${load}, ${callers}, round ${round}, ${name}: ${jsonOf(figures)}`);
  });
  return turns;
}

/** Slow calls run more code each, and callers that come later find most code compiled. */
function warmupOf(load: LoadName, callers: Callers, options: Options): number {
  const isFirst = CALLERS.find((each) => options.callers.includes(each)) === callers;
  const divisor =
    (load === "orders" ? 5 : 1) * (["alone", "light"].includes(callers) ? 20 : 1) * (isFirst ? 1 : 2);
  return Math.ceil(options.warmup / divisor);
}

function save(file: string, made: readonly Comparison[]): void {
  const earlier: Comparison[] = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : [];
  const latest = new Map([...earlier, ...made].map((each) => [each.application, each]));
  writeFileSync(file, `${jsonOf([...latest.values()], 2)}\n`);
}

function jsonOf(value: unknown, indent = 0): string {
  const round = (_: string, each: unknown) =>
    typeof each === "number" && !Number.isInteger(each) ? rounded(each) : each;
  return JSON.stringify(value, round, indent);
}
