import { existsSync } from "node:fs";
import { join, relative } from "node:path";
import { readClusterFile } from "@destiny/client/cluster-file";
import { DEFAULT_PROTOCOL } from "@destiny/core/catalogue";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { fingerprintOfCard, type MemberCard } from "@destiny/node/configuration/member-card";
import { FILES } from "@destiny/node/configuration/replica-files";
import { readSignerCard } from "@destiny/node/configuration/signer-card";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { fingerprintOfNamed } from "@destiny/operator/changes/known-signers";
import {
  fingerprintOfOrganisation,
  readOrganisationCard,
} from "@destiny/operator/changes/organisations/card";
import { createFounder } from "@destiny/operator/founding/create-founder";
import { createOrganisation } from "@destiny/operator/founding/create-organisation";
import type { FoundingScheme } from "@destiny/operator/founding/founding-cards";
import {
  createMachine,
  type DrawnKeys,
  drawNextKeys,
  type MachinePlan,
} from "@destiny/operator/init/create-machine";
import { fetchCluster } from "@destiny/operator/init/fetch-cluster";
import { describeLaterProgram } from "@destiny/operator/local/describe-program";
import { describeService } from "@destiny/runtime/program/program";
import { SIGNER_CARD_FILE, type SignerCard } from "@destiny/signer/card";
import { Command, Option } from "commander";
import { existingKeysOf } from "../../founding/existing-keys.ts";
import {
  type ExposureOptions,
  exposureOf,
  httpOption,
  noRelayOnlyOption,
  relayOnlyOption,
  statusOption,
} from "../../options/exposure-options.ts";
import { jsonOption, portOption, programOption, withShownDefault } from "../../options/options.ts";
import { originOption, protocolOption } from "../../options/replica-options.ts";
import { shellWord } from "../../output/command-name.ts";
import { UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { formatPairs, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny keys --dir db7 --host db7.example.org --cluster client.json     a new machine, for add or replace
  destiny keys --dir cluster/replica-2                                    the next keys of a member, for rotate
  destiny keys --dir replica --host a.example.org --founding --admin ID   a founder's machine, for assemble
  destiny keys --dir replica --host a.example.org --founding --organisation Acme
  destiny keys --dir replica --host e.example.org --cluster client.json --organisation Elm     for organisations admit

Run it on the machine that will use the keys. The others get only the card, member.json: it is public, and the commands that take it
print the same fingerprint. For a new machine the cluster must be running.

With --organisation, the card also names a client, an issuer, a sealing key, an auditor and an administrator. The auditor's key stays in the replica's folder, for the
backup of destiny install. Move the folder of --keys-dir off the machine: it has client.key, admin.key unless you give --admin, issuer.key unless you give
--issuer or --no-issuer, sealing.key unless you give --sealing-key, and a copy of the card, NAME.card.json.

With --signer, the machine uses the external signer of that card, and gets no signer of its own. All founders of a cluster must give the
same --protocol and --certificates. A protocol that trusts signers, such as destiny, needs --signer.
Lists of signatures serve up to 32 replicas of destiny, 25 of dqpbft and 17 of dqsbft.`;

const KEYS_FOLDER = "keys";

interface KeysOptions extends ExposureOptions {
  readonly dir: string;
  readonly host?: string;
  readonly cluster?: string;
  readonly program?: string;
  readonly signer?: string;
  readonly founding?: true;
  readonly protocol?: string;
  readonly certificates?: FoundingScheme;
  readonly admin?: string;
  readonly organisation?: string;
  readonly issuer?: string | false;
  readonly sealingKey?: string;
  readonly keysDir?: string;
  readonly json?: true;
}

/** `destiny keys`: generates the keys of a new machine, or the next keys of a member. */
export function keysCommand(): Command {
  return new Command("keys")
    .description(
      "generate the keys of a founder or a new machine, or a member's next keys, and write their member.json",
    )
    .requiredOption("--dir <folder>", "a new or empty folder, or the folder of a member")
    .option("--host <host>", "name or IP address under which the others reach a new machine")
    .option("--cluster <file>", "the cluster's client.json, for a new machine")
    .option("--signer <file>", "the signer-card.json of an external signer (default: an embedded signer)")
    .addOption(
      new Option(
        "--founding",
        "make a founding card, for a new cluster that destiny assemble will make",
      ).conflicts(["cluster", "program"]),
    )
    .addOption(withShownDefault(protocolOption(), `${DEFAULT_PROTOCOL}; only with --founding`))
    .addOption(
      new Option(
        "--certificates <kind>",
        "with --founding: Ed25519 signatures side by side, or BLS multi-signatures (default: as the signer, else list)",
      ).choices(["list", "multisig"]),
    )
    .option(
      "--admin <id>",
      "with --founding or --organisation: the id of this organisation's administrator, or a file that has it",
    )
    .option("--organisation <name>", "the name of an organisation that founds or joins; also draws its keys")
    .option("--keys-dir <folder>", `with --organisation: a new folder for its keys (default: ${KEYS_FOLDER})`)
    .option("--issuer <issuer>", "with --organisation: its existing issuer, as NAME=ID or a file")
    .option("--no-issuer", "with --organisation: draw no key that certifies users")
    .option("--sealing-key <key>", "with --organisation: its existing sealing key, as NAME=KEY or a file")
    .addOption(
      portOption("--base-port <port>", "the first of four consecutive ports: mesh, clients, HTTP, status"),
    )
    .addOption(httpOption())
    .addOption(statusOption())
    .addOption(originOption())
    .addOption(relayOnlyOption())
    .addOption(noRelayOnlyOption())
    .addOption(programOption())
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(keys);
}

function keys(options: KeysOptions, command: Command): Promise<void> {
  if (options.keysDir !== undefined && options.organisation === undefined)
    throw new UsageError(
      "--keys-dir is for the keys of an organisation: add --organisation NAME, or leave it out",
    );
  if (options.issuer !== undefined && options.organisation === undefined)
    throw new UsageError("--issuer and --no-issuer are for an organisation: add --organisation NAME");
  if (options.sealingKey !== undefined && options.organisation === undefined)
    throw new UsageError("--sealing-key is for an organisation: add --organisation NAME");
  if (options.founding) return founder(options);
  const ofFounders = [
    "protocol",
    "certificates",
    ...(options.organisation ? [] : ["admin" as const]),
  ] as const;
  const stray = ofFounders.find((name) => options[name] !== undefined);
  if (stray !== undefined)
    throw new UsageError(`--${stray} is for the keys of a founder: add --founding, or leave it out`);
  return existsSync(join(options.dir, FILES.settings)) ? nextKeys(options, command) : newMachine(options);
}

async function founder(options: KeysOptions): Promise<void> {
  const { dir: directory, host, protocol, certificates } = options;
  if (host === undefined)
    throw new UsageError("say with --host under which name the others reach this machine");
  const place = { directory, host, ...exposureOf(options), signer: signerOf(options) };
  const { organisation, keysDir = KEYS_FOLDER } = options;
  const plan = { ...place, protocol, certificates, ...(await existingKeysOf(options)) };
  const drawn = await (organisation === undefined
    ? createFounder(plan)
    : createOrganisation(plan, organisation, keysDir));
  if (options.json) return printJson(jsonOf(drawn, null));
  const { card } = drawn;
  printLine(
    `A founder's keys for ${card.protocol} are in ${directory}: ${host}, ports ${card.mesh.port} for replicas and ${card.client.port} for clients.`,
  );
  printLine(
    formatPairs([
      ["Fingerprint:", fingerprintOfCard(card)],
      ["Signer:", card.signer.external ? fingerprintOfNamed(card) : "embedded"],
      ["Administrator:", card.administrator ?? "none"],
      ...organisationRows(card, options),
      ["Give everybody:", `${pathOf(drawn)}, and tell them the fingerprint in another way`],
      ["Then anybody runs:", "destiny assemble CARD... --program FILE --dir cluster"],
      ["", "FILE is your service. Leave --program out only for a key-value store."],
      ["Then, here:", "the step for each replica that assemble prints"],
    ]),
  );
}

