import { administratorsOf } from "@destiny/node/genesis/epoch";
import type { Genesis, HistorySetting } from "@destiny/node/genesis/genesis";
import { auditorServersFor, chooseHistory, historyOf } from "@destiny/node/genesis/history-readers";
import { positionOf } from "@destiny/operator/changes/draft";
import { Command } from "commander";
import { type AuditorOptions, auditorChangesOf } from "../../change/auditor-changes.ts";
import {
  type ChangeOptions,
  memberNumber,
  ownerOption,
  withDraftOptions,
} from "../../change/change-options.ts";
import { beginRun, runChange } from "../../change/run-change.ts";
import { historyText } from "../../cluster/history-text.ts";
import { auditorOption, historyOption } from "../../options/history-options.ts";
import { UsageError } from "../../output/failure.ts";
import { printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny history --dir cluster                            says who can read the history
  destiny history --readers auditors --dir cluster         closes it to clients
  destiny key new auditor.key > auditor.id                 on the auditor's machine; only the id is passed on
  destiny history --add-auditor auditor.id --dir cluster
  destiny history --remove-auditor auditor.id --dir cluster

The history has all commands with their arguments. The setting applies to earlier commands too. An auditor can follow the history and
export the state, and needs no admission as a client for that. A change needs the administrators' approvals.`;

interface HistoryChangeOptions extends AuditorOptions {
  readonly readers?: HistorySetting["readers"];
  readonly onServer?: number;
}

/** `destiny history`: shows or changes who can read the history. */
export function historyCommand(): Command {
  const command = new Command("history")
    .description("show or change who can read the history, and name auditors")
    .addOption(historyOption("--readers", "unchanged"))
    .addOption(auditorOption("--add-auditor"))
    .option(
      "--on-server <member>",
      "the key of --add-auditor is on this member's server, and leaves with that server",
      memberNumber,
    )
    .addOption(auditorOption("--remove-auditor", "a key that stops being an auditor"));
  return withDraftOptions(command.addOption(ownerOption())).addHelpText("after", EXAMPLES).action(history);
}

function history(options: HistoryChangeOptions): Promise<void> {
  const { readers, addAuditor, removeAuditor, onServer } = options;
  if (onServer !== undefined && addAuditor === undefined)
    throw new UsageError("--on-server says where an auditor's key is: name the key with --add-auditor");
  if ((readers ?? addAuditor ?? removeAuditor) === undefined) return show(options);
  return runChange(options, ({ epochs, current }) => {
    const { addedAuditors: added, removedAuditors: removed } = auditorChangesOf(options, epochs);
    const auditors = [...historyOf(current).auditors.filter((key) => !removed.includes(key)), ...added];
    const servers = onServer === undefined ? undefined : serversOf(current, added, onServer);
    return { type: "history", history: chooseHistory({ readers, auditors }, current.history), servers };
  });
}

function serversOf(current: Genesis, auditors: readonly string[], member: number): Genesis["auditorServers"] {
  positionOf(current, member);
  return auditorServersFor(auditors.map((key) => [key, member]));
}

async function show(options: ChangeOptions): Promise<void> {
  const { current } = (await beginRun(options)).survey;
  if (options.json)
    printJson({
      ...historyOf(current),
      auditorServers: current.auditorServers,
      administrators: administratorsOf(current).keys,
    });
  else printLine(historyText(current));
}
