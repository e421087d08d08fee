import { writeFileSync } from "node:fs";
import { formatPairs, printJson, printLine, round } from "@destiny/cli/output/print";
import { Progress } from "@destiny/cli/output/progress";
import { calibrate } from "@destiny/experiments/calibrate/calibrate";
import { CONFIGURATIONS, clustersOf } from "@destiny/experiments/calibrate/configurations";
import type { Costs } from "@destiny/experiments/calibrate/modern-profile";
import { calibrationTable } from "@destiny/experiments/calibrate/tables";
import { profilePath } from "@destiny/experiments/profiles/open-profile";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { Command, Option } from "commander";
import { signerCosts } from "../calibrate/signer-probe.ts";
import { storeCosts } from "../calibrate/store-probe.ts";
import { transportCosts } from "../calibrate/transport-probe.ts";
import {
  type ComparisonOptions,
  describeTable,
  turnPlanOf,
  withComparisonOptions,
  writeToPage,
} from "./comparison-options.ts";

const EXAMPLES = `
Examples:
  destiny experiment calibrate --keep
  destiny experiment calibrate --recorded     after a change to the model

Measures on one processor what cryptography, protocol code and transport cost on this machine, and saves
these costs as the profile named modern. Then runs small clusters of real processes, simulates the same
clusters, and prints the simulator's error. A few factors are fitted to all clusters together.
Keep the machine otherwise idle. Measurements that the same code has already made on this machine are
reused, so you can stop with Ctrl-C and repeat the command to continue.`;

const NAME = "calibrate";
const TURNS = 3;

/** `destiny experiment calibrate`: measures this machine's costs, and the simulator's error. */
export function calibrateCommand(): Command {
  const command = new Command(NAME)
    .description(
      "measure this machine's costs for the simulator, and the simulator's error against real clusters",
    )
    .addOption(new Option("--keep", "do not overwrite the cost profile named modern"))
    .addOption(
      new Option("--only <protocols...>", "compare only clusters of these protocols").choices(
        ALL_PROTOCOLS.map(({ name }) => name),
      ),
    );
  return withComparisonOptions(command, TURNS).addHelpText("after", EXAMPLES).action(run);
}

interface CalibrateOptions extends ComparisonOptions {
  readonly keep?: boolean;
  readonly only?: readonly string[];
}

async function run(options: CalibrateOptions): Promise<void> {
  const { keep, only, quick, json } = options;
  const progress = new Progress();
  const configurations = only === undefined ? CONFIGURATIONS : [...new Set(only)].flatMap(clustersOf);
  const plan = turnPlanOf({ name: NAME, configurations, turns: TURNS }, options, progress);
  const found = await calibrate(plan, { transport: transportCosts, signer: signerCosts, store: storeCosts });
  const { costs, factors, profile, comparisons } = found;
  const table = calibrationTable(comparisons, factors);
  if (!keep && !quick) {
    writeFileSync(profilePath("modern"), `${JSON.stringify(profile, undefined, 2)}\n`);
    if (only === undefined) writeToPage(NAME, table);
  }
  if (json) printJson({ ...found, loadBefore: Math.max(...comparisons.map(({ loadBefore }) => loadBefore)) });
  else printLine(`${describeCosts(costs)}\n\n${describeTable(table, plan)}`);
}

function describeCosts(costs: Costs): string {
  return formatPairs(
    Object.entries(costs).flatMap(([part, each]) =>
      Object.entries(each).map(([name, value]) => [`${part}: ${name}`, `${round(Number(value))}`] as const),
    ),
  );
}
