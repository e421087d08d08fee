import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Genesis, HistorySetting } from "./genesis.ts";

/** The most auditors of one epoch. */
const AUDITORS_MAX = 256;

/** The parts of the setting that an operator has named. */
export type HistoryChoice = { readonly [Part in keyof HistorySetting]?: HistorySetting[Part] | undefined };

/** The setting of an epoch, also if its description has none. */
export function historyOf({ history }: Pick<Genesis, "history">): HistorySetting {
  return history ?? { readers: "clients", auditors: [] };
}

/** The field `history` of a new cluster, which is closed unless the choice opens it. */
export function firstHistory(choice?: HistoryChoice): Genesis["history"] {
  return chooseHistory(choice, { readers: "auditors", auditors: [] });
}

/** The field `history` after a choice. It is left out for an open history without auditors. */
export function chooseHistory(choice: HistoryChoice = {}, before?: HistorySetting): Genesis["history"] {
  const kept = historyOf({ history: before });
  const { readers = kept.readers, auditors = kept.auditors } = choice;
  if (readers === "clients" && auditors.length === 0) return undefined;
  return { readers, auditors: [...new Set(auditors)].sort() };
}

/** The field `auditorServers` with these entries. It is left out if it is empty. */
export function auditorServersFor(
  entries: readonly (readonly [auditor: string, member: number])[],
): Genesis["auditorServers"] {
  return entries.length > 0 ? Object.fromEntries(entries) : undefined;
}

/** The auditors whose keys are not known to be on a member's server. */
export function auditorsWithoutServer(genesis: Genesis): string[] {
  return historyOf(genesis).auditors.filter((key) => genesis.auditorServers?.[key] === undefined);
}

/** Whether clients are refused the history and the proofs of entries. */
export function isHistoryClosed({ history }: Pick<Genesis, "history">): boolean {
  return history?.readers === "auditors";
}

/** The keys that may read everything: the auditors, and the administrators or else the hosts. */
export function trustedReadersOf(genesis: Genesis): string[] {
  const approvers = genesis.administrators?.keys ?? genesis.replicas.map(({ hostKey }) => hostKey);
  return [...approvers, ...historyOf(genesis).auditors];
}

/** Who may read the history, in words. */
export function describeReaders(genesis: Genesis): string {
  const { length } = historyOf(genesis).auditors;
  const trusted = `administrators${length === 0 ? "" : ` and ${length} auditor${length === 1 ? "" : "s"}`}`;
  if (isHistoryClosed(genesis)) return `closed: only ${trusted} can read it`;
  const who = genesis.admission.type === "anyone" ? "anyone" : "every admitted client";
  const open =
    genesis.access === undefined
      ? `open: ${who} can read all commands, unless a private event has occurred`
      : "open: clients that may read all keys can read all commands";
  return length === 0 ? open : `${open}; ${trusted} always can`;
}

/** Throws {@link ConfigurationError} if the replicas could not enforce the setting. */
export function checkHistory(genesis: Genesis): void {
  const { history, replicas } = genesis;
  checkAuditorServers(genesis);
  if (history === undefined) return;
  if (history.auditors.length > AUDITORS_MAX)
    throw new ConfigurationError(
      `${history.auditors.length} auditors are named, and a cluster can have ${AUDITORS_MAX}`,
    );
  // Each setting has one form, so that a description cannot change without a line for its approvers.
  if (!isDeepStrictEqual(chooseHistory(history), history))
    throw new ConfigurationError(
      '"history" must list each auditor once, in ascending order, and be absent if it is open without auditors',
    );
  const auditors = new Set(history.auditors);
  const owner = replicas.find(({ gatewayKey, hostKey }) => auditors.has(gatewayKey) || auditors.has(hostKey));
  if (owner !== undefined)
    throw new ConfigurationError(
      `a key of replica ${owner.member ?? owner.id} cannot be an auditor: draw the auditor's key with destiny key new`,
    );
}

function checkAuditorServers(genesis: Genesis): void {
  if (genesis.auditorServers === undefined) return;
  const entries = Object.entries(genesis.auditorServers);
  const { auditors } = historyOf(genesis);
  const members = genesis.replicas.map(({ member, id }) => member ?? id);
  const areKnown = entries.every(([key, member]) => auditors.includes(key) && members.includes(member));
  if (areKnown && entries.length > 0) return;
  throw new ConfigurationError('"auditorServers" must name only auditors and members, and must not be empty');
}
