import { administratorsOf } from "@destiny/node/genesis/epoch";
import type { HistorySetting } from "@destiny/node/genesis/genesis";
import { chooseHistory, historyOf } from "@destiny/node/genesis/history-readers";
import { Command } from "commander";
import { type ChangeOptions, withDraftOptions } from "../change/change-options.ts";
import { readClientIds } from "../change/client-ids.ts";
import { beginRun, runChange } from "../change/run-change.ts";
import { historyText } from "../cluster/history-text.ts";
import { UsageError } from "../output/failure.ts";
import { printJson, printLine } from "../output/print.ts";
import { auditorOption, historyOption } from "./history-options.ts";

const EXAMPLES = `
Examples:
  destiny history --dir cluster                            says who can read the history
  destiny history --readers auditors --dir cluster         closes it to clients
  destiny key new auditor.key > auditor.id                 on the auditor's machine; only the id is passed on
  destiny history --add-auditor auditor.id --dir cluster
  destiny history --remove-auditor auditor.id --dir cluster

The history has all commands with their arguments. The setting applies to earlier commands too. An auditor can follow the history and
export the state, and needs no admission as a client for that. A change needs feature level 6 and the administrators' approvals.`;

interface HistoryChangeOptions extends ChangeOptions {
  readonly readers?: HistorySetting["readers"];
  readonly addAuditor?: readonly string[];
  readonly removeAuditor?: readonly string[];
}

/** `destiny history`: shows or changes who can read the history. */
export function historyCommand(): Command {
  const command = new Command("history")
    .description("show or change who can read the history, and name auditors")
    .addOption(historyOption("--readers", "unchanged"))
    .addOption(auditorOption("--add-auditor"))
    .addOption(auditorOption("--remove-auditor", "a key that stops being an auditor"));
  return withDraftOptions(command).addHelpText("after", EXAMPLES).action(history);
}

function history(options: HistoryChangeOptions): Promise<void> {
  const { readers, addAuditor, removeAuditor } = options;
  if ((readers ?? addAuditor ?? removeAuditor) === undefined) return show(options);
  const [added, removed] = [readClientIds(addAuditor ?? []), readClientIds(removeAuditor ?? [])];
  const both = added.find((key) => removed.includes(key));
  if (both !== undefined) throw new UsageError(`${both} is both added and removed: name it once`);
  return runChange(options, ({ epochs, current }) => {
    // A former auditor is accepted, so that an interrupted command can be repeated.
    const unknown = removed.find((key) => !epochs.some((epoch) => historyOf(epoch).auditors.includes(key)));
    if (unknown !== undefined)
      throw new UsageError(`${unknown} is no auditor: destiny history lists the auditors`);
    const auditors = [...historyOf(current).auditors.filter((key) => !removed.includes(key)), ...added];
    return { type: "history", history: chooseHistory({ readers, auditors }, current.history) };
  });
}

async function show(options: ChangeOptions): Promise<void> {
  const { current } = (await beginRun(options)).survey;
  if (options.json) printJson({ ...historyOf(current), administrators: administratorsOf(current).keys });
  else printLine(historyText(current));
}
