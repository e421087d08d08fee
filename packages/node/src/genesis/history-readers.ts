import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { rulesOf } from "@destiny/core/kernel/rules";
import { type Genesis, type HistorySetting, parametersOf } from "./genesis.ts";

/** The most auditors of one epoch. */
export const AUDITORS_MAX = 256;

/** The parts of the setting that an operator has named. */
export type HistoryChoice = { readonly [Part in keyof HistorySetting]?: HistorySetting[Part] | undefined };

/** The setting of an epoch, also if its description has none. */
export function historyOf({ history }: Pick<Genesis, "history">): HistorySetting {
  return history ?? { readers: "clients", auditors: [] };
}

/** The field `history` after a choice. The default is left out, so that earlier versions read the genesis. */
export function chooseHistory(choice: HistoryChoice = {}, before?: HistorySetting): Genesis["history"] {
  const kept = historyOf({ history: before });
  const { readers = kept.readers, auditors = kept.auditors } = choice;
  if (readers === "clients" && auditors.length === 0) return undefined;
  return { readers, auditors: [...new Set(auditors)].sort() };
}

/** Who may read the history, in words. */
export function describeReaders({ readers, auditors }: HistorySetting): string {
  const count = auditors.length === 1 ? "1 auditor" : `${auditors.length} auditors`;
  if (readers === "auditors")
    return `closed: only administrators${auditors.length === 0 ? "" : ` and ${count}`} can read it`;
  const open = "open: clients can read all commands, unless access rules or a private event prevent it";
  return auditors.length === 0 ? open : `${open}; administrators and ${count} always can`;
}

/** Throws {@link ConfigurationError} if the replicas could not enforce the setting. */
export function checkHistory(genesis: Genesis): void {
  const { history, replicas } = genesis;
  if (history === undefined) return;
  const { level, historyReaders } = rulesOf(parametersOf(genesis));
  if (!historyReaders)
    throw new ConfigurationError(
      `a closed history and auditors need feature level 6, and the cluster has level ${level}: ` +
        "raise the level with destiny upgrade, and then use destiny history",
    );
  if (history.auditors.length > AUDITORS_MAX)
    throw new ConfigurationError(
      `${history.auditors.length} auditors are named, and a cluster can have ${AUDITORS_MAX}`,
    );
  const auditors = new Set(history.auditors);
  const owner = replicas.find(({ gatewayKey, hostKey }) => auditors.has(gatewayKey) || auditors.has(hostKey));
  if (owner !== undefined)
    throw new ConfigurationError(
      `a key of replica ${owner.member ?? owner.id} cannot be an auditor: draw the auditor's key with destiny key new`,
    );
}
