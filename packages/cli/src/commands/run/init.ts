import { join } from "node:path";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { describeSurvival } from "@destiny/node/genesis/survival";
import { initCluster } from "@destiny/operator/init/init-cluster";
import { Command } from "commander";
import { readAdministrators, thresholdOption } from "../../change/administrators.ts";
import { describeGrants } from "../../founding/describe-genesis.ts";
import {
  type ExposureOptions,
  exposureOf,
  httpOption,
  noRelayOnlyOption,
  relayOnlyOption,
  statusOption,
} from "../../options/exposure-options.ts";
import {
  anyoneOption,
  clientsOption,
  issuersOption,
  namedOption,
  withOption,
} from "../../options/founding-options.ts";
import { auditorOption, historyOption } from "../../options/history-options.ts";
import {
  accessOption,
  type Certificates,
  certificatesOption,
  jsonOption,
  portOption,
  programOption,
  repliesOption,
  schemesOf,
  slowOption,
} from "../../options/options.ts";
import {
  clusterProtocolOption,
  clusterSizeOption,
  takeProtocolFiles,
} from "../../options/protocol-options.ts";
import { quotaOption, shareOption } from "../../options/quota-options.ts";
import { originOption } from "../../options/replica-options.ts";
import {
  dropKeysOption,
  fromOption,
  keepEventsMibOption,
  keepEventsOption,
  keepKeysOption,
  nameOption,
  originClusterOption,
  type TermsOptions,
  termsOf,
} from "../../options/terms-options.ts";
import { shellWord } from "../../output/command-name.ts";
import { UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { note, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny init --dir cluster
  destiny init --dir cluster --program ledger.js     replicates a service of your own
  destiny init --dir cluster --program ledger.js --with founders.json --clients clients.txt
  destiny init --dir cluster --host-template 'replica-{i}.example.org' --base-port 7100
  destiny init --from backup.destiny --cluster old/client.json --dir cluster     restores an export, with its settings

The genesis names the service of --program and its version: no replica starts with another. Each replica's folder remembers
where the program is; on a machine that has it elsewhere, name it once with destiny start --program.

Copy each replica-N folder, and nothing else, to its machine, and run it there with destiny start. Clients need
client.json; client.key is a key that the cluster admits, and destiny clients add admits more. admin.key approves changes of members, keys and versions: keep
it safe, and off the replicas' machines.

Of 3f + 1 replicas, f may be taken over. --protocol destiny needs only 2f + 1 and, as init makes the cluster, survives
crashes but no intruder. destiny assemble founds a cluster in which nobody sees all keys.`;

const DEALER =
  "This machine has seen the keys of all replicas, so whoever controls it can forge anything. Founding from cards avoids that: see destiny assemble --help.";

interface InitOptions extends TermsOptions, ExposureOptions {
  readonly replicas?: number;
  readonly protocol?: string;
  readonly dir: string;
  readonly admins?: readonly string[];
  readonly threshold?: number;
  readonly hostTemplate?: string;
  readonly certificates?: Certificates;
  readonly json?: true;
}

/** `destiny init`: makes a genesis, keys, certificates and one folder per replica. */
export function initCommand(): Command {
  const command = new Command("init")
    .description("make a cluster: genesis, keys, certificates and one folder per replica")
    .addOption(clusterSizeOption())
    .addOption(clusterProtocolOption())
    .addOption(slowOption())
    .addOption(repliesOption())
    .requiredOption("--dir <folder>", "where to write; must be new or empty")
    .addOption(nameOption())
    .addOption(fromOption())
    .addOption(originClusterOption())
    .addOption(keepKeysOption())
    .addOption(dropKeysOption())
    .addOption(programOption())
    .option(
      "--pin-program",
      "name the program's digest in the genesis, so that no replica starts with other code",
    )
    .option("--no-pin-program", "with --from: do not name the digest, although the exported cluster did")
    .addOption(withOption())
    .addOption(clientsOption())
    .addOption(anyoneOption())
    .addOption(namedOption())
    .addOption(issuersOption())
    .addOption(accessOption())
    .addOption(historyOption())
    .addOption(auditorOption())
    .option(
      "--admins <ids...>",
      "administrators' ids, or files that list them (default: a new key, admin.key)",
    )
    .addOption(thresholdOption())
    .addOption(keepEventsOption())
    .addOption(keepEventsMibOption())
    .addOption(quotaOption())
    .addOption(shareOption())
    .option("--host-template <host>", "host of each replica, {i} standing for its id (default: 127.0.0.1)")
    .addOption(
      portOption(
        "--base-port <port>",
        "the first of the consecutive ports on each host: mesh, clients, HTTP",
      ),
    )
    .addOption(httpOption())
    .addOption(statusOption())
    .addOption(originOption())
    .addOption(relayOnlyOption())
    .addOption(noRelayOnlyOption())
    .addOption(certificatesOption())
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(init);
  return takeProtocolFiles(command, "cluster");
}

async function init(options: InitOptions, command: Command): Promise<void> {
  const { replicas, protocol, dir, hostTemplate, certificates, json, from } = options;
  if (options.pinProgram && options.program === undefined)
    throw new UsageError("--pin-program needs a program: name it with --program FILE");
  const schemes = schemesOf(certificates);
  const plan = {
    replicas,
    protocol,
    directory: dir,
    administrators: readAdministrators(options.admins ?? [], options.threshold),
    hostTemplate,
    ...exposureOf(options),
    schemes,
  };
  const complete = { ...plan, ...(await termsOf(options, command)) };
  const { directory, genesis, replicaDirectories, ...more } =
    from === undefined
      ? await initCluster(complete, note, interruption())
      : await (await import("../../export/init-from.ts")).initFrom(complete, { ...options, from });
  const survives = describeSurvival(genesis);
  const size = { replicas: genesis.replicas.length, protocol: genesis.protocol };
  if (json) return printJson({ directory, ...size, replicaDirectories, ...more, survives });
  printCluster(genesis, directory, dir, hostTemplate !== undefined);
  if (genesis.programDigest !== undefined)
    printLine(`\nReplicas start only with the program that has the digest ${genesis.programDigest}.`);
  printLine(`\n${describeGrants(genesis, options)}`);
}

function printCluster(genesis: Genesis, directory: string, typed: string, hasHosts: boolean): void {
  printLine(
    `A cluster of ${genesis.replicas.length} replicas running ${genesis.protocol} is in ${directory}.`,
  );
  const first = shellWord(join(typed, "replica-0"));
  if (hasHosts) {
    printLine(`Move each replica's folder, such as ${first}, to its machine.`);
    printLine(
      "Run it there:  destiny start --config replica-0   (with --program FILE for a service of your own)",
    );
  } else {
    printLine(`Run all on this machine:  destiny up --dir ${shellWord(typed)}`);
    printLine(`Run one:                  destiny start --config ${first}`);
  }
  printLine(`\n${describeSurvival(genesis)}\n${DEALER}`);
}
