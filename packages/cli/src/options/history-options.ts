import { HISTORY_READERS, type HistorySetting } from "@destiny/node/genesis/genesis";
import type { HistoryChoice } from "@destiny/node/genesis/history-readers";
import { InvalidArgumentError, Option } from "commander";
import { readClientIds } from "../change/client-ids.ts";
import { repeated } from "./options.ts";

/** The options that say who reads the history of a new cluster. */
export interface HistoryOptions {
  readonly history?: HistorySetting["readers"];
  readonly auditor?: readonly string[];
}

/** `--history`, or another flag that names the history's readers. */
export function historyOption(flag = "--history", usual = "auditors"): Option {
  return new Option(
    `${flag} <readers>`,
    `who can read all commands and their arguments, beside administrators: clients, or only auditors (default: ${usual})`,
  ).argParser((text) => {
    const readers = HISTORY_READERS.find((word) => word === text.trim().toLowerCase());
    if (readers === undefined) throw new InvalidArgumentError(`Give ${HISTORY_READERS.join(" or ")}.`);
    return readers;
  });
}

/** `--auditor`, or another repeatable flag that names auditors. */
export function auditorOption(
  flag = "--auditor",
  meaning = "a key that can read the history and export the state, but approves nothing",
): Option {
  return new Option(`${flag} <key>`, `${meaning}: an id, a file of ids or a key file; repeatable`).argParser(
    repeated,
  );
}

/** Reads the files that the options name. */
export function historyChoiceOf({ history, auditor }: HistoryOptions): HistoryChoice {
  return { readers: history, auditors: auditor && readClientIds(auditor) };
}
