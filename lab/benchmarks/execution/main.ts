// Measures the processor time of a call in one replica's state machine, checkpoints included. With --against, all
// builds get the same calls in short turns, and their results must be equal.
//
// Run: npm run bench -- execution --help
import { resolve } from "node:path";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { withVersion } from "@destiny/core/service/interface/version-tag";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { Command, Option } from "commander";
import {
  againstOption,
  type Builds,
  type Cost,
  findBuilds,
  inEachBuild,
  OWN_CHECKOUT,
  printCosts,
} from "../cluster/against.ts";
import { startOver } from "../cluster/chance.ts";
import { namesOption, runToEnd } from "../cluster/command.ts";
import { median, numberText } from "../cluster/statistics.ts";
import { BuildProcess } from "./build-process.ts";
import type { Batch, Order, Totals } from "./child-main.ts";
import { type Call, LOADS, type Load, SIZES } from "./loads.ts";

/** The requests of a batch, and the calls of a request. */
const CALLERS = { bundled: [2, 64], users: [128, 1], alone: [1, 1] } as const;
const CALLS_PER_TURN = 1_280;
const MEGABYTE = 1_048_576;
const HEADINGS = [
  "Load",
  "Build",
  "µs a call",
  "Calls a checkpoint",
  "Bytes saved a call",
  "Memory, MB",
  "Results",
];

interface Options {
  readonly loads: (keyof typeof LOADS)[];
  readonly sizes: (keyof typeof SIZES)[];
  readonly callers: keyof typeof CALLERS;
  readonly calls?: number;
  readonly warmup?: number;
  readonly rounds: number;
  readonly cache: number;
  readonly against?: string[];
  readonly profile?: string;
  readonly nodeOptions: string[];
}

/** One load on the state machines of all builds. This build is the first. */
class Run {
  readonly #load: Load;
  readonly #options: Options;
  readonly #processes: BuildProcess[];
  #mistakes = 0;

  constructor(load: Load, checkouts: readonly string[], options: Options) {
    this.#load = load;
    this.#options = options;
    const { cache, nodeOptions } = options;
    this.#processes = checkouts.map(
      (each) => new BuildProcess(each, load.program, cache * MEGABYTE, nodeOptions),
    );
  }

  async fill(): Promise<void> {
    for (const call of this.#load.filling)
      await this.ask({ type: "execute", batches: [[[this.#encode(call)]]] });
    await this.ask({ type: "checkpoint" });
  }

  /** Makes at least this many calls, and then a checkpoint, so that the calls pay for all their changes. */
  async round(calls: number): Promise<{ calls: number; totals: Totals[] }> {
    const [requests, callsEach] = CALLERS[this.#options.callers];
    const request = () => Array.from({ length: callsEach }, () => this.#encode(this.#load.next()));
    let made = 0;
    while (made < calls) {
      const length = Math.ceil(Math.min(CALLS_PER_TURN, calls - made) / (requests * callsEach));
      const batches = Array.from({ length }, (): Batch => Array.from({ length: requests }, request));
      await this.ask({ type: "execute", batches });
      made += length * requests * callsEach;
    }
    return { calls: made, totals: await this.ask({ type: "checkpoint" }) };
  }

  /** Asks one build after the other. Throws if a result is wrong. */
  async ask(order: Order, processes: readonly BuildProcess[] = this.#processes): Promise<Totals[]> {
    const all: Totals[] = [];
    for (const each of processes) all.push(await each.ask(order));
    for (const { checksum, failures, lastFailure } of all) {
      if (failures !== this.#mistakes)
        throw new Error(`${failures} calls have failed, and not ${this.#mistakes}: ${lastFailure}`);
      if (checksum !== all[0]?.checksum) throw new Error("the builds have different results");
    }
    return all;
  }

  async askOwn(order: Order): Promise<void> {
    await this.ask(order, this.#processes.slice(0, 1));
  }

  stop(): void {
    for (const each of this.#processes) each.stop();
  }

  #encode({ name, argument, isQuery, isMistaken }: Call): Uint8Array {
    if (isMistaken) this.#mistakes += 1;
    const kind = isQuery ? OperationKind.Query : OperationKind.Command;
    return encodeOperation(kind, withVersion(encodeJson([name, argument]), "1"));
  }
}

/** The figures of one build, from its totals before the first round and after each round of `calls` calls. */
function figuresOf(totals: readonly Totals[], calls: number): { micros: number[]; cells: string[] } {
  const [first, last] = [totals[0], totals.at(-1)] as [Totals, Totals];
  const micros = totals.slice(1).map((after, round) => (after.micros - (totals[round]?.micros ?? 0)) / calls);
  const allCalls = calls * micros.length;
  const numbers = [
    median(micros),
    allCalls / (last.checkpoints - first.checkpoints),
    (last.writtenBytes - first.writtenBytes) / allCalls,
    last.residentBytes / MEGABYTE,
  ];
  return { micros, cells: [...numbers.map(numberText), last.checksum.toString(16)] };
}

async function measure(name: string, load: Load, builds: Builds, options: Options) {
  const systems = inEachBuild("Destiny", builds);
  const run = new Run(
    load,
    systems.map(([, checkout = OWN_CHECKOUT]) => checkout),
    options,
  );
  await run.fill();
  const history = [(await run.round(options.warmup ?? 2 * load.calls)).totals];
  if (options.profile) await run.askOwn({ type: "startProfile" });
  let calls = 0;
  while (history.length <= options.rounds) {
    const round = await run.round(options.calls ?? load.calls);
    history.push(round.totals);
    calls = round.calls;
  }
  if (options.profile) await run.askOwn({ type: "saveProfile", file: resolve(options.profile) });
  run.stop();
  return systems.map(([system], at) => {
    const { micros, cells } = figuresOf(
      history.map((totals) => totals[at] as Totals),
      calls,
    );
    const costs = micros.map((each): Cost => ({ load: name, system, micros: each }));
    return { costs, row: [name, system, ...cells] };
  });
}

async function main(options: Options): Promise<void> {
  const builds = await findBuilds(options.against);
  const measured = [];
  for (const name of options.loads)
    for (const size of options.sizes) {
      startOver();
      const ofBuilds = await measure(`${name}, ${size}`, LOADS[name](SIZES[size]), builds, options);
      note(`${name}, ${size}: ${ofBuilds.map(({ row }) => row[2]).join(" and ")} µs`);
      measured.push(...ofBuilds);
    }
  printLine(
    formatTable(
      HEADINGS,
      measured.map(({ row }) => row),
    ),
  );
  if (builds.size > 0) printCosts(measured.flatMap(({ costs }) => costs));
}

await runToEnd(
  new Command("npm run bench -- execution")
    .addOption(namesOption("loads", Object.keys(LOADS)))
    .addOption(namesOption("sizes", Object.keys(SIZES)))
    .addOption(
      new Option("--callers <kind>", "who makes the calls").choices(Object.keys(CALLERS)).default("bundled"),
    )
    .option("--calls <count>", "the calls of a round (default: about those between two checkpoints)", Number)
    .option(
      "--warmup <count>",
      "the calls before the first round (default: those of two usual rounds)",
      Number,
    )
    .option("--rounds <count>", "the rounds, of which the median counts", Number, 3)
    .option("--cache <megabytes>", "the size of the cache of pages", Number, 2_048)
    .addOption(againstOption())
    .option("--profile <file>", "write this build's processor profile of the last load's rounds")
    .option(
      "--node-options <options>",
      "more options for the state machines' Node",
      (text) => text.split(" "),
      [],
    )
    .action(main),
);