async function newcomer(plan: MachinePlan, name: string, options: KeysOptions): Promise<void> {
  const drawn = await createOrganisation(
    { ...plan, ...(await existingKeysOf(options)) },
    name,
    options.keysDir ?? KEYS_FOLDER,
  );
  const fingerprint = fingerprintOfOrganisation(readOrganisationCard(drawn.cardPath));
  if (options.json) return printJson({ ...jsonOf(drawn, null), fingerprint });
  const { card } = drawn;
  const signerRows: [string, string][] = [
    ["Signer:", fingerprintOfNamed(card)],
    ["At the signer:", bindingOf(drawn)],
  ];
  printLine(placeOf(plan, card));
  printLine(
    formatPairs([
      ["Fingerprint:", fingerprint],
      ["Of the replica:", fingerprintOfCard(card)],
      ...(card.signer.external ? signerRows : []),
      ["Administrator:", card.administrator ?? "none"],
      ...organisationRows(card, options),
      ["Start it here:", startOf(plan)],
      ["Give a member:", `${pathOf(drawn)}, and tell all approvers the fingerprint in another way`],
      ["That member runs:", `destiny organisations admit CARD ${signerFlag(options)}--connect client.json`],
    ]),
  );
}

function placeOf({ directory, host }: MachinePlan, { mesh, client }: MemberCard): string {
  return `A new machine is in ${directory}: ${host}, ports ${mesh.port} for replicas and ${client.port} for clients.`;
}

