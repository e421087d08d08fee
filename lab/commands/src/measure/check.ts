import { runCampaign, type Seeds } from "@destiny/check/campaign/campaign";
import { recordPlan } from "@destiny/check/campaign/record-plan";
import { describeFinding, type Replayed, replay } from "@destiny/check/campaign/replay";
import { type NamedSubject, subjectOf, variantOf } from "@destiny/check/campaign/subject";
import { missingIn } from "@destiny/check/campaign/vacuity";
import {
  jsonOption,
  replicasOption,
  repliesOption,
  SEED_MAX,
  seedRange,
  slowOption,
  whole,
} from "@destiny/cli/options/options";
import { protocolOrFileOption, takeProtocolFiles } from "@destiny/cli/options/protocol-options";
import { Failure, UsageError } from "@destiny/cli/output/failure";
import { interruption } from "@destiny/cli/output/interruption";
import { printJson, printLine } from "@destiny/cli/output/print";
import { Progress } from "@destiny/cli/output/progress";
import { faultsOf, protocolOf } from "@destiny/node/genesis/check-genesis";
import { Command, Option } from "commander";
import { checkReport, describeCheck, viewAdvice } from "./check-report.ts";
import {
  addTraceOptions,
  saveTrace,
  type TraceOptions,
  type WantedTrace,
  wantedTrace,
} from "./trace-options.ts";

const EXAMPLES = `
Examples:
  destiny check --seeds 1..500
  destiny check --protocol destiny --replicas 4 --replay 17
  destiny check --protocol destiny --replicas 4 --replay 17 --trace seed-17.trace
  destiny check --protocol dqpbft --applications
  destiny check --changes --seeds 1..300
  destiny check --connections --changes
  destiny check --callers --replicas 3
  destiny check --users --protocol dqpbft
  destiny check --background --protocol dqpbft
  destiny check --intruder --seeds 1..10
  destiny check --intruder --signers external
  destiny check --protocol single-sbft --replicas 6 --slow 1
  destiny check --protocol ./my-protocol.ts --compose dqbft

Each seed is one simulation: a cluster, clients, and faults of every kind drawn from the seed, up to f replicas Byzantine,
with all safety and liveness checks on. Then the faults end, and all commands must be answered in time. A seed that shows a violation is
shrunk to the few events that matter. Exit status 1 if any seed shows a violation.`;

const JOBS_MAX = 256;

interface CheckOptions extends TraceOptions, Omit<NamedSubject, "n"> {
  readonly replicas: number;
  readonly seeds: Seeds;
  readonly jobs: number;
  readonly replay?: number;
  readonly json?: true;
}

