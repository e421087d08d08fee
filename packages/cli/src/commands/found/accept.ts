import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { readClientId } from "@destiny/node/configuration/key-files";
import { readServiceMemory } from "@destiny/node/configuration/service-memory";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import type { OnProgress } from "@destiny/operator/export/export-reader";
import { type Accepted, acceptGenesis } from "@destiny/operator/founding/accept";
import { openFirstState, verifyState } from "@destiny/operator/founding/first-state";
import { reviewGenesis } from "@destiny/operator/founding/review";
import { checkFoundersSigners } from "@destiny/operator/founding/trusted-signers";
import { checkPinnedProgram } from "@destiny/operator/init/pinned-program";
import { describeProgram, describeRestoredProgram } from "@destiny/operator/local/describe-program";
import { describeService, isSameService } from "@destiny/runtime/program/program";
import { isThere } from "@destiny/system/files/read-text";
import { Command, InvalidArgumentError } from "commander";
import { withProgress } from "../../export/describe-export.ts";
import { factsOfGenesis, printGenesis, printWarnings } from "../../founding/describe-genesis.ts";
import { exportChoiceOf } from "../../founding/export-choice.ts";
import { jsonOption, programOption } from "../../options/options.ts";
import { checkOrigin, originClusterOption } from "../../options/terms-options.ts";
import { shellWord } from "../../output/command-name.ts";
import { UsageError } from "../../output/failure.ts";
import { printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny accept genesis.json                                        checks and shows it, and changes nothing
  destiny accept genesis.json --key admin.key --cards *.card.json    as an administrator; changes nothing
  destiny accept genesis.json --config replica --cards *.card.json   completes the replica's folder
  destiny accept genesis.json --config replica --from backup.destiny --cluster old/client.json

A folder accepts only one genesis, and that cannot be undone, so check the genesis without --config first.
Compare the identity with the other organisations over a channel that the assembler of the genesis does not
control. The identity covers everything but the addresses, which the cards' fingerprints cover.`;

interface AcceptOptions {
  readonly config?: string;
  readonly key?: string;
  readonly cards?: readonly string[];
  readonly identity?: string;
  readonly program?: string;
  readonly from?: string;
  readonly cluster?: string;
  readonly json?: true;
}

/** The result of the checks. `id` is absent if no folder was named. */
type Outcome = Partial<Accepted>;

/** `destiny accept`: an organisation checks a genesis, and completes its replica's folder. */
export function acceptCommand(): Command {
  return new Command("accept")
    .description("check and show an assembled genesis, and complete a founder's folder with it")
    .argument("<genesis>", "the genesis.json of destiny assemble")
    .option(
      "--config <folder>",
      "the folder of destiny keys --founding, whose card the genesis must have unchanged",
    )
    .option("--key <file>", "the key of an administrator whom the genesis must name")
    .option(
      "--cards <files...>",
      "all founders' cards: the genesis must have no other member or administrator",
    )
    .option("--identity <hex>", "the identity that the genesis must have", identityOf)
    .addOption(programOption())
    .option("--from <file>", "the export that the genesis begins with")
    .addOption(originClusterOption())
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(accept);
}

async function accept(path: string, options: AcceptOptions): Promise<void> {
  checkOrigin(options);
  for (const file of [path, options.key]) {
    if (file !== undefined && !isThere(file))
      throw new UsageError(`${file} is missing: see destiny accept --help`);
  }
  const genesis = readGenesis(path);
  if (options.program !== undefined) {
    await checkProgram(genesis, options.program);
    checkPinnedProgram(genesis, options.program);
  }
  const outcome = await withProgress("verifying", ({ onProgress }) => carryOut(genesis, options, onProgress));
  if (options.json)
    printJson({ ...factsOfGenesis(genesis, outcome.from, options.cards), replica: outcome.id ?? null });
  else {
    printGenesis(genesis, { ...options, head: outcome.from });
    printLine(`\n${conclusionOf(genesis, options, outcome).join("\n")}`);
  }
  printWarnings(genesis, outcome.from, options.cards);
}

async function carryOut(genesis: Genesis, options: AcceptOptions, onProgress: OnProgress): Promise<Outcome> {
  const { config, key, cards, identity, program } = options;
  const expected = { cards, identity, administrator: key === undefined ? undefined : readClientId(key) };
  const from = exportChoiceOf(options, onProgress);
  if (config !== undefined) return acceptGenesis({ ...expected, genesis, directory: config, program, from });
  await reviewGenesis(genesis, expected);
  checkFoundersSigners(genesis);
  if (from === undefined) return {};
  const opened = await openFirstState(genesis, from);
  await verifyState(opened);
  return { from: opened.from };
}

/**
 * Checks that the program has the genesis's service. After an export only the name is compared here, because
 * the program may hold later versions too. The replica compares the version when it starts.
 */
async function checkProgram(
  { service = KEY_VALUE, founding, start }: Genesis,
  program: string,
): Promise<void> {
  const found = await (start === undefined
    ? describeProgram(program, founding)
    : describeRestoredProgram(program));
  if (start === undefined ? isSameService(service, found) : service.name === found.name) return;
  throw new UsageError(
    `the genesis names ${describeService(service)}, and --program has ${describeService(found)}: name the cluster's program`,
  );
}

function conclusionOf(genesis: Genesis, options: AcceptOptions, { id, isNew }: Outcome): string[] {
  const { config, key, cards, identity } = options;
  const lines = [
    cards === undefined
      ? "Compare the fingerprints and the administrators with what each organisation has told you, or give --cards."
      : `The members and administrators are exactly those of the ${cards.length} cards.`,
  ];
  if (key !== undefined) lines.push(`${key} is the key of an administrator.`);
  if (genesis.programDigest !== undefined) lines.push(digestConclusionOf(options));
  if (identity === undefined)
    lines.push("Compare the identity with every other organisation before the cluster starts.");
  if (config === undefined || id === undefined)
    return [...lines, "Nothing was changed. With --config FOLDER, a replica accepts this genesis."];
  lines.push(`${config} ${isNew ? "is now" : "was already"} replica ${id} of this cluster.`);
  if (genesis.replicas[id]?.signer.external)
    lines.push(
      "At its signer:  destiny signer bind --dir SIGNER --genesis genesis.json, then destiny signer start --dir SIGNER",
    );
  const needsProgram =
    (genesis.service ?? KEY_VALUE).name !== KEY_VALUE.name && !readServiceMemory(config)?.program;
  return [
    ...lines,
    `Start it here:  destiny start --config ${shellWord(config)}${needsProgram ? " --program FILE" : ""}`,
  ];
}

function digestConclusionOf({ program }: AcceptOptions): string {
  return program === undefined
    ? "Give --program FILE to compare your copy of the program with the digest. That runs the program."
    : `${program} has the digest that the genesis names.`;
}

function identityOf(text: string): string {
  const identity = text.trim().toLowerCase();
  if (/^[0-9a-f]{64}$/.test(identity)) return identity;
  throw new InvalidArgumentError("Give all 64 hexadecimal digits.");
}