function startOf({ directory, cluster, program }: MachinePlan): string {
  const needsProgram =
    program === undefined && (cluster.genesis.service ?? KEY_VALUE).name !== KEY_VALUE.name;
  return `destiny start --config ${shellWord(directory)}${needsProgram ? " --program FILE" : ""}`;
}

function organisationRows({ organisation }: MemberCard, options: KeysOptions): [string, string][] {
  if (organisation === undefined) return [];
  const { admin, issuer, sealingKey, keysDir = KEYS_FOLDER } = options;
  const secrets = admin === undefined ? "admin.key and client.key" : "client.key";
  const drawn = [issuer === undefined && "issuer.key", sealingKey === undefined && "sealing.key"].filter(
    Boolean,
  );
  const more = drawn.length === 0 ? "" : `, and ${drawn.join(" and ")}`;
  return [
    ["Organisation:", organisation.name],
    ["Client:", organisation.client],
    ["Auditor:", organisation.auditor],
    ["Issuer:", organisation.issuer ?? "none"],
    ["Sealing key:", organisation.sealingKey ?? "none"],
    ["Move elsewhere:", `the folder ${shellWord(keysDir)}, which has the secret ${secrets}${more}`],
  ];
}

async function newMachine(options: KeysOptions): Promise<void> {
  const { dir: directory, host, program, json } = options;
  if (host === undefined || options.cluster === undefined) {
    throw new UsageError(
      `${directory} is no replica's folder: for a new machine, also give --host HOST and either --cluster client.json or --founding`,
    );
  }
  const description = readClusterFile(options.cluster, "copy the cluster's client.json to this machine");
  const signer = signerOf(options);
  const cluster = await fetchCluster(description, interruption());
  if (program !== undefined) checkService(cluster.genesis, await describeLaterProgram(program));
  const plan = { directory, cluster, host, ...exposureOf(options), program, signer };
  if (options.organisation !== undefined) return newcomer(plan, options.organisation, options);
  const drawn = await createMachine(plan);
  if (json) return printJson(jsonOf(drawn, null));
  const connect = `${signerFlag(options)}--connect ${shellWord(options.cluster)}`;
  printLine(placeOf(plan, drawn.card));
  printLine(`Fingerprint:             ${fingerprintOfCard(drawn.card)}`);
  if (signer !== undefined) {
    printLine(`Signer:                  ${fingerprintOfNamed(drawn.card)}`);
    printLine(`At the signer:           ${bindingOf(drawn)}`);
  }
  printLine(`Start it here:           ${startOf(plan)}`);
  printLine(`Then, as administrator:  destiny add ${pathOf(drawn)} ${connect}`);
  printLine(`or in place of member N: destiny replace N ${pathOf(drawn)} ${connect}`);
}

async function nextKeys(options: KeysOptions, command: Command): Promise<void> {
  const { dir, json } = options;
  const stray = command.options.find(
    (option) =>
      command.getOptionValueSource(option.attributeName()) === "cli" &&
      !["dir", "json", "signer"].includes(option.name()),
  );
  if (stray !== undefined) {
    throw new UsageError(
      `${dir} is already a replica's folder, and ${stray.long} is for a new machine: take a new --dir, or give only --dir for a member's next keys`,
    );
  }
  const drawn = await drawNextKeys(dir, signerOf(options));
  if (json) return printJson(jsonOf(drawn, drawn.member));
  const where = join(dir, "next");
  printLine(`The next keys of replica ${drawn.member} ${drawn.isNew ? "are" : "were already"} in ${where}.`);
  printLine(`Fingerprint:       ${fingerprintOfCard(drawn.card)}`);
  const { external } = drawn.card.signer;
  if (external) {
    printLine(`Signer:            ${fingerprintOfNamed(drawn.card)}`);
    printLine(`At the signer:     ${bindingOf(drawn)}`);
  }
  const flag = signerFlag(external ? { signer: join(where, SIGNER_CARD_FILE) } : {});
  printLine(`As administrator:  destiny rotate ${drawn.member} ${pathOf(drawn)} ${flag}--dir CLUSTER`);
}

function signerOf({ signer }: KeysOptions): SignerCard | undefined {
  return signer === undefined ? undefined : readSignerCard(signer);
}

function signerFlag({ signer }: Pick<KeysOptions, "signer">): string {
  return signer === undefined ? "" : `--signer ${shellWord(signer)} `;
}

function bindingOf(drawn: DrawnKeys): string {
  return `destiny signer bind --dir SIGNER --member ${pathOf(drawn)}, then destiny signer start --dir SIGNER`;
}

/**
 * Checks only the service's name, because a program may hold two versions. The replica compares the version
 * when it starts.
 */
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