/** `destiny check`: runs random simulations with faults, and checks them with every oracle. */
export function checkCommand(): Command {
  const command = new Command("check")
    .description("look for violations in random simulations with faults and Byzantine replicas")
    .addOption(replicasOption().default(4))
    .addOption(protocolOrFileOption().default("destiny"))
    .addOption(slowOption())
    .addOption(repliesOption("as in the protocol's paper"))
    .addOption(
      new Option(
        "--applications",
        "add wrong and lying clocks, readers of events, transactions and leases; replies are proven",
      ).conflicts("replies"),
    )
    .option("--changes", "add up to three changes of members, keys, administrators or versions")
    .option("--connections", "add reconnections, shared keys, and replicas that lie to clients")
    .addOption(linksOption())
    .addOption(callersOption())
    .addOption(usersOption())
    .addOption(backgroundOption())
    .addOption(
      new Option(
        "--signers <kind>",
        "the kind of signers; a new external signer needs approvals (default: embedded)",
      )
        .choices(["embedded", "external"])
        .conflicts("changes"),
    )
    .addOption(
      new Option(
        "--intruder",
        "one host asks for the admission of a signer whose keys it knows, and equivocates; 3 replicas unless --replicas is given",
      )
        .implies({ replicas: 3 })
        .conflicts(["changes", "applications", "connections"]),
    )
    .addOption(
      new Option("--seeds <range>", "the seeds to simulate, as A..B")
        .argParser(seedRange)
        .default(seedRange("1..100"), "1..100"),
    )
    .addOption(new Option("--jobs <n>", "processes to run at once").argParser(whole(1, JOBS_MAX)).default(2))
    .addOption(
      new Option("--replay <seed>", "simulate only this seed, and print its events").argParser(
        whole(0, SEED_MAX),
      ),
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(check);
  addTraceOptions(command, "the start of the run, or as long before a violation as fits");
  return takeProtocolFiles(command, "simulation");
}

function linksOption(): Option {
  const others = ["applications", "changes", "connections", "intruder"];
  return new Option("--links", "add thin links, and a burst after which service must return").conflicts(
    others,
  );
}

function callersOption(): Option {
  const others = [
    "applications",
    "changes",
    "connections",
    "links",
    "intruder",
    "signers",
    "replies",
    "trace",
  ];
  const text =
    "run the client library and the gateway for etcd's clients, and judge what they tell their callers";
  return new Option("--callers", text).conflicts(others);
}

function usersOption(): Option {
  const text =
    "like --callers, with certified users: certificates, expiries and revocations under wrong clocks";
  return new Option("--users", text).implies({ callers: true });
}

function backgroundOption(): Option {
  const text = "like --callers, with a service's jobs, recurring commands and outgoing messages";
  return new Option("--background", text).implies({ callers: true }).conflicts("users");
}

async function replayOf(subject: NamedSubject, seed: number): Promise<Replayed> {
  if (subject.callers !== true) return replay(subjectOf(subject), seed);
  const { replayCallers } = await import("@destiny/check/campaign/callers-campaign");
  return replayCallers(subjectOf(subject), seed);
}

async function check(options: CheckOptions): Promise<void> {
  const { protocol, replicas, slow, replay: seed, json } = options;
  // Throws if no cluster can have this protocol, size and `--slow`.
  if (slow > 0) faultsOf(protocol, replicas, slow);
  const subject = { protocol, n: replicas, slow, ...variantOf(options) };
  checkSignerOptions(subject);
  checkOwnProtocol(subject);
  const trace = traceOf(options);
  if (seed === undefined) return campaign(subject, options);
  const replayed = await replayOf(subject, seed);
  if (json) printJson(replayed);
  else printLine(describeFinding(replayed));
  if (trace !== null) saveTrace(trace, recordPlan(subjectOf(subject), replayed.plan, trace));
  else if (replayed.finding !== null && !json) for (const line of viewAdvice(subject, seed)) printLine(line);
  if (replayed.finding !== null) throw new Failure(`seed ${seed} violates ${replayed.finding.oracle}`);
}

function checkOwnProtocol({ protocol, n, slow, changes, callers }: NamedSubject): void {
  if (protocolOf(protocol).source === undefined) return;
  const { c } = faultsOf(protocol, n, slow);
  if ((changes === true || callers === true) && c !== slow)
    throw new UsageError(
      `${protocol} has a fault model of its own, so its clusters keep their size: leave out --${callers ? "callers" : "changes"}`,
    );
}

function traceOf(options: CheckOptions): WantedTrace | null {
  const trace = wantedTrace(options);
  if (trace === null) return null;
  if (options.replay === undefined) throw new UsageError("--trace records one seed: add --replay SEED");
  if (options.changes !== true) return trace;
  throw new UsageError(
    "--trace cannot record --changes: a trace has one epoch with fixed members. --replay alone lists the events",
  );
}

function checkSignerOptions({ protocol, n, signers, intruder }: NamedSubject): void {
  if (intruder !== true && signers !== "external") return;
  if (protocolOf(protocol).faults(n, 0).kind !== "hybrid")
    throw new UsageError(`${protocol} does not rely on signers: leave out --intruder and --signers`);
  if (intruder === true && n % 2 === 0)
    throw new UsageError(
      "--intruder splits the other replicas into two equal halves: give an odd --replicas",
    );
}

async function campaign(subject: NamedSubject, { seeds, jobs, json }: CheckOptions): Promise<void> {
  const progress = new Progress();
  const startedAt = performance.now();
  const total = seeds.last - seeds.first + 1;
  const result = await runCampaign({
    ...subject,
    seeds,
    jobs,
    signal: interruption(),
    onSeed: (done, failures) => progress.update(progressLine(done, total, failures, startedAt)),
  });
  progress.clear();
  const seconds = (performance.now() - startedAt) / 1000;
  const [first] = result.failures;
  const shrunk = first === undefined ? null : await replayOf(subject, first.seed);
  const report = { subject, seconds, result, shrunk };
  if (json) printJson(checkReport(report));
  else printLine(describeCheck(report));
  const missing = missingIn(result);
  if (result.failures.length > 0) {
    throw new Failure(`${result.failures.length} of ${total} seeds show a violation`);
  }
  if (missing.length > 0) throw new Failure(`nothing was checked: no ${missing.join(", no ")}`);
}

function progressLine(done: number, total: number, failures: number, startedAt: number): string {
  const seconds = (performance.now() - startedAt) / 1000;
  const left = (seconds / done) * (total - done);
  return `${done} of ${total} seeds, ${failures} violations, ${left.toFixed(0)} s left`;
}
