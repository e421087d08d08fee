import { availableParallelism } from "node:os";
import { basename, extname, join } from "node:path";
import { jsonOption, whole } from "@destiny/cli/options/options";
import { isProtocolFile, takeProtocolFiles } from "@destiny/cli/options/protocol-options";
import { interruption } from "@destiny/cli/output/interruption";
import { formatTable, printJson, printLine } from "@destiny/cli/output/print";
import { Progress } from "@destiny/cli/output/progress";
import { LOADED_PROTOCOLS } from "@destiny/core/catalogue";
import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { ABLATIONS } from "@destiny/experiments/claims/ablation";
import { runAblations } from "@destiny/experiments/claims/run-ablations";
import { runShippedTimers } from "@destiny/experiments/claims/run-shipped-timers";
import { SHIPPED_TIMERS } from "@destiny/experiments/claims/shipped-timers";
import { FIGURES, type FigureName, type Selection } from "@destiny/experiments/experiments/catalogue";
import { Processes } from "@destiny/experiments/experiments/processes";
import { type Remainder, runAll } from "@destiny/experiments/experiments/run-all";
import {
  type FigureOptions,
  type FigureResult,
  runFigure,
} from "@destiny/experiments/experiments/run-figure";
import { writeWebPage } from "@destiny/experiments/figures/web-page";
import { formatSeconds } from "@destiny/experiments/progress/estimate";
import { behaviourOf } from "@destiny/experiments/records/behaviour";
import { codeVersion } from "@destiny/experiments/records/code-version";
import { prepareOwnFolder } from "@destiny/experiments/records/own-records";
import { publishedSeconds, recordsFolder } from "@destiny/experiments/records/records-folder";
import { findSimulated, SIMULATED } from "@destiny/experiments/run/protocols";
import { Argument, Command, InvalidArgumentError, Option } from "commander";
import { calibrateCommand } from "./calibrate.ts";
import { wanCommand } from "./experiment-wan.ts";
import { watchExperiment } from "./watch-experiment.ts";

const EXAMPLES = `
Examples:
  destiny experiment all --quick
  destiny experiment fig3
  destiny experiment fig8 --quick
  destiny experiment fig10 --protocols destiny,dqpbft --replicas 20
  destiny experiment fig8 --quick --wan offices.csv
  destiny experiment fig8 --protocols ./my-protocol.ts --compose dqbft --replicas 19
  destiny experiment ablations
  destiny experiment all --minutes 60

Simulates the runs that a figure of the paper needs, and writes their records (JSON lines), tables and SVG
into a folder for that figure. A run that already has a record is skipped, unless the behaviour of the
protocol or of the model has changed since. So you can stop with Ctrl-C, and repeat the command to continue.
Exit status 1 if safety was violated in any run.

"ablations" repeats runs of the recorded figures with other costs or loads, to test why a claim of the paper
fails. "shipped-timers" repeats the runs behind the headline results with the timers of destiny init, the
cheapest first; "all" does not include it.`;

const JOBS_MAX = 256;
const MINUTES_MAX = 100_000;
const GO_ON = "The same command goes on from here.";
const ALL = "all";
const CHOICES = [...FIGURES, ABLATIONS, SHIPPED_TIMERS, ALL];

type Single = FigureName | typeof ABLATIONS | typeof SHIPPED_TIMERS;

interface ExperimentOptions {
  readonly quick?: true;
  readonly out?: string;
  readonly wan?: string;
  readonly jobs: number;
  readonly protocols?: string[];
  readonly replicas?: number[];
  readonly anyVersion?: true;
  readonly minutes?: number;
  readonly replace?: true;
  readonly draw?: true;
  readonly json?: true;
}

