import { whole } from "@destiny/cli/options/options";
import { UsageError } from "@destiny/cli/output/failure";
import { printJson, printLine } from "@destiny/cli/output/print";
import { Progress } from "@destiny/cli/output/progress";
import { acrossWan, type Configuration, WAN_SIZES } from "@destiny/experiments/calibrate/configurations";
import { wanTable } from "@destiny/experiments/calibrate/tables";
import { compareAll, compareCold, measureInTurns } from "@destiny/experiments/calibrate/turns";
import { openProfile } from "@destiny/experiments/profiles/open-profile";
import { faultsOf } from "@destiny/node/genesis/check-genesis";
import { LIST_REPLICAS_MAX } from "@destiny/operator/init/init-cluster";
import { Placement } from "@destiny/operator/local/placement";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { Command } from "commander";
import {
  type ComparisonOptions,
  describeTable,
  turnPlanOf,
  withComparisonOptions,
} from "./comparison-options.ts";

const EXAMPLES = `
Examples:
  destiny experiment wan
  destiny experiment wan --protocols destiny,dqpbft --replicas 4 --quick

Runs real clusters at low load with delayed links, as destiny bench --wan does, and simulates the same
clusters with the profile named modern. Keep the machine otherwise idle. Measurements that the same code has
already made on this machine are reused, so you can stop with Ctrl-C and repeat the command to continue.`;

const NAME = "wan";
const TURNS = 1;
const WAN = "azure";
/**
 * One client, because all replicas share this machine. With three clients, ten replicas need over two
 * processors.
 */
const CLIENTS = 1;

/** The parent command `experiment` has already parsed `protocols` and `replicas` into lists. */
interface WanOptions extends ComparisonOptions {
  readonly wan?: string;
  readonly clients?: number;
  readonly protocols?: readonly string[];
  readonly replicas?: readonly number[];
}

/** `destiny experiment wan`: compares the simulator's latency with that of real processes across a WAN. */
export function wanCommand(): Command {
  const command = new Command(NAME)
    .description("compare the simulator's latency with that of real clusters whose links are delayed")
    .option("-w, --wan <name>", `azure, aws, lan, uniform:<ms>, or a file (CSV or JSON) (default: ${WAN})`)
    .option("--clients <n>", `clients, spread over the regions (default: ${CLIENTS})`, whole(1, 1_000))
    .option("--protocols <names>", "compare only these protocols, separated by commas")
    .option(
      "--replicas <sizes>",
      `sizes of the clusters, separated by commas (default: ${WAN_SIZES.join(",")})`,
    );
  return withComparisonOptions(command, TURNS).addHelpText("after", EXAMPLES).action(run);
}

async function run(options: WanOptions): Promise<void> {
  const { json } = options;
  const profile = openProfile("modern");
  const progress = new Progress();
  const plan = turnPlanOf(
    { name: NAME, configurations: configurationsOf(options), turns: TURNS },
    options,
    progress,
  );
  const real = await measureInTurns(plan);
  plan.stage("simulating the same clusters");
  const comparisons = compareAll(profile, real);
  const cold = compareCold(profile, comparisons);
  const table = wanTable(comparisons, cold);
  if (json) printJson({ comparisons, cold });
  else printLine(describeTable(table, plan));
}

/** The clusters to compare. Throws before any cluster starts if one of them is impossible. */
function configurationsOf(options: WanOptions): Configuration[] {
  const names = ALL_PROTOCOLS.map(({ name }) => name);
  const { wan = WAN, clients = CLIENTS, protocols = names, replicas: sizes = WAN_SIZES } = options;
  const placement = new Placement(wan);
  return protocols.flatMap((protocol) => {
    if (!names.includes(protocol))
      throw new UsageError(`${protocol} cannot be compared: choose from ${names.join(", ")}`);
    return sizes.map((replicas) => {
      faultsOf(protocol, replicas, 0);
      const certificates = replicas <= LIST_REPLICAS_MAX ? "list" : "bls";
      return acrossWan({ protocol, replicas, certificates }, placement.name, clients);
    });
  });
}
