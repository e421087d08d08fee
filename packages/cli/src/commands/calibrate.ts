import { type Calibration, calibrate } from "@destiny/experiments/calibrate/calibrate";
import {
  CONFIGURATIONS,
  type Comparison,
  type Configuration,
  type Shown,
} from "@destiny/experiments/calibrate/compare";
import { Command, Option } from "commander";
import { signerCosts } from "../calibrate/signer-probe.ts";
import { storeCosts } from "../calibrate/store-probe.ts";
import { transportCosts } from "../calibrate/transport-probe.ts";
import { withThrowawayCluster } from "../cluster/throwaway-cluster.ts";
import { ClusterUse } from "../load/cluster-use.ts";
import { LoadRun } from "../load/load-run.ts";
import { measure } from "../load/measurement.ts";
import { interruption } from "../output/interruption.ts";
import { formatPairs, formatTable, printJson, printLine, round } from "../output/print.ts";
import { Progress } from "../output/progress.ts";
import { jsonOption, schemesOf } from "./options.ts";

const EXAMPLES = `
Example: destiny experiment calibrate --keep

Measures on one processor what our cryptography, code and transport cost here, and makes the profile modern of it. Then runs
small clusters of real processes and the same clusters in the simulator, all replicas and clients on this machine's processors,
and says by how much the simulator is off. One number, the overhead, is fitted to all of them together. The machine should have nothing else to do.`;

/** `destiny experiment calibrate`: the costs of this machine, and the error of the model. */
export function calibrateCommand(): Command {
  return new Command("calibrate")
    .description("measure what things cost on this machine, and how far the model is from real clusters")
    .addOption(new Option("--keep", "do not replace the profile modern"))
    .addOption(
      new Option("--only <protocols...>", "compare clusters of these protocols alone").choices([
        ...new Set(CONFIGURATIONS.map(({ protocol }) => protocol)),
      ]),
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .hook("preAction", takeJsonOption)
    .action(run);
}

/** `experiment` has an option of the same name, and the parser gives it the value. */
function takeJsonOption(command: Command): void {
  command.setOptionValue("json", command.optsWithGlobals()["json"]);
}

interface CalibrateOptions {
  readonly keep?: boolean;
  readonly only?: readonly string[];
  readonly json?: true;
}

async function run({ keep = false, only, json }: CalibrateOptions): Promise<void> {
  const scene = { signal: interruption(), progress: new Progress() };
  const found = await calibrate({
    transport: transportCosts,
    signer: signerCosts,
    store: storeCosts,
    bench: realBench(scene),
    configurations: CONFIGURATIONS.filter(({ protocol }) => only?.includes(protocol) ?? true),
    stage: (text) => scene.progress.stage(text),
    write: !keep,
  });
  scene.progress.clear();
  if (json) printJson(found);
  else printLine(describe(found));
}

function describe({ costs, profile, comparisons, loadBefore }: Calibration): string {
  const measured = Object.entries(costs).flatMap(([part, each]) =>
    Object.entries(each).map(([name, value]): readonly [string, string] => [
      `${part}: ${name}`,
      `${round(Number(value))}`,
    ]),
  );
  const pairs = formatPairs([
    ...measured,
    ["overhead", `${profile.overhead.factor}`],
    ["load before", `${round(loadBefore)}`],
  ]);
  return `${pairs}\n\n${formatTable(HEADINGS, comparisons.map(row))}`;
}

const HEADINGS = [
  ...["protocol", "replicas", "clients", "bundle", "real commands/s", "simulated", "error", "real mean ms"],
  ...["simulated", "error", "real CPU us/command", "simulated", "error"],
];

function row({ configuration, real, simulated, errors }: Comparison): (string | number)[] {
  const { protocol, replicas, clients, bundle } = configuration;
  return [
    ...[protocol, replicas, clients, bundle],
    ...[round(real.throughput, 0), round(simulated.throughput, 0), percent(errors.throughput)],
    ...[round(real.latencyMs.mean), round(simulated.latencyMs.mean), percent(errors.latency)],
    ...[round(real.cpuPerCommand ?? 0, 1), round(simulated.cpuPerCommand ?? 0, 1), percent(errors.cpu ?? 0)],
  ];
}

function percent(error: number): string {
  return `${error >= 0 ? "+" : ""}${(error * 100).toFixed(0)} %`;
}

/** Until V8 has compiled most of what runs often. Every replica compiles for itself, and with more replicas each runs fewer slots a second. */
function warmUpSecondsOf(replicas: number): number {
  return Math.max(30, 2 * replicas ** 2);
}

const MEASUREMENT = { durationSeconds: 12, intervalSeconds: 1, onAbort: "abandon" } as const;
/** The model has no state whose checkpoints cost anything (docs/experiments/model-error.md). */
const KEYS = 10;

/** Runs a configuration on processes of this machine, with BLS certificates whatever its size, as the model has them. */
function realBench(scene: {
  readonly signal: AbortSignal;
  readonly progress: Progress;
}): (configuration: Configuration) => Promise<Shown> {
  return ({ protocol, replicas, clients, bundle, payloadBytes }) =>
    withThrowawayCluster({ protocol, replicas, schemes: schemesOf("bls") }, scene, async (started) => {
      const { cluster, signal } = started;
      const shape = { clients, generators: 1, bundle, payloadBytes, keys: KEYS };
      const run = await LoadRun.open({ cluster: cluster.description, name: "calibrate", ...shape }, signal);
      const plan = { ...MEASUREMENT, warmupSeconds: warmUpSecondsOf(replicas), use: ClusterUse.of(cluster) };
      const { tally, seconds, use } = await measure(run, plan, signal);
      const cpu = use.reduce((sum, each) => sum + each.cpuSeconds + each.signerCpuSeconds, 0);
      const cpuPerCommand = use.length === 0 ? null : (cpu * 1_000_000) / Math.max(1, tally.commands);
      return { throughput: tally.commands / seconds, latencyMs: tally.latencies(), cpuPerCommand };
    });
}
