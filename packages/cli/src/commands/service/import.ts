import { setTimeout } from "node:timers/promises";
import { withImportTarget } from "@destiny/node/process/gateway/import-target";
import { Command, Option } from "commander";
import {
  type ClientOptions,
  certificateOf,
  descriptionPath,
  findCluster,
  seedOf,
  withClientOptions,
} from "../../cluster/find-cluster.ts";
import { keepClientFile } from "../../cluster/keep-client-file.ts";
import { hasDeadline } from "../../cluster/use-connection.ts";
import { ALL_DOUBTS, DOUBTS } from "../../import/doubts.ts";
import { type Imported, type ImportOptions, importFile, previewFile } from "../../import/import-file.ts";
import type { CheckedFile, Reporter } from "../../import/reading/check-file.ts";
import type { Wait } from "../../import/sending/import-calls.ts";
import { acceptOption } from "../../options/accept-option.ts";
import { jsonOption, repeated } from "../../options/options.ts";
import { matching, withReadingOptions } from "../../options/reading-options.ts";
import { EXIT, Failure, UsageError } from "../../output/failure.ts";
import { invocation } from "../../output/invocation.ts";
import { counted, note, printJson, printLine } from "../../output/print.ts";
import { Progress } from "../../output/progress.ts";
import { printable, safeJson, write } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny import customers.csv --command add --dir cluster --key clerk.key
  destiny import kunden.csv --command add --decimal comma --dates dmy --column Nummer=id --dir cluster
  destiny import payments.csv --command pay --identity invoice --skip-imported --dir cluster
  destiny import orders.jsonl --command addOrders --dry-run --dir cluster

The command takes one row or a list of rows, and its schema gives the columns their types. After an interruption, run the same command
again within seven days: each row executes once. The import waits for a cluster that stops answering, unless you give --deadline.
Rows that were imported before need --skip-imported or --repeat-imported. They are recognised in the same folder for everybody. They
are also recognised anywhere for 30 days: for the same caller, keys of one name, and an organisation's users with the command's role.
Exit status 2 if the file has a mistake or a doubt or needs that choice, and 1 if rows are refused or uncertain or the import has stopped.

A doubt stops the import before anything is sent. These kinds of --accept send:
${ALL_DOUBTS.map((kind) => `  ${kind.padEnd(17)}${DOUBTS[kind]}`).join("\n")}`;

const RETRY_MILLIS = 1_000;
const LOGGED_UPDATE_MILLIS = 5_000;

interface Options extends ClientOptions, ImportOptions {
  readonly dryRun?: true;
  readonly json?: true;
}

/** `destiny import`: gives the rows of a file to a command of the service. */
export function importCommand(): Command {
  const command = new Command("import")
    .description("give the rows of a CSV or JSON Lines file to a command of the service")
    .argument("<file>", "CSV with a header, or JSON Lines")
    .option("--command <name>", "the command that gets the rows")
    .option("--dry-run", "check the file and print its rows as JSON Lines; send nothing")
    .addOption(acceptOption(ALL_DOUBTS, "send the rows that have these kinds of doubts, with commas"))
    .option(
      "--identity <columns>",
      "the columns that identify a row, with commas (default: all its values)",
      repeated,
    )
    .option("--skip-imported", "leave out the rows that were imported before")
    .addOption(
      new Option("--repeat-imported", "execute the rows that were imported before again").conflicts(
        "skipImported",
      ),
    )
    .option("--list", "send lists of rows to a command that has no schema")
    .option(
      "--name <name>",
      "begin or continue a separate import, such as that of next month's file",
      matching(/^[\w-]{1,64}$/, "up to 64 letters, digits and hyphens"),
    )
    .option(
      "--out <folder>",
      "where the progress, the refused rows and the notes of imported rows are kept (default: beside the file)",
    )
    .option(
      "--service-version <version>",
      "the version that the cluster must run; lets an import continue after an upgrade",
    )
    .addOption(jsonOption().conflicts("dryRun"))
    .addHelpText("after", EXAMPLES);
  return withClientOptions(withReadingOptions(command)).action(run);
}

async function run(path: string, options: Options, command: Command): Promise<void> {
  const cluster = findCluster(options);
  const seed = seedOf(options);
  if (seed === undefined)
    throw new UsageError(
      "an import needs a key with which it can continue: give --key FILE, which destiny key new FILE makes",
    );
  const deadlineMillis = Math.ceil(options.deadline * 1_000);
  const connection = {
    cluster,
    seed,
    certificate: certificateOf(options),
    deadlineMillis,
    connectMillis: deadlineMillis,
    onEpoch: keepClientFile(descriptionPath(options)),
    log: note,
    ...(options.coordinator !== undefined && { coordinator: options.coordinator }),
  };
  const progress = new Progress();
  const reporter = reporterOf(progress);
  try {
    await withImportTarget(connection, async (target) => {
      const wait = waitOf(reporter, hasDeadline(command) ? deadlineMillis : Number.POSITIVE_INFINITY);
      if (options.dryRun)
        return await printRows(await previewFile(path, options, { target, reporter, wait }));
      const result = await importFile(path, options, { target, reporter, wait });
      progress.clear();
      printResult(result, options);
    });
  } catch (error) {
    // A message may quote the file or the service.
    if (error instanceof UsageError || error instanceof Failure) error.message = printable(error.message);
    throw error;
  } finally {
    progress.clear();
  }
}

async function printRows(file: CheckedFile): Promise<void> {
  for await (const rows of file.rows()) await write(rows.map(({ value }) => `${safeJson(value)}\n`).join(""));
}

function printResult(result: Imported, { json }: Options): void {
  const { imported, importedNow, skipped, uncertain, repeated, refused, refusedFile } = result;
  const others = [
    [imported - importedNow, "imported by an earlier run"],
    [importedNow === imported ? repeated : 0, "sent although imported before"],
    [skipped, "skipped as imported before"],
    [uncertain, "skipped as perhaps imported (finish their import, or look them up in the service)"],
    [refused, `refused: correct ${refusedFile}, which has the reasons, and import that file`],
  ].flatMap(([count, words]) => (count === 0 ? [] : `${count} ${words}`));
  if (json) printJson(result);
  else printLine([`${counted(importedNow, "row")} imported`, ...others].join(", "));
  if (refused + uncertain > 0) invocation().exitCode = EXIT.failed;
}

function reporterOf(progress: Progress): Reporter {
  let loggedAt = performance.now();
  return {
    line: (text) => progress.line(printable(text)),
    update(text) {
      if (performance.now() - loggedAt < LOGGED_UPDATE_MILLIS) return progress.update(text);
      loggedAt = performance.now();
      progress.stage(text);
    },
  };
}

function waitOf(reporter: Reporter, millisMax: number): Wait {
  let reported: number | undefined;
  return async (reason, since) => {
    if (Date.now() - since >= millisMax) throw new Failure(reason);
    if (reported !== since) reporter.line(`waiting: ${reason}`);
    reported = since;
    await setTimeout(RETRY_MILLIS);
  };
}
