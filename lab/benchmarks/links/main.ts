// Measures real clusters on links that the kernel limits.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { cpus, tmpdir } from "node:os";
import { join } from "node:path";
import { decimal, whole } from "@destiny/cli/options/options";
import { printLine } from "@destiny/cli/output/print";
import { Argument, Command } from "commander";
import { measuredCommit } from "../cluster/commit.ts";
import { etcdVersion } from "../peers/etcd-cluster.ts";
import { renewedPages } from "../tables/speed-page.ts";
import { NAMESPACE_FLAGS } from "./hosts.ts";
import { type Choice, plansOf } from "./plans.ts";
import { plotOf } from "./plot.ts";
import { nameOf, type Plan, type Run, SCENARIOS, type Scenario } from "./record.ts";
import { lineOf } from "./report.ts";

const RECORD = join(import.meta.dirname, "../results/links.json");
const PLOT = join(import.meta.dirname, "../../../docs/images/links.svg");
/** Two cores fill links of this rate for 13 replicas. 19 replicas need more cores even at half of it. */
const MBIT = 2;
/** A run that takes this much longer than planned is ended. */
const SPARE_SECONDS = 300;

const command = new Command("npm run bench -- links")
  .description(
    "Makes the runs that are not recorded yet, and draws the plot. Needs Linux, root or user namespaces, iproute2 and etcd.",
  )
  .addArgument(new Argument("[scenarios...]", "all if none is named").choices(SCENARIOS))
  .option("--systems <names>", "protocols or etcd, separated by commas", (text) => text.split(","))
  .option("--replicas <sizes>", "separated by commas", (text) => text.split(",").map(whole(3, 250)))
  .option("--mbit <rate>", "of each replica's link in each direction", decimal(0.1, 10_000), MBIT)
  .option("--warmup <seconds>", "by default, it grows with the cluster", decimal(0, 3_600))
  .option("--seconds <seconds>", "how long to measure; likewise", decimal(2, 3_600))
  .option("--again", "repeat and replace recorded runs")
  .option("--draw", "run nothing")
  .option("--out <file>", "another record, whose plot is <file>.svg; the manual stays as it is")
  .parse();
const options = command.opts<Choice & { again?: true; draw?: true; out?: string }>();
const { out = RECORD } = options;
if (options.mbit !== MBIT && out === RECORD)
  command.error(`The manual's record is of ${MBIT} Mbit/s: give --out for another rate.`);

const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => interruption.abort());
const recorded = existsSync(out) ? (JSON.parse(readFileSync(out, "utf8")) as Run[]) : [];
const runs = new Map(recorded.map((run) => [nameOf(run), run]));
const scenarios = command.args.length > 0 ? (command.args as Scenario[]) : SCENARIOS;
const plans = scenarios
  .flatMap((scenario) => plansOf(scenario, options))
  .filter((plan) => !options.draw && (options.again || !runs.has(nameOf(plan))));

for (const plan of plans) {
  if (interruption.signal.aborted) break;
  try {
    const begun = performance.now();
    const run = await runAlone(plan);
    runs.set(nameOf(run), run);
    writeFileSync(`${out}.new`, `${JSON.stringify([...runs.values()], null, 2)}\n`);
    renameSync(`${out}.new`, out);
    printLine(`${lineOf(run)} (took ${Math.round((performance.now() - begun) / 1_000)} s)`);
  } catch (error) {
    printLine(`${nameOf(plan)} is not recorded: ${error}`);
    process.exitCode = 1;
  }
}
const points = [...runs.values()].filter(
  ({ scenario, mbit }) => scenario === "throughput" && mbit === options.mbit,
);
writeFileSync(out === RECORD ? PLOT : `${out}.svg`, plotOf(points, options.mbit));
if (out === RECORD) for (const [page, text] of renewedPages()) writeFileSync(page, text);

/** Runs a plan in new namespaces, which have no route to the machine's networks. The kernel removes all of it when the run ends. */
async function runAlone(plan: Plan): Promise<Run> {
  const version = plan.system === "etcd" ? etcdVersion() : measuredCommit();
  const machine = `${cpus().length} cores (${cpus()[0]?.model})`;
  const folder = mkdtempSync(join(tmpdir(), "destiny-links-"));
  const program = [process.execPath, ...process.execArgv, join(import.meta.dirname, "run-main.ts")];
  const { PATH } = process.env;
  try {
    const child = spawn("unshare", [...NAMESPACE_FLAGS, ...program, folder, JSON.stringify(plan)], {
      stdio: "inherit",
      // No proxy and no setting of etcd or Destiny is inherited.
      env: Object.fromEntries([["PATH", `${PATH}:/usr/sbin:/sbin`]]),
      timeout: Math.ceil(plan.warmup + plan.seconds + SPARE_SECONDS) * 1_000,
      signal: interruption.signal,
      killSignal: "SIGKILL",
    });
    const [code, signal] = await once(child, "exit");
    if (code !== 0) throw new Error(`the run has ended with ${signal ?? `status ${code}`}`);
    return { ...plan, ...JSON.parse(readFileSync(join(folder, "result.json"), "utf8")), version, machine };
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  }
}
