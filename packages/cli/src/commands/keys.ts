import { existsSync } from "node:fs";
import { join, relative } from "node:path";
import { readClusterFile } from "@destiny/client/cluster-file";
import { KEY_VALUE } from "@destiny/core/service/key-value";
import type { ServiceId } from "@destiny/core/service/service";
import { describeLaterProgram } from "@destiny/node/cluster/describe-program";
import type { HttpExposure } from "@destiny/node/configuration/addresses";
import { FILES } from "@destiny/node/configuration/replica-files";
import { createMachine, type DrawnKeys, drawNextKeys } from "@destiny/node/epochs/folder/create-machine";
import { fetchCluster } from "@destiny/node/epochs/folder/fetch-cluster";
import { fingerprintOfCard } from "@destiny/node/epochs/folder/member-card";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { describeService } from "@destiny/node/service/program";
import { Command } from "commander";
import { shellWord } from "../output/command-name.ts";
import { UsageError } from "../output/failure.ts";
import { interruption } from "../output/interruption.ts";
import { printJson, printLine } from "../output/print.ts";
import { httpOption, statusOption } from "./exposure-options.ts";
import { jsonOption, originOption, portOption, programOption } from "./options.ts";

const EXAMPLES = `
Examples:
  destiny keys --dir db7 --host db7.example.org --cluster client.json     a new machine, for add or replace
  destiny keys --dir cluster/replica-2                                    the next keys of a member, for rotate

Run it on the machine that will use the keys. Only member.json leaves that machine: it is public, and the commands that take it
print the same fingerprint. For a new machine the cluster must be running.`;

interface KeysOptions {
  readonly dir: string;
  readonly host?: string;
  readonly cluster?: string;
  readonly basePort?: number;
  readonly http: HttpExposure;
  readonly status?: HttpExposure;
  readonly origin?: readonly string[];
  readonly program?: string;
  readonly json?: true;
}

/** `destiny keys`: draws the keys of a new machine, or the next keys of a member. */
export function keysCommand(): Command {
  return new Command("keys")
    .description("draw the keys of a new machine, or the next keys of a member, and write their member.json")
    .requiredOption("--dir <folder>", "a new or empty folder, or the folder of a member")
    .option("--host <host>", "name or IP address under which the others reach a new machine")
    .option("--cluster <file>", "the cluster's client.json, for a new machine")
    .addOption(portOption("--base-port <port>", "first port: mesh, clients, HTTP and status in a row"))
    .addOption(httpOption())
    .addOption(statusOption())
    .addOption(originOption())
    .addOption(programOption())
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action((options: KeysOptions, command: Command) =>
      existsSync(join(options.dir, FILES.settings)) ? nextKeys(options, command) : newMachine(options),
    );
}

async function newMachine(options: KeysOptions): Promise<void> {
  const { dir: directory, host, basePort, http, status, origin: origins, program, json } = options;
  if (host === undefined || options.cluster === undefined) {
    throw new UsageError(
      `${directory} is no replica's folder: for a new machine, also give --host HOST and --cluster client.json`,
    );
  }
  const description = readClusterFile(options.cluster, "copy the cluster's client.json to this machine");
  const cluster = await fetchCluster(description, interruption());
  if (program !== undefined) checkService(cluster.genesis, await describeLaterProgram(program));
  const drawn = await createMachine({ directory, cluster, host, basePort, http, status, origins, program });
  if (json) return printJson(jsonOf(drawn, null));
  const { mesh, client } = drawn.card;
  const connect = `--connect ${shellWord(options.cluster)}`;
  const { name } = cluster.genesis.service ?? KEY_VALUE;
  const needsProgram = program === undefined && name !== KEY_VALUE.name;
  printLine(
    `A new machine is in ${directory}: ${host}, ports ${mesh.port} for replicas and ${client.port} for clients.`,
  );
  printLine(`Fingerprint:             ${fingerprintOfCard(drawn.card)}`);
  printLine(
    `Start it here:           destiny start --config ${shellWord(directory)}${needsProgram ? " --program FILE" : ""}`,
  );
  printLine(`Then, as administrator:  destiny add ${pathOf(drawn)} ${connect}`);
  printLine(`or in place of member N: destiny replace N ${pathOf(drawn)} ${connect}`);
}

async function nextKeys({ dir, json }: KeysOptions, command: Command): Promise<void> {
  const stray = command.options.find(
    (option) =>
      command.getOptionValueSource(option.attributeName()) === "cli" &&
      !["dir", "json"].includes(option.name()),
  );
  if (stray !== undefined) {
    throw new UsageError(
      `${dir} is already a replica's folder, and ${stray.long} is for a new machine: take a new --dir, or give only --dir for a member's next keys`,
    );
  }
  const drawn = await drawNextKeys(dir);
  if (json) return printJson(jsonOf(drawn, drawn.member));
  const where = join(dir, "next");
  printLine(`The next keys of replica ${drawn.member} ${drawn.isNew ? "are" : "were already"} in ${where}.`);
  printLine(`Fingerprint:       ${fingerprintOfCard(drawn.card)}`);
  printLine(`As administrator:  destiny rotate ${drawn.member} ${pathOf(drawn)} --dir CLUSTER`);
}

/** The version is not compared, because a program may hold two. The replica compares it when it starts. */
function checkService({ service }: Genesis, found: ServiceId): void {
  if (service === undefined || service.name === found.name) return;
  throw new UsageError(
    `the cluster runs the service "${service.name}", and --program has ${describeService(found)}: name the cluster's program`,
  );
}

function jsonOf({ card, cardPath }: DrawnKeys, member: number | null): object {
  return { card: cardPath, fingerprint: fingerprintOfCard(card), hostKey: card.hostKey, member };
}

function pathOf({ cardPath }: DrawnKeys): string {
  const near = relative(process.cwd(), cardPath);
  return shellWord(near.startsWith("..") ? cardPath : near);
}
