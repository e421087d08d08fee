import { join } from "node:path";
import { ADMINISTRATORS_MAX } from "@destiny/core/wire/members/approval";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { assembleCluster } from "@destiny/operator/founding/assemble";
import { Command, InvalidArgumentError, Option } from "commander";
import { withProgress } from "../../export/describe-export.ts";
import { factsOfGenesis, printGenesis, printWarnings } from "../../founding/describe-genesis.ts";
import { exportChoiceOf } from "../../founding/export-choice.ts";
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
  jsonOption,
  programOption,
  repliesOption,
  slowOption,
  whole,
} from "../../options/options.ts";
import { quotaOption, shareOption } from "../../options/quota-options.ts";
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
import { formatPairs, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny assemble a.card.json b.card.json c.card.json d.card.json --program service/tenders.ts --dir cluster
  destiny assemble a.json b.json c.json d.json --dir cluster --clients clients.txt
  destiny assemble a.json b.json c.json d.json --dir cluster --program ledger.js --with founders.json --clients clients.txt
  destiny assemble a.json b.json c.json d.json --dir cluster --from backup.destiny --cluster old/client.json

Each organisation makes its card with destiny keys --founding. The cards say who the replicas and administrators are, and which protocol
they run. Anybody may assemble them: the command needs no secret and makes no key, and the same cards in the same order with the same
options give the same files. Each organisation then checks the genesis with destiny accept, or assembles it too and compares the identity.
With --from, equal files also need the same --restored-at.

A card of destiny keys --organisation adds a named client, an issuer and an auditor. With other cards, --clients lists the keys that may call.`;

interface AssembleOptions extends TermsOptions {
  readonly dir: string;
  readonly threshold?: number;
  readonly all?: true;
  readonly json?: true;
}

/** `destiny assemble`: makes the genesis of a cluster from its founders' cards. */
export function assembleCommand(): Command {
  return new Command("assemble")
    .description("make the genesis of a cluster from the cards of its founders, without any secret")
    .argument("<cards...>", "each founder's card (NAME.card.json or member.json), replica 0 first")
    .requiredOption("--dir <folder>", "where to write genesis.json and client.json; must be new or empty")
    .addOption(nameOption())
    .addOption(
      new Option(
        "--threshold <k>",
        "how many administrators must approve a change (default: as many as the replicas that must be up, or all if there are fewer)",
      ).argParser(whole(1, ADMINISTRATORS_MAX)),
    )
    .addOption(fromOption())
    .addOption(originClusterOption())
    .addOption(keepKeysOption())
    .addOption(dropKeysOption())
    .option(
      "--restored-at <time>",
      "with --from: the time of the restore that all have agreed on, in UTC, such as 2027-03-01T14:30Z (default: now)",
      utcTime,
    )
    .addOption(programOption())
    .option(
      "--pin-program",
      "with --from: approve this program, although the exported cluster has approved another",
    )
    .option(
      "--no-pin-program",
      "leave the program's digest out of the genesis, so that replicas may run other code",
    )
    .addOption(withOption())
    .addOption(clientsOption("the gateways", "--clients <keys>"))
    .addOption(anyoneOption())
    .addOption(namedOption())
    .addOption(issuersOption())
    .addOption(accessOption())
    .addOption(historyOption())
    .addOption(auditorOption())
    .addOption(slowOption())
    .addOption(repliesOption())
    .addOption(keepEventsOption())
    .addOption(keepEventsMibOption())
    .addOption(quotaOption())
    .addOption(shareOption())
    .option("--all", "also list the keys of the cards, and not only those that options or an export add")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(assemble);
}

async function assemble(cards: string[], options: AssembleOptions, command: Command): Promise<void> {
  const { dir, threshold } = options;
  const plan = { ...(await termsOf(options, command)), cards, directory: dir, threshold };
  const { directory, genesis, from } = await withProgress("verifying", ({ onProgress, log }) =>
    assembleCluster({ ...plan, from: exportChoiceOf(options, onProgress) }, log),
  );
  if (options.json) printJson({ directory, ...factsOfGenesis(genesis, from, cards) });
  else {
    printLine("Compare this identity with every other organisation before you accept the genesis.\n");
    printGenesis(genesis, { ...options, head: from }, options.all ? undefined : cards);
    const path = shellWord(join(dir, CLUSTER_FILES.genesis));
    const more = repeatedOptions(options);
    const steps: [string, string][] = [];
    if (!options.all) steps.push(["To see every key:", `destiny accept ${path}`]);
    if (genesis.administrators !== undefined)
      steps.push(["Each administrator:", `destiny accept ${path} --key admin.key --cards CARD...`]);
    if (genesis.replicas.some(({ signer }) => signer.external))
      steps.push(["Each external signer:", `destiny signer bind --dir signer --genesis ${path}`]);
    steps.push(["Each replica:", `destiny accept ${path} --config replica${more} --cards CARD...`]);
    if (from === undefined)
      steps.push(["or, under systemd:", `sudo destiny install --config replica --genesis ${path}${more}`]);
    printLine(
      `\nGive ${path} to every organisation, and ${shellWord(join(dir, CLUSTER_FILES.client))} to the clients.`,
    );
    printLine(`An organisation that assembles the same cards${timeWords(genesis)} gets the same files.`);
    printLine(formatPairs(steps));
  }
  printWarnings(genesis, from, cards);
}

/** The options that the acceptance needs too. */
function repeatedOptions({ program, from, cluster }: AssembleOptions): string {
  return [program && " --program FILE", from && " --from EXPORT", cluster && " --cluster FILE"].join("");
}

function timeWords({ start }: Genesis): string {
  return start?.restoredAt === undefined
    ? ""
    : ` with --restored-at ${new Date(start.restoredAt).toISOString()}`;
}

/** A time without a zone would differ between the organisations' machines. */
function utcTime(text: string): number {
  const time = Date.parse(text);
  if (/^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(text) && !Number.isNaN(time)) return time;
  throw new InvalidArgumentError(`Give a time in UTC, such as ${new Date().toISOString().slice(0, 16)}Z.`);
}
