import { setImmediate } from "node:timers/promises";
import { type LoadedKeyring, loadKeyring, warningOfOutdated } from "@destiny/node/configuration/file-keyring";
import type { CodeChoice } from "@destiny/operator/history/audited-service";
import { withExportedState } from "@destiny/operator/history/exported-state";
import { withOpened } from "@destiny/operator/reading/opened-values";
import { entriesAt, type ReadState, stateOf } from "@destiny/operator/reading/state-entries";
import { Command } from "commander";
import { type ClientOptions, findCluster, withClusterOptions } from "../../cluster/find-cluster.ts";
import { withCodeOptions } from "../../options/code-options.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { counted, note } from "../../output/print.ts";
import { Progress } from "../../output/progress.ts";
import { printable, write } from "../../output/user-text.ts";
import { BridgedCommand } from "../../reading/bridged-command.ts";
import { type ColumnChoice, EntryColumns } from "../../reading/entry-columns.ts";
import { type RowFormat, RowWriter, withFormatOptions } from "../../reading/row-writer.ts";

const EXAMPLES = `
Examples:
  destiny rows backup.destiny --connect client.json      the collections, or the store's keys
  destiny rows backup.destiny orders --dir cluster --allow-code approved
  destiny rows backup.destiny orders --dir cluster --key id --format csv > orders.csv

Verifies the whole export offline before it shows a row. A row has the key and each member of its value. In CSV, a text
that a spreadsheet would take for a formula, a number or a date begins with an apostrophe, which destiny import removes.`;

/** The entries between two chances for a signal to arrive. */
const TURN_ENTRIES = 10_000;

interface RowsOptions extends Pick<ClientOptions, "dir" | "connect">, CodeChoice, ColumnChoice {
  readonly format: RowFormat;
  readonly sealingKey?: string;
  readonly uncertified?: true;
}

/** `destiny rows`: lists the verified data of an export. */
export function rowsCommand(): Command {
  const names = (text: string): string[] => text.split(",").map((name) => name.trim());
  const command = new Command("rows")
    .description("list the rows of an export as a table, CSV or JSON Lines")
    .argument("<export>", "the file that destiny export has written")
    .argument("[path...]", "a collection, or nested members of a plain state")
    .option(
      "--key <names>",
      "the name of the key's column; for a list, one for each part, with commas",
      names,
    )
    .option("--columns <names>", "only these columns, with commas", names)
    .option("--sealing-key <file>", "show the content of each sealed value that this file opens")
    .option("--uncertified", "accept an export for which only one surviving replica vouches");
  withClusterOptions(withCodeOptions(withFormatOptions(command))).addHelpText("after", EXAMPLES);
  const bridged = new BridgedCommand(command);
  return command.action((file, path, options) =>
    rows(file, path, options).catch((error) => {
      bridged.check(error, file);
      return rowsByBridge(bridged);
    }),
  );
}

async function rowsByBridge(bridged: BridgedCommand): Promise<void> {
  const { failure } = await bridged.run({
    onNote: note,
    async read(output) {
      for await (const chunk of output) await write(chunk);
    },
  });
  if (failure !== null) throw failure;
}

async function rows(file: string, path: string[], options: RowsOptions): Promise<void> {
  const keys = options.sealingKey === undefined ? undefined : await loadKeyring(options.sealingKey);
  const progress = new Progress();
  const onProgress = (done: number, total: number): void =>
    progress.update(`verifying: ${Math.floor((100 * done) / (total || 1))} %`);
  const reading = {
    cluster: findCluster(options),
    code: options,
    signal: interruption(),
    log: note,
    onProgress,
  };
  await withExportedState(file, reading, async (epoch, { slot, survivor }) => {
    progress.clear();
    if (survivor !== null && !options.uncertified)
      throw new UsageError(`only replica ${survivor} vouches for ${file}: add --uncertified to read it`);
    const outdated = keys && warningOfOutdated(keys, `${options.sealingKey}`, reading.cluster);
    if (outdated) note(`warning: ${outdated}`);
    const state = stateOf(epoch);
    if (state.form === "collections" && path.length === 0) return writeCollections(state, options);
    const count = await writeEntries(state, path, options, keys);
    const proof = survivor === null ? "certified" : "NOT certified";
    note(`${counted(count, "row")} of the ${proof} state after slot ${slot}.`);
  }).finally(() => progress.clear());
}

async function writeCollections(
  { collections }: Extract<ReadState, { form: "collections" }>,
  { format }: RowsOptions,
): Promise<void> {
  const writer = new RowWriter(format, ["collection", "rows"], interruption());
  for (const [name, { collection }] of collections) await writer.add([name, collection.size]);
  await writer.end();
  note("For the rows, add the name of a collection.");
}

/** Reads the entries twice, because the heading must have the members of all values. */
async function writeEntries(
  state: ReadState,
  path: string[],
  options: RowsOptions,
  keys?: LoadedKeyring,
): Promise<number> {
  const found = new EntryColumns(options);
  const signal = interruption();
  let total = 0;
  for (const entry of entriesAt(state, path)) {
    found.see(entry);
    total += 1;
    if (total % TURN_ENTRIES === 0) await setImmediate();
    signal.throwIfAborted();
  }
  const columns = found.chosen();
  const writer = new RowWriter(
    options.format,
    columns.map(([name]) => name),
    signal,
  );
  for (const entry of entriesAt(state, path)) {
    const cells = columns.map(([, cellOf]) => cellOf(entry));
    if (entry.error === undefined)
      await writer.add(keys ? ((await withOpened(cells, keys, (content) => content)) as unknown[]) : cells);
    else note(printable(`${JSON.stringify(entry.key)} cannot be read: ${entry.error}`));
  }
  await writer.end();
  if (writer.count < total) throw new Failure(`the list lacks ${total - writer.count} of ${total} rows`);
  return total;
}
