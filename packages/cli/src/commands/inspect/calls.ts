import { type AuditReport, auditHistory } from "@destiny/operator/history/audit";
import { type CodeChoice, loadAuditedServices } from "@destiny/operator/history/audited-service";
import { type CallFilter, CallList, type CallSummary } from "@destiny/operator/reading/call-list";
import { replaceFile } from "@destiny/system/files/replace-file";
import { Command } from "commander";
import { type ClientOptions, findCluster, withClusterOptions } from "../../cluster/find-cluster.ts";
import { withCodeOptions } from "../../options/code-options.ts";
import { repeated } from "../../options/options.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { counted, note } from "../../output/print.ts";
import { Progress } from "../../output/progress.ts";
import { printable } from "../../output/user-text.ts";
import { callColumns } from "../../reading/call-columns.ts";
import { type RowFormat, RowWriter, withFormatOptions } from "../../reading/row-writer.ts";
import { timeArgument } from "../../reading/time-argument.ts";
import { checkStateWritten, describeContinuation, describeFinding, stateOption } from "./audit.ts";

const EXAMPLES = `
Examples:
  destiny calls history --connect client.json --allow-code approved
  destiny calls history --dir cluster --organisation Acme --command pay
  destiny calls history --dir cluster --since 2027-03-01 --before 2027-04-01
  destiny calls history --dir cluster --entry orders o-17 --format csv > o-17.csv

Audits the history offline, and lists its commands, scheduled commands and operations on users as far as it holds.
A call passes all given filters; repeat a filter on names to allow several. A call that did not need the agreed time may have
none: it shows the last time before it, and is listed for every period in which it may have run. Exit status 1 for a
finding, 2 for a filter that names nothing known. The list ends before an epoch that needs a newer Destiny.`;

interface CallsOptions extends Pick<ClientOptions, "dir" | "connect">, CodeChoice, CallFilter {
  readonly from?: string;
  readonly state?: string;
  readonly report?: string;
  readonly format: RowFormat;
}

/** `destiny calls`: lists the verified calls of a history. */
export function callsCommand(): Command {
  const command = new Command("calls")
    .description("list who has called what in a followed history, and with which outcome")
    .argument("<folder>", "the folder that destiny follow has written")
    .option("--caller <id or name>", "only calls of this key, context.caller or named client", repeated)
    .option(
      "--organisation <name>",
      "only calls of its users, its issuer and the keys with its name",
      repeated,
    )
    .option("--user <id>", "only calls of this certified user", repeated)
    .option("--command <name>", "only calls of this command", repeated)
    .option("--since <time>", "only calls from this day or time on; UTC unless it has a zone", timeArgument)
    .option("--before <time>", "only calls before this day or time", timeArgument)
    .option(
      "--entry <path...>",
      "only calls that changed this: a collection and a key, a key of the store, or nested members",
    )
    .option("--failed", "only calls that were refused or have failed")
    .option("--from <export>", "begin with the state of this export, and list the later calls")
    .addOption(stateOption())
    .option("--report <file>", "write the audit's result as JSON, with the names that the history lacks");
  return withClusterOptions(withCodeOptions(withFormatOptions(command)))
    .addHelpText("after", EXAMPLES)
    .action(calls);
}

async function calls(folder: string, options: CallsOptions): Promise<void> {
  const { since, before, format, from, state } = options;
  if (since !== undefined && before !== undefined && since >= before)
    throw new UsageError("--before must be later than --since: for one day, give --before the next day");
  const trusted = findCluster(options);
  const signal = interruption();
  const progress = new Progress();
  const showsEntries = options.entry !== undefined;
  const { names, cellsOf } = callColumns(format, showsEntries);
  const writer = new RowWriter(format, names, signal);
  let untimed = 0;
  const list = new CallList(options, (call) => {
    progress.clear();
    if (call.time === undefined) untimed += 1;
    return writer.add(cellsOf(call));
  });
  try {
    const report = await auditHistory({
      dir: folder,
      cluster: trusted.cluster,
      trusted,
      from,
      state,
      signal,
      log: note,
      observer: list,
      services: async () => loadAuditedServices({ ...options, dir: folder, log: note, showsEntries }),
      onProgress: ({ holdsThrough }) => progress.update(`slot ${holdsThrough}, ${writer.count} calls`),
    }).finally(() => progress.clear());
    await list.showThrough(report.holdsThrough);
    await writer.end();
    if (options.report !== undefined)
      replaceFile(options.report, `${JSON.stringify({ ...report, calls: list.summary })}\n`);
    conclude(folder, report, list.summary, writer.count);
    if (untimed > 0 && (since ?? before) !== undefined)
      note(`${untimed} of them had no agreed time, and may have run outside the period.`);
    for (const line of describeContinuation(report)) note(line);
    checkStateWritten(report, state);
  } finally {
    list.close();
  }
}

function conclude(folder: string, report: AuditReport, summary: CallSummary, count: number): void {
  const { finding, holdsThrough, after, later } = report;
  if (finding !== null) {
    note(describeFinding(folder, finding));
    throw new Failure(`the list is incomplete: the history holds only up to slot ${holdsThrough}`);
  }
  const unknown = printable(summary.unknown.map(({ message }) => message).join("; "));
  // The epochs of a later feature level may have these names.
  if (unknown !== "" && later === null) throw new UsageError(unknown);
  if (unknown !== "") note(`warning: up to slot ${holdsThrough}, ${unknown}`);
  for (const slot of summary.conversions) note(`The upgrade after slot ${slot} has also changed this entry.`);
  const start = after === 0 ? "" : `after slot ${after} and `;
  note(`${counted(count, "call")}, verified ${start}up to slot ${holdsThrough}.`);
}
