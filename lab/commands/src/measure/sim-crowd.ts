import { type CrowdPlan, drawCrowdPlan, FAULTS, faultyOf, TRIGGERS } from "@destiny/check/crowd/crowd-plan";
import { RECOVERY_SECONDS } from "@destiny/check/crowd/recovery";
import {
  type CrowdResult,
  type CrowdSecond,
  type Outcomes,
  PROMPT_SECONDS,
  runCrowd,
} from "@destiny/check/crowd/run-crowd";
import { decimal, replicasOption, seedRange, whole } from "@destiny/cli/options/options";
import { Failure, UsageError } from "@destiny/cli/output/failure";
import { printLine } from "@destiny/cli/output/print";
import { faultsOf } from "@destiny/node/genesis/check-genesis";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { Command, Option } from "commander";

const EXAMPLES = `
Examples:
  destiny sim-crowd --seeds 1..4 --replicas 4 --users 200
  destiny sim-crowd --seeds 7 --trigger pause --fault none --timeline

Each seed draws whatever no option gives. The load is light, a trigger disturbs the cluster, and the load is light again. A seed
fails if a refused call executes, or if service is not normal ${RECOVERY_SECONDS} s after the trigger, plus the time that the backlog needs.
Service is normal when 9 of 10 calls are answered within ${PROMPT_SECONDS.usual} s, plus ${PROMPT_SECONDS.move} s for each faulty replica.
A seed with many replicas or users takes minutes.`;
const LISTED_KINDS = 5;

interface CrowdOptions extends Partial<CrowdPlan> {
  readonly seeds: { readonly first: number; readonly last: number };
  readonly timeline?: boolean;
}

/** `destiny sim-crowd`: judges whether a cluster with many users recovers from overload. */
export function simCrowdCommand(): Command {
  return new Command("sim-crowd")
    .description("simulate many users, and check that overload ends when its cause ends")
    .addOption(
      new Option("--seeds <a..b>", "the seeds to run")
        .argParser(seedRange)
        .default({ first: 1, last: 10 }, "1..10"),
    )
    .addOption(
      new Option("-p, --protocol <name>", "the protocol").choices(ALL_PROTOCOLS.map(({ name }) => name)),
    )
    .addOption(replicasOption())
    .option("--users <number>", "how many users, each with its own key and connections", whole(1, 10_000))
    .option("--spread", "users begin at each replica in turn")
    .option("--no-spread", "all users begin at replica 0")
    .option("--mbit <rate>", "the Mbit/s of each replica's link", decimal(0.1, 1_000))
    .option("--rtt <ms>", "the round trip between any two machines", whole(1, 400))
    .option("--bytes <number>", "the size of a value", whole(4, 500_000))
    .option(
      "--capacity <puts>",
      "puts a second (default: measured with eight busy connections)",
      whole(1, 100_000),
    )
    .option("--base <share>", "the light load, over the capacity", decimal(0.01, 0.9))
    .option("--spike <multiple>", "the load of a spike, over the capacity", decimal(0.1, 20))
    .addOption(new Option("--trigger <name>", "what disturbs the cluster").choices(TRIGGERS))
    .option("--seconds <number>", "how long the trigger lasts", whole(1, 600))
    .addOption(new Option("--fault <name>", "what f replicas do from the trigger on").choices(FAULTS))
    .option("--overtime <seconds>", "how long to wait for a late recovery (default: 10)", whole(10, 600))
    .option("--timeline", "print the calls and the traffic of each second")
    .addHelpText("after", EXAMPLES)
    .action(simCrowd);
}

async function simCrowd({ seeds, timeline, ...given }: CrowdOptions): Promise<void> {
  const failed: number[] = [];
  for (let seed = seeds.first; seed <= seeds.last; seed += 1) {
    const plan = drawCrowdPlan(seed, given);
    checkPlan(plan);
    printLine(describePlan(plan));
    const result = await runCrowd(plan, timeline ? printSecond : undefined);
    printResult(result);
    if (result.violations.length > 0) failed.push(seed);
  }
  if (failed.length > 0)
    throw new Failure(`${failed.length} of ${seeds.last - seeds.first + 1} seeds fail: ${failed.join(", ")}`);
}

function checkPlan(plan: CrowdPlan): void {
  const { protocol, replicas, trigger, fault } = plan;
  if (faultsOf(protocol, replicas, 0).f === 0)
    throw new UsageError(
      `${protocol} with ${replicas} replicas tolerates no faulty replica: give more --replicas`,
    );
  if (fault !== "none" && faultyOf(plan).length === 0)
    throw new UsageError(
      `${protocol} with ${replicas} replicas tolerates no fault beside the ${trigger}: give more --replicas, or another --trigger`,
    );
}

function describePlan(plan: CrowdPlan): string {
  const { seed, protocol, replicas, mbit, rtt, users, spread, bytes, base, trigger, seconds, fault } = plan;
  return [
    `seed ${seed}: ${protocol}, ${replicas} replicas, ${mbit} Mbit/s, ${rtt} ms`,
    `${users} users${spread ? ", spread" : ""}`,
    `${bytes} bytes at load ${base}`,
    `${trigger}${trigger === "spike" ? ` to ${plan.spike}` : ""}, ${seconds} s`,
    `fault ${fault}`,
  ].join("; ");
}

function printResult(result: CrowdResult): void {
  const { violations, normalAfter, allowed, during, capacity, viewChanges } = result;
  const verdict = violations.length === 0 ? "ok" : `FAIL (${violations.join("; ")})`;
  const recovery = `${normalAfter === null ? "not normal at the end" : `normal after ${normalAfter} s`}, ${allowed} s allowed`;
  printLine(
    `  ${verdict}: ${recovery}; ${during.toFixed(2)} of ${capacity} puts/s during the trigger; view changes ${viewChanges}`,
  );
  printLine(`  calls: ${describeOutcomes(result.outcomes)}`);
}

function printSecond({ second, viewChanges, clientsAt, uplinks, messages, ...outcomes }: CrowdSecond): void {
  const kinds = Object.entries(messages).map(([kind, [count, kB]]) => `${count} ${kind} ${kB} kB`);
  const standing = `view changes ${viewChanges}; users ${clientsAt.join(" ")}; uplinks ${uplinks.join(" ")}`;
  printLine(
    `  ${second} s: ${describeOutcomes(outcomes)}; ${standing}; ${kinds.slice(0, LISTED_KINDS).join(", ")}`,
  );
}

function describeOutcomes({ answered, refused, unknown, open }: Outcomes): string {
  return `${answered} answered, ${refused} refused, ${unknown} unknown, ${open} open`;
}