/** `destiny experiment`: simulates and draws the figures of the paper. */
export function experimentCommand(): Command {
  return takeProtocolFiles(new Command("experiment"), "simulation", "protocols")
    .description("regenerate a figure of the paper: records, tables, SVG")
    .addArgument(new Argument("<figure>", "the figure to regenerate").choices(CHOICES))
    .addOption(new Option("--quick", "small clusters and few points: minutes instead of hours"))
    .addOption(
      new Option(
        "--out <folder>",
        "the folder that gets a subfolder for each figure (default: experiments, or a subfolder of experiments with --quick or --wan)",
      ),
    )
    .addOption(
      new Option(
        "-w, --wan <name>",
        "another network: azure, aws, lan, uniform:<ms>, or a file (CSV or JSON)",
      ),
    )
    .addOption(
      new Option("--jobs <n>", "how many simulations run in parallel")
        .argParser(whole(1, JOBS_MAX))
        .default(availableParallelism(), "the number of processors"),
    )
    .addOption(
      new Option(
        "--protocols <names>",
        "run only these protocols, separated by commas; a .ts, .js or .mjs file is a protocol of your own, whose figures go to own-experiments",
      ).argParser(protocols),
    )
    .addOption(
      new Option("--replicas <sizes>", "run only clusters of these sizes, separated by commas").argParser(
        (text) => text.split(",").map((size) => whole(1, REPLICAS_MAX)(size.trim())),
      ),
    )
    .addOption(new Option("--any-version", "also use records that other versions of the code have written"))
    .addOption(new Option("--draw", "only draw the figure from the existing records, and simulate nothing"))
    .option(
      "--minutes <m>",
      "start no further run after this many minutes; repeat the command to continue",
      whole(0, MINUTES_MAX),
    )
    .option(
      "--replace",
      "with the figure all: first delete the records of earlier code that behaved differently",
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(experiment)
    .addCommand(calibrateCommand())
    .addCommand(wanCommand());
}

async function experiment(figure: Single | typeof ALL, options: ExperimentOptions): Promise<void> {
  const { quick = false, jobs, anyVersion = false, draw = false, json } = options;
  const { wan } = options;
  const all = recordsFolder(options.out ?? defaultFolder(options));
  const folder = join(all, figure);
  if (LOADED_PROTOCOLS.size > 0) prepareOwn(all, figure === ALL ? FIGURES : [figure], options);
  const end = performance.now() + (options.minutes ?? Number.POSITIVE_INFINITY) * 60_000;
  const processes = new Processes();
  const progress = new Progress();
  const observe =
    (name: string): FigureOptions["observe"] =>
    (courses, outcomeOf) =>
      watchExperiment({ figure: name, courses, outcomeOf, jobs, progress });
  try {
    const common: Omit<FigureOptions, "figure"> = {
      quick,
      folder,
      ...(wan !== undefined && { wan }),
      selection: selectionOf(options),
      jobs,
      version: { ...codeVersion(), behaviour: behaviourOf },
      isTimeUp: () => performance.now() >= end,
      anyVersion,
      drawOnly: draw,
      run: processes.run,
      signal: interruption(),
      observe: observe(figure),
    };
    if (figure === ALL) {
      const left = await runAll({ ...common, folder: all, observe, replace: options.replace === true });
      progress.clear();
      return reportAll(left, writeWebPage(all), options);
    }
    const result = await runSingle(figure, common);
    progress.clear();
    report({ figure, folder, page: writeWebPage(all) }, result, json);
  } finally {
    progress.clear();
    processes.close();
  }
}

function runSingle(figure: Single, options: Omit<FigureOptions, "figure">): Promise<FigureResult> {
  if (figure === ABLATIONS) return runAblations(options);
  return figure === SHIPPED_TIMERS ? runShippedTimers(options) : runFigure({ figure, ...options });
}

function prepareOwn(all: string, figures: readonly string[], { quick, wan }: ExperimentOptions): void {
  for (const figure of figures) prepareOwnFolder(join(all, figure), !quick && wan === undefined);
}

function defaultFolder({ wan, quick }: ExperimentOptions): string {
  const root = LOADED_PROTOCOLS.size > 0 ? "own-experiments" : recordsFolder();
  return join(root, wan === undefined ? "" : folderOf(wan), quick ? "quick" : "");
}

function selectionOf({ protocols: names, replicas }: ExperimentOptions): Selection {
  return {
    ...(names !== undefined && { protocols: names }),
    ...(replicas !== undefined && { sizes: replicas }),
  };
}

function reportAll(left: Remainder, page: string, { json, quick }: ExperimentOptions): void {
  if (json) return printJson({ experiment: ALL, page, complete: left.runs === 0, left });
  const time = left.processorSeconds
    ? `, roughly ${formatSeconds(left.processorSeconds)} of one processor`
    : "";
  printLine(left.runs === 0 ? "All runs are made." : `About ${left.runs} runs are left${time}. ${GO_ON}`);
  if (quick)
    printLine(
      `Without --quick, the published records took ${formatSeconds(publishedSeconds())} of one processor.`,
    );
  printLine(`All figures, for a browser: ${page}`);
}

function report(
  { figure, folder, page }: { readonly figure: string; readonly folder: string; readonly page: string },
  { report: made, records, complete = true }: FigureResult,
  json?: true,
): void {
  const { title, notes, drawings, tables } = made;
  if (json) {
    const files = ["README.md", ...drawings.map(({ file }) => file)];
    printJson({ experiment: figure, folder, page, records, complete, files, notes, tables });
    return;
  }
  printLine(title);
  const [first] = tables;
  if (first !== undefined) printLine(`\n${formatTable(first.headings, first.rows)}`);
  if (!complete) printLine("\nRuns are left. Without --draw, the same command goes on from here.");
  printLine(`\n${records} records; tables and drawings: ${join(folder, "README.md")}`);
  printLine(`All figures, for a browser: ${page}`);
}

/** Converts the name of a WAN, or of its file, to the name of a folder. */
function folderOf(wan: string): string {
  return basename(wan, extname(wan)).replaceAll(/[^\w.-]+/g, "-");
}

function protocols(text: string): string[] {
  const names = text.split(",").map((name) => name.trim());
  const unknown = names.find((name) => !isProtocolFile(name) && findSimulated(name) === undefined);
  if (unknown === undefined) return names;
  throw new InvalidArgumentError(
    `Choose from ${SIMULATED.map(({ name }) => name).join(", ")}, or name a .ts, .js or .mjs file.`,
  );
}
