import { resolve } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { runsOwnService } from "@destiny/node/genesis/older-data";
import { openWarningsOf } from "@destiny/operator/changes/review/open-settings";
import { ClusterMachines } from "@destiny/operator/local/cluster-machines";
import { adviceFor } from "@destiny/operator/migrate/advice";
import type { BridgeRestore } from "@destiny/operator/migrate/bridge-restore";
import { PendingChangeError } from "@destiny/operator/migrate/crossing";
import { examine, type Findings } from "@destiny/operator/migrate/findings";
import { keylessPortsIn } from "@destiny/operator/migrate/members";
import { migrate } from "@destiny/operator/migrate/migrate";
import { describeService } from "@destiny/runtime/program/program";
import { Command, Option } from "commander";
import { readAdministrators, thresholdOption } from "../../change/administrators.ts";
import { clusterWords } from "../../cluster/find-cluster.ts";
import { readExportedCluster } from "../../export/init-from.ts";
import { bridgeNodeOption, bridgeOption } from "../../options/bridge-options.ts";
import { jsonOption, portOption, repeated } from "../../options/options.ts";
import { keepKeysOption } from "../../options/terms-options.ts";
import { asTyped, shellWord } from "../../output/command-name.ts";
import { EXIT, UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { invocation } from "../../output/invocation.ts";
import { note, printJson, printLine } from "../../output/print.ts";
import { printable } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny migrate --check cluster                  also a replica's folder, an export, a history or a mirror
  destiny migrate --dir old --out new --bridge BRIDGE.tgz
  destiny migrate --dir old --out new --bridge BRIDGE.tgz --program old/shop.ts --next shop.ts
  destiny migrate --from backup.destiny --cluster old/client.json --out new --bridge BRIDGE.tgz --program old/shop.ts --next shop.ts

The bridge is an earlier release, which still executes older data. A packed bridge is installed with npm into ~/.cache/destiny.

--check changes nothing. It runs the top level of the program, and ends with status 1 if steps are open.

--dir and --from leave the original as it is, and end by starting this version on the copy once. After an interruption,
repeat the command. The copy of a cluster has the original's keys and ports, so never start the original again.`;

interface MigrateOptions {
  readonly check?: string;
  readonly dir?: string;
  readonly from?: string;
  readonly out?: string;
  readonly bridge?: readonly string[];
  readonly bridgeNode?: string;
  readonly program?: string;
  readonly next?: string;
  readonly key?: readonly string[];
  readonly clientKey?: string;
  readonly cluster?: string;
  readonly keepKeys?: true;
  readonly admins?: readonly string[];
  readonly threshold?: number;
  readonly basePort?: number;
  readonly json?: true;
}

/** `destiny migrate`: says what older data needs, or does that on a copy. */
export function migrateCommand(): Command {
  return new Command("migrate")
    .description("say what the data of an earlier release needs, or migrate a copy of it")
    .addOption(
      new Option("--check <path>", "print the open steps for this data").conflicts([
        "dir",
        "from",
        "out",
        "next",
      ]),
    )
    .addOption(
      new Option("--dir <folder>", "the folder of a stopped cluster on this machine").conflicts("from"),
    )
    .option("--from <export>", "an export, of which the bridge makes a new cluster")
    .option("--out <folder>", "the folder that gets the migrated cluster")
    .addOption(bridgeOption().argParser(repeated))
    .addOption(bridgeNodeOption())
    .option(
      "--program <file>",
      "the program that the cluster has run (default: the one that its replicas remember)",
    )
    .option("--next <file>", 'the next version of a service that lacks rules: "0.7"')
    .option(
      "--key <file>",
      "an administrator's key; may be repeated (default: admin.key in the cluster's folder)",
      repeated,
    )
    .option(
      "--client-key <file>",
      "key of a client that may submit (default: client.key in the cluster's folder)",
    )
    .addOption(
      new Option(
        "--cluster <file>",
        "needed with --from: the newest client.json of the exported cluster",
      ).conflicts("dir"),
    )
    .addOption(keepKeysOption().conflicts("dir"))
    .addOption(
      new Option(
        "--admins <ids...>",
        "with --from: the administrators' ids, or files that list them",
      ).conflicts("dir"),
    )
    .addOption(thresholdOption().conflicts("dir"))
    .addOption(
      portOption("--base-port <port>", "with --from: the first port of the new cluster").conflicts("dir"),
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action((options: MigrateOptions) =>
      options.check === undefined ? run(options) : check(options.check, options),
    );
}

async function check(path: string, { program, json }: MigrateOptions): Promise<void> {
  const findings = await examine(path, program);
  const { kind, causes, unknownRules, epochs } = findings;
  const { steps, remarks } = adviceFor(findings, shellWord(path));
  const isReady = steps.length === 0 && unknownRules === undefined;
  if (!isReady) invocation().exitCode = EXIT.failed;
  const epoch = present(epochs.at(-1), "the genesis");
  const { featureLevel } = parametersOf(epoch);
  if (json)
    return printJson({
      kind,
      featureLevel,
      service: epoch.service ?? null,
      isReady,
      causes,
      unknownRules,
      steps,
    });

  const service = runsOwnService(epoch) ? ` with ${describeService(epoch.service ?? null)}` : "";
  const subject = `${path} is ${kind === "export" ? "an" : "a"} ${kind} of feature level ${featureLevel}${service}.`;
  printLine([subject, ...verdictOf(findings, isReady)].map(printable).join("\n"));
  if (steps.length > 0) printSteps(steps, findings);
  for (const remark of remarks) printLine(`\n${printable(remark)}`);
  if (kind === "cluster") printOpen(epoch, path);
  if (kind === "replica") printOpen(epoch, undefined);
}

function printSteps(steps: readonly string[], { kind, causes }: Findings): void {
  const list = steps.map((step, at) => `${at + 1}. ${printable(step)}\n`).join("");
  // npx also finds an installed bridge, and the path of this program does not.
  const hasBridgeCommands = (kind === "cluster" || kind === "replica") && causes.length > 0;
  const isByPath = asTyped("destiny up").startsWith("node ");
  invocation().stdout.write(`\n${hasBridgeCommands && isByPath ? list : asTyped(list)}`);
}

/** Lists what the raise will ask about. `directory` is the cluster's folder, if this machine has it. */
function printOpen(epoch: Genesis, directory: string | undefined): void {
  if (parametersOf(epoch).featureLevel >= NEWEST_FEATURE_LEVEL) return;
  const ports = directory === undefined ? undefined : keylessPortsIn(new ClusterMachines(directory));
  const heading = "destiny upgrade waits until each of these settings is closed, or named in --keep-open:";
  for (const text of openWarningsOf(heading, epoch, ports, directory && clusterWords({ dir: directory })))
    printLine(`\n${text}`);
}

function verdictOf({ causes, unknownRules }: Findings, isReady: boolean): string[] {
  if (isReady) return ["This version of Destiny runs it as it is."];
  return [
    ...(causes.length === 0 ? [] : ["This version of Destiny does not execute it:"]),
    ...causes.map(({ text }) => `  - ${text}`),
    ...(unknownRules === undefined
      ? []
      : [
          `It is unknown whether the service has rules: "0.7", which it needs (${unknownRules}). To find out, give --program FILE.`,
        ]),
  ];
}

async function run(options: MigrateOptions): Promise<void> {
  const { dir, from, out } = options;
  const source = dir ?? from;
  if (source === undefined || out === undefined)
    throw new UsageError("give --check PATH, or --out FOLDER with either --dir FOLDER or --from EXPORT");
  const absolute = (path: string | undefined): string | undefined => path && resolve(path);
  const epoch = await migrate({
    source: resolve(source),
    out: resolve(out),
    bridges: options.bridge ?? [],
    node: options.bridgeNode?.includes("/") ? resolve(options.bridgeNode) : options.bridgeNode,
    program: absolute(options.program),
    next: absolute(options.next),
    keys: options.key?.map((key) => resolve(key)) ?? [],
    clientKey: absolute(options.clientKey),
    restore: from === undefined ? undefined : restoreOf(options),
    log: note,
    signal: interruption(),
  }).catch((error) => explainPending(error, out));
  const { featureLevel } = parametersOf(epoch);
  if (options.json)
    return printJson({ directory: resolve(out), featureLevel, service: epoch.service ?? null });
  const folder = shellWord(out);
  printLine(`${out} is migrated, and has feature level ${featureLevel}.`);
  printLine(
    `Start it with destiny up --dir ${folder}, and raise its level with destiny upgrade --dir ${folder}.`,
  );
  printLine(
    dir === undefined
      ? "The cluster has a new identity and new keys: give its client.json to all clients."
      : `Never start ${dir} again, because its replicas have the same keys.`,
  );
  printOpen(epoch, out);
}

function restoreOf({ cluster, basePort, keepKeys, admins = [], threshold }: MigrateOptions): BridgeRestore {
  const named = Object.entries({ "--cluster": cluster, "--base-port": basePort });
  return {
    ...readExportedCluster(cluster),
    chosen: {
      keepKeys,
      administrators: readAdministrators(admins, threshold),
    },
    initOptions: named.flatMap(([flag, value]) => (value === undefined ? [] : [flag, `${value}`])),
  };
}

/** Shows the bridge's commands with which the user decides on a pending change. */
function explainPending(error: unknown, out: string): never {
  if (!(error instanceof PendingChangeError)) throw error;
  const { bridgeWords, program, message } = error;
  const line = (...args: string[]): string =>
    `  ${[...bridgeWords, ...args, "--dir", out].map(shellWord).join(" ")}`;
  note("These commands of the bridge start the copy, show its pending change, and cancel that change:");
  note(line("up", ...(program === undefined ? [] : ["--program", program])));
  note(line("status"));
  note(line("change", "--cancel"));
  throw new UsageError(`${message}: do that with the commands above, stop the copy, and repeat this command`);
}
