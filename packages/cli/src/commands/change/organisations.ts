import { readClusterFile } from "@destiny/client/cluster-file";
import { toHex } from "@destiny/core/wire/hex";
import { ADMINISTRATORS_MAX } from "@destiny/core/wire/members/approval";
import { quoteName, readName } from "@destiny/node/genesis/client-names";
import { organisationsIn, partsOf } from "@destiny/node/genesis/owners";
import {
  fingerprintOfOrganisation,
  readOrganisationCard,
} from "@destiny/operator/changes/organisations/card";
import { recordsOfCards } from "@destiny/operator/changes/organisations/records";
import { createWithoutReplica } from "@destiny/operator/founding/create-organisation";
import { Command } from "commander";
import { type ChangeOptions, memberNumber, withDraftOptions } from "../../change/change-options.ts";
import { readClientIds } from "../../change/client-ids.ts";
import { beginRun, runChange } from "../../change/run-change.ts";
import { withSignerOptions } from "../../change/signer-options.ts";
import { withClusterOptions } from "../../cluster/find-cluster.ts";
import { organisationFactsOf, organisationText } from "../../cluster/organisation-list.ts";
import { type ExistingKeyOptions, existingKeysOf } from "../../founding/existing-keys.ts";
import { jsonOption, repeated, whole } from "../../options/options.ts";
import { shellWord } from "../../output/command-name.ts";
import { UsageError } from "../../output/failure.ts";
import { formatPairs, note, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny keys --organisation elm --cluster client.json --host e.example.org --dir replica     a newcomer with a replica
  destiny organisations new elm --cluster client.json                                          a newcomer without one
  destiny organisations admit elm.card.json --dir cluster
  destiny organisations retire acme --dir cluster
  destiny organisations list --dir cluster
  destiny organisations record acme.card.json birch.card.json --dir cluster
  destiny organisations record --name acme --replica 0 --id admin.id --dir cluster

admit, retire and record are one change each, which needs the administrators' approvals. An organisation owns what is recorded
for it, its issuer, the clients with its name, and the signers, gateways and auditors of its replicas.`;

const THRESHOLD = [
  "--threshold <k>",
  "how many administrators must approve later changes (default: about the same share as now)",
  whole(1, ADMINISTRATORS_MAX),
] as const;

interface NewOptions extends ExistingKeyOptions {
  readonly cluster: string;
  readonly keysDir: string;
  readonly json?: true;
}

interface Options extends ChangeOptions {
  readonly threshold?: number;
}

interface RecordOptions extends ChangeOptions {
  readonly name?: string;
  readonly replica?: readonly number[];
  readonly id?: readonly string[];
}

/** `destiny organisations`: admits and retires organisations with all their keys. */
export function organisationsCommand(): Command {
  const making = new Command("new")
    .description("draw the keys of an organisation that runs no replica, and write its card")
    .argument("<name>", "the name that services see as context.callerName")
    .requiredOption("--cluster <file>", "the cluster's client.json")
    .option("--keys-dir <folder>", "a new folder for the keys and the card", "keys")
    .option("--admin <id>", "an administrator, who approves changes and can export all data (default: none)")
    .option("--issuer <issuer>", "the organisation's existing issuer, as NAME=ID or a file")
    .option("--sealing-key <key>", "the organisation's existing sealing key, as NAME=KEY or a file")
    .option("--no-issuer", "draw no key that certifies users");
  const admitting = new Command("admit")
    .description("admit an organisation with all that its card names")
    .argument("<card>", "the organisation's NAME.card.json")
    .option(...THRESHOLD);
  const retiring = new Command("retire")
    .description("remove an organisation's replicas, administrators, auditors, issuer and clients")
    .argument("<name>", "the organisation")
    .option(...THRESHOLD)
    .option("--lower-f", "accept that the cluster tolerates fewer faulty replicas afterwards");
  const recording = new Command("record")
    .description("record who owns replicas and keys that the cluster has already")
    .argument("[cards...]", "the cards with which organisations have founded or joined the cluster")
    .option("--name <name>", "the owner of --replica and --id")
    .option(
      "--replica <member>",
      "a replica's number; may be repeated",
      (text, others: readonly number[] = []) => [...others, ...text.split(",").map(memberNumber)],
    )
    .option(
      "--id <key>",
      "an administrator, auditor or client: an id or a file of ids; may be repeated",
      repeated,
    );
  const listing = new Command("list").description("print every replica and key under its owner");
  return new Command("organisations")
    .description("admit, retire or list organisations with all their keys")
    .addCommand(making.addOption(jsonOption()).action(make))
    .addCommand(withSignerOptions(withDraftOptions(admitting)).action(admit))
    .addCommand(withDraftOptions(retiring).action(retire))
    .addCommand(withDraftOptions(recording).action(record))
    .addCommand(withClusterOptions(listing).addOption(jsonOption()).action(list))
    .addHelpText("after", EXAMPLES);
}

async function make(word: string, options: NewOptions): Promise<void> {
  const organisation = readName(word, "the organisation");
  const { cluster } = readClusterFile(options.cluster, "copy the cluster's client.json to this machine");
  const plan = { cluster: toHex(cluster), ...(await existingKeysOf({ ...options, organisation })) };
  const card = await createWithoutReplica(plan, organisation, options.keysDir);
  const fingerprint = fingerprintOfOrganisation(readOrganisationCard(card));
  if (options.json) return printJson({ card, fingerprint });
  printLine(`The secret keys of ${quoteName(organisation)} are in ${options.keysDir}.`);
  printLine(
    formatPairs([
      ["Fingerprint:", fingerprint],
      ["Give a member:", `${shellWord(card)}, and tell all approvers the fingerprint in another way`],
      ["That member runs:", "destiny organisations admit CARD --connect client.json"],
    ]),
  );
}

function admit(file: string, options: Options): Promise<void> {
  const organisation = readOrganisationCard(file);
  return runChange(options, ({ current }) => {
    if (current.access !== undefined)
      note('a newcomer has only the rights that the access rules give "anyone": see destiny access');
    return { type: "admit", organisation, threshold: options.threshold };
  });
}

function retire(word: string, options: Options): Promise<void> {
  return runChange(options, ({ current }) => {
    const name = organisationsIn(current).includes(word) ? word : readName(word, "the organisation");
    return { type: "retire", name, threshold: options.threshold };
  });
}

function record(files: readonly string[], options: RecordOptions): Promise<void> {
  const { name, replica: replicas = [], id = [] } = options;
  if (name === undefined && (files.length === 0 || replicas.length + id.length > 0))
    throw new UsageError("name the organisations' cards, or give --name with its --replica and --id");
  const cards = files.map(readOrganisationCard);
  const typed =
    name === undefined ? [] : [{ name: readName(name, "--name"), replicas, keys: readClientIds(id) }];
  return runChange(options, ({ epochs, current }) => ({
    type: "record",
    records: [...recordsOfCards(epochs, current, cards), ...typed],
  }));
}

async function list(options: ChangeOptions): Promise<void> {
  const { current } = (await beginRun(options)).survey;
  if (!options.json) return printLine(organisationText(current));
  const organisations = organisationFactsOf(current);
  const withoutOwner = partsOf(current, undefined);
  printJson({ epoch: current.epoch ?? 0, organisations, withoutOwner });
}
