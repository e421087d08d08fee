import { SHARE_MIN, SlowCampaign, type SlowResult } from "@destiny/check/slow/slow-campaign";
import { drawSlowPlan, type SlowPlan } from "@destiny/check/slow/slow-plan";
import { replicasOption, seedRange, whole } from "@destiny/cli/options/options";
import { Failure, UsageError } from "@destiny/cli/output/failure";
import { printLine } from "@destiny/cli/output/print";
import { present } from "@destiny/core/kernel/invariant";
import { faultsOf } from "@destiny/node/genesis/check-genesis";
import { ALL_PROTOCOLS, loadedProtocol } from "@destiny/protocols/catalogue";
import { Command, Option } from "commander";

const EXAMPLES = `
Examples:
  destiny sim-slow --replicas 3
  destiny sim-slow --protocol dqpbft --seeds 17 --delay 100

Each seed draws links, a load, a faulty replica and its strategy. The share is the throughput of the correct clients from 15 to
35 s after the fault begins, over their throughput with that replica dead. A seed fails if the share is below ${SHARE_MIN} or a lock is
lost. Replicas have the settings of destiny init, and clients those of connect().`;

interface SlowOptions {
  readonly protocol: string;
  readonly replicas: number;
  readonly seeds: { readonly first: number; readonly last: number };
  readonly delay?: number;
}

/** `destiny sim-slow`: judges the throughput of correct clients while one replica is slow on purpose. */
export function simSlowCommand(): Command {
  const protocols = ALL_PROTOCOLS.map(({ name }) => name);
  return new Command("sim-slow")
    .description("simulate a replica that is slow on purpose, and compare it with a dead one")
    .addOption(new Option("-p, --protocol <name>", "the protocol").choices(protocols).default("destiny"))
    .addOption(replicasOption().default(4))
    .addOption(
      new Option("--seeds <a..b>", "the seeds to run")
        .argParser(seedRange)
        .default({ first: 1, last: 56 }, "1..56"),
    )
    .option("--delay <ms>", "the length of delays and pauses, in place of the drawn one", whole(1, 60_000))
    .addHelpText("after", EXAMPLES)
    .action(simSlow);
}

async function simSlow({ protocol: name, replicas, seeds, delay }: SlowOptions): Promise<void> {
  if (faultsOf(name, replicas, 0).f === 0)
    throw new UsageError(
      `${name} with ${replicas} replicas tolerates no faulty replica: give more --replicas`,
    );
  const protocol = present(loadedProtocol(name), "a protocol of the catalogue");
  const campaign = new SlowCampaign();
  const results: SlowResult[] = [];
  for (let seed = seeds.first; seed <= seeds.last; seed += 1) {
    const plan = { ...drawSlowPlan(protocol, replicas, seed), ...(delay && { delayMillis: delay }) };
    const result = await campaign.judge(plan);
    results.push(result);
    printLine(describe(plan, result));
  }
  const shares = results.map(({ share }) => share).sort((a, b) => a - b);
  const [least, median] = [shares[0], shares[shares.length >> 1]].map((share) => share?.toFixed(2));
  const lostLocks = results.reduce((sum, each) => sum + each.lostLocks, 0);
  printLine(`least share ${least}, median share ${median}, lost locks ${lostLocks}`);
  const failed = results.filter(({ hasPassed }) => !hasPassed).length;
  if (failed > 0) throw new Failure(`${failed} of ${results.length} seeds fail`);
}

function describe(plan: SlowPlan, { share, deadPerSecond, lostLocks, hasPassed }: SlowResult): string {
  const { seed, setting, faulty, strategy, victims } = plan;
  const degree = strategy === "trickle" ? `${plan.bytesPerSecond / 1_000} kB/s` : `${plan.delayMillis} ms`;
  const peers = strategy.startsWith("hold") ? "" : ` towards ${victims.join(",")}`;
  const outcome = `${share.toFixed(2)} of ${Math.round(deadPerSecond)} puts/s${lostLocks > 0 ? `, lost locks ${lostLocks}` : ""}`;
  return `${hasPassed ? "ok  " : "FAIL"} seed ${seed}: ${outcome} (${setting} links; replica ${faulty}: ${strategy}, ${degree}${peers})`;
}
