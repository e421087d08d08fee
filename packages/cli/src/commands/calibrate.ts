import { writeFileSync } from "node:fs";
import { calibrate } from "@destiny/experiments/calibrate/calibrate";
import { CONFIGURATIONS } from "@destiny/experiments/calibrate/configurations";
import type { Costs } from "@destiny/experiments/calibrate/modern-profile";
import { calibrationTable } from "@destiny/experiments/calibrate/tables";
import { profilePath } from "@destiny/experiments/profiles/open-profile";
import { Command, Option } from "commander";
import { signerCosts } from "../calibrate/signer-probe.ts";
import { storeCosts } from "../calibrate/store-probe.ts";
import { transportCosts } from "../calibrate/transport-probe.ts";
import { formatPairs, printJson, printLine, round } from "../output/print.ts";
import { Progress } from "../output/progress.ts";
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

Measures on one processor what our cryptography, code and transport cost here, and makes the profile modern of it. Then runs
small clusters of real processes and the same clusters in the simulator, all replicas and clients on this machine's processors,
and says by how much the simulator is off. One number, the overhead, is fitted to all of them together. The machine should have
nothing else to do. What this code has measured on this machine is not measured again, so the command goes on after Ctrl-C.`;

const NAME = "calibrate";
const TURNS = 3;

/** `destiny experiment calibrate`: the costs of this machine, and the error of the model. */
export function calibrateCommand(): Command {
  const command = new Command(NAME)
    .description("measure what things cost on this machine, and how far the model is from real clusters")
    .addOption(new Option("--keep", "do not replace the profile modern"))
    .addOption(
      new Option("--only <protocols...>", "compare clusters of these protocols alone").choices([
        ...new Set(CONFIGURATIONS.map(({ protocol }) => protocol)),
      ]),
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
  const configurations = CONFIGURATIONS.filter(({ protocol }) => only?.includes(protocol) ?? true);
  const plan = turnPlanOf({ name: NAME, configurations, turns: TURNS }, options, progress);
  const found = await calibrate(plan, { transport: transportCosts, signer: signerCosts, store: storeCosts });
  const { costs, profile, comparisons } = found;
  const table = calibrationTable(comparisons, profile.overhead.factor);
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
