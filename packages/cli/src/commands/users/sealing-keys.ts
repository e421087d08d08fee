import { type SealingKey, sealingKeysOf } from "@destiny/client/cluster-description";
import { addKeyToFile, createSealingFile, newestKeyIn } from "@destiny/node/configuration/sealing-file";
import { namesIn, quoteName, readName } from "@destiny/node/genesis/client-names";
import { isThere } from "@destiny/system/files/read-text";
import { Command } from "commander";
import { type ChangeOptions, withDraftOptions } from "../../change/change-options.ts";
import { runChange } from "../../change/run-change.ts";
import { descriptionPath, withClusterOptions } from "../../cluster/find-cluster.ts";
import { remoteEpoch } from "../../cluster/remote-epoch.ts";
import { jsonOption } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { note, printJson, printLine } from "../../output/print.ts";
import { readSealingKey, SEALING_FORMS } from "../../users/sealing-arguments.ts";

const EXAMPLES = `
Examples:
  destiny sealing-keys new sealing.key --organisation acme > acme.pub    at the organisation; only acme.pub is passed on
  destiny sealing-keys rotate sealing.key > acme.pub                     the earlier keys stay in the file
  destiny sealing-keys add acme.pub --dir cluster                        needs the administrators' approvals
  destiny sealing-keys list --dir cluster

An organisation's card brings its first key. The file is secret, and needs a backup: no export has it, and without it the organisation
cannot open its values. Copy it to your gateways and mirrors before a new key is approved.`;

const FILE = ["<file>", "the organisation's secret file"] as const;

type Output = Pick<ChangeOptions, "json">;

/** `destiny sealing-keys`: makes, approves, replaces and removes the organisations' keys for sealed values. */
export function sealingKeysCommand(): Command {
  const making = new Command("new")
    .description("write a new secret file, and print NAME=KEY for the administrators")
    .argument("<file>", "where to write the file; must not exist")
    .requiredOption("--organisation <name>", "the name that services see as context.callerName");
  const rotating = new Command("rotate")
    .description("add a new key to a secret file, and print NAME=KEY for the administrators")
    .argument(...FILE);
  const showing = new Command("show").description("print NAME=KEY of a file's newest key").argument(...FILE);
  const adding = new Command("add")
    .description("approve sealing keys, also in place of their organisations' present keys")
    .argument("<keys...>", SEALING_FORMS);
  const removing = new Command("remove")
    .description("remove organisations' keys, so that no more values are sealed for them")
    .argument("<names...>", "the organisations");
  const listing = new Command("list").description("print the keys for which writers seal");
  return new Command("sealing-keys")
    .description("make, approve, replace or remove the key that opens an organisation's sealed values")
    .addCommand(making.addOption(jsonOption()).action(make))
    .addCommand(rotating.addOption(jsonOption()).action(rotate))
    .addCommand(showing.addOption(jsonOption()).action(show))
    .addCommand(withDraftOptions(adding).action(add))
    .addCommand(withDraftOptions(removing).action(remove))
    .addCommand(withClusterOptions(listing).addOption(jsonOption()).action(list))
    .addHelpText("after", EXAMPLES);
}

async function make(file: string, options: Output & { readonly organisation: string }): Promise<void> {
  if (isThere(file))
    throw new UsageError(`${file} exists, and a key is never overwritten: see destiny sealing-keys rotate`);
  print(await createSealingFile(file, readName(options.organisation, "--organisation")), options);
}

async function rotate(file: string, options: Output): Promise<void> {
  print(await addKeyToFile(file), options);
  note(`copy ${file} to your gateways, mirrors and backup, and then run destiny sealing-keys add`);
}

async function show(file: string, options: Output): Promise<void> {
  print(await newestKeyIn(file), options);
}

function print(key: SealingKey, { json }: Output): void {
  if (json) printJson(key);
  else printLine(`${key.organisation}=${key.recipient}`);
}

async function add(words: readonly string[], options: ChangeOptions): Promise<void> {
  const added = await Promise.all(words.map(readSealingKey));
  if (sealingKeysOf({ sealingKeys: added }).size < added.length)
    throw new UsageError("two keys are given for one organisation: keep one");
  return runChange(options, ({ current }) => {
    for (const { organisation } of added)
      if (!namesIn(current.admission).has(organisation))
        note(`warning: no client or issuer has the name ${quoteName(organisation)}: check its spelling`);
    return { type: "sealing-keys", sealingKeys: [...(current.sealingKeys ?? []), ...added] };
  });
}

function remove(words: readonly string[], options: ChangeOptions): Promise<void> {
  const names = words.map((word) => readName(word, "an argument"));
  return runChange(options, ({ current: { sealingKeys = [] }, epochs }) => {
    const unknown = names.find((name) => !epochs.some((epoch) => sealingKeysOf(epoch).has(name)));
    if (unknown !== undefined)
      throw new UsageError(`${quoteName(unknown)} has no sealing key: see destiny sealing-keys list`);
    return {
      type: "sealing-keys",
      sealingKeys: sealingKeys.filter((key) => !names.includes(key.organisation)),
    };
  });
}

async function list(options: ChangeOptions): Promise<void> {
  const { epoch = 0, sealingKeys = [] } = (await remoteEpoch(descriptionPath(options))).genesis;
  if (options.json) return printJson({ epoch, sealingKeys });
  if (sealingKeys.length === 0) printLine("The cluster has no sealing keys.");
  for (const key of sealingKeys) print(key, options);
}
