// The changes of keys that a cluster made after its export, as far as the restoring machine knows them.

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { type ClusterDescription, sealingKeysOf } from "@destiny/client/cluster-description";
import { present } from "@destiny/core/kernel/invariant";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import { handoverFile, hasHandover, readHandover } from "@destiny/node/configuration/chain-files";
import { machineFolders } from "@destiny/node/configuration/machine-folders";
import { FILES } from "@destiny/node/configuration/replica-files";
import { withNames } from "@destiny/node/genesis/client-names";
import { policyTestOf } from "@destiny/node/genesis/client-policy";
import type { Genesis, GenesisClientPolicy } from "@destiny/node/genesis/genesis";
import { historyOf, isHistoryClosed } from "@destiny/node/genesis/history-readers";
import { issuersOf, withIssuers } from "@destiny/node/genesis/issuers";
import { keysIn, keysOfKind, keysOver } from "@destiny/node/genesis/key-list";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";
import { VerifiedEpochs } from "@destiny/node/genesis/verified-epochs";
import { withoutKeys } from "../changes/without-keys.ts";
import { portableAccessRules } from "../init/access-file.ts";
import type { ExportHead } from "./header-check.ts";

/** What is known of the epochs after an export. */
export interface LaterEpochs {
  /** The epochs with verified handovers, and then what `client.json` shows of a still later epoch. */
  readonly epochs: readonly Genesis[];
  /** The last epoch whose keys are all known. */
  readonly knownUntil: number;
  /** The epoch of `client.json`. */
  readonly newest: number;
  /** Whether a replica's folder or its `epochs` was found. A `client.json` alone may be as old as the export. */
  readonly hasReplicaRecord: boolean;
  /** The organisations that count as retired only because `client.json` has none of their keys. */
  readonly absent: readonly string[];
  /** A handover of the epoch after `knownUntil` that was found and not used. */
  readonly unused?: UnusedHandover | undefined;
}

interface UnusedHandover {
  readonly path: string;
  readonly why: string;
}

/**
 * Reads the epochs up to that of `cluster`, from the handovers in `folder` and in the replicas' folders in it.
 * A handover counts only if it continues the export's chain and agrees with `cluster`.
 */
export async function laterEpochsOf(
  head: ExportHead,
  cluster: ClusterDescription,
  folder: string | undefined,
): Promise<LaterEpochs> {
  const exported = head.epochs.length - 1;
  const newest = cluster.epoch ?? 0;
  const folders =
    folder === undefined ? [] : [folder, ...(unlessFailing(() => machineFolders(folder)) ?? [])];
  const chain = new VerifiedEpochs(present(head.epochs[head.epoch], "the export's epoch"), cluster);
  const unused = await extend(chain, folders, newest);
  const epochs = chain.all.filter(({ epoch = 0 }) => epoch > exported);
  const knownUntil = exported + epochs.length;
  const known = { knownUntil, newest, unused, hasReplicaRecord: folders.some(recordsEpochs) };
  if (knownUntil >= newest) return { ...known, epochs, absent: [] };
  const last = epochs.at(-1) ?? head.genesis;
  const absent = absentFrom(cluster, last);
  return { ...known, epochs: [...epochs, shownBy(cluster, last, absent)], absent };
}

/** A replica of the first epoch has no handover yet. */
function recordsEpochs(folder: string): boolean {
  return [FILES.settings, dirname(handoverFile(1))].some((name) => existsSync(join(folder, name)));
}

/** Takes each epoch from any folder that has a valid handover. Returns the handover at which the chain stops. */
async function extend(
  chain: VerifiedEpochs,
  folders: readonly string[],
  newest: number,
): Promise<UnusedHandover | undefined> {
  const next = chain.epoch + 1;
  let unused: UnusedHandover | undefined;
  for (const folder of folders.filter((each) => hasHandover(each, next))) {
    const path = join(folder, handoverFile(next));
    if (next > newest) return { path, why: `client.json is only of epoch ${newest}` };
    const handover = unlessFailing(() => readHandover(folder, next));
    const error = typeof handover === "object" ? await chain.tryExtend({ handovers: [handover] }) : null;
    if (chain.epoch === next) return extend(chain, folders, newest);
    unused ??= { path, why: error?.message ?? "it is damaged or cannot be read" };
  }
  return unused;
}

/**
 * The organisations that had a sealing key, and of which a later `client.json` has no key. That file has
 * administrators, certificates and sealing keys, and no clients.
 */
function absentFrom(cluster: ClusterDescription, last: Genesis): string[] {
  // A saved file may lack the sealing keys.
  if (cluster.sealingKeys === undefined) return [];
  const certificates = cluster.replicas.map(({ fingerprint }) => fingerprint);
  const shown = new Set([...certificates, ...(cluster.administrators?.keys ?? [])]);
  const staying = new Set(keysIn(last).flatMap(({ key, owner }) => (shown.has(key) ? owner : [])));
  const sealing = sealingKeysOf(cluster);
  return [...sealingKeysOf(last).keys()].filter((name) => !sealing.has(name) && !staying.has(name));
}

/** `last` with the changes that a later `client.json` shows. */
function shownBy(cluster: ClusterDescription, last: Genesis, absent: readonly string[]): Genesis {
  const shown = new Set(cluster.replicas.map(({ fingerprint }) => fingerprint));
  const leaving = keysIn(last).filter(({ owner }) => owner !== undefined && absent.includes(owner));
  return {
    ...withoutKeys(last, leaving),
    epoch: cluster.epoch,
    administrators: last.administrators && cluster.administrators,
    replicas: last.replicas.filter(({ certificate }) => shown.has(certificate.fingerprint)),
    sealingKeys: cluster.sealingKeys ?? last.sealingKeys,
  };
}

/**
 * The export's description without the keys that were removed later, and with their replacements. A history that
 * was closed later is closed, and a first quota that was set later applies. A key that replaces none is not taken: a restore may be meant to undo an intruder's
 * changes.
 */
export function withLaterChanges(old: Genesis, later: readonly Genesis[]): Genesis {
  const last = later.at(-1);
  if (last === undefined) return old;
  const ended = keysOver([old, ...later]).filter(({ isInForce }) => !isInForce);
  const rest = withoutKeys({ ...old, access: portableAccessRules(old) }, ended);
  const issuers = [...issuersOf(last.admission)].filter(([name]) => issuersOf(old.admission).has(name));
  const sealingKeys = last.sealingKeys?.filter(({ organisation }) => sealingKeysOf(old).has(organisation));
  const clients = clientsAfter(old, rest.admission, last);
  const quotaBytes = old.parameters.quotaBytes ?? last.parameters.quotaBytes;
  return {
    ...rest,
    parameters: { ...old.parameters, ...(quotaBytes !== undefined && { quotaBytes }) },
    history: isHistoryClosed(last) ? { ...historyOf(rest), readers: "auditors" } : rest.history,
    admission: withIssuers(clients, Object.fromEntries(issuers)),
    sealingKeys: mergeSealingKeys(sealingKeys),
  };
}

/** A later client replaces a removed one that had the same name. */
function clientsAfter(old: Genesis, rest: GenesisClientPolicy, last: Genesis): GenesisClientPolicy {
  const { names: before = {} } = old.admission;
  const { names: after = {} } = last.admission;
  const isAdmitted = policyTestOf(last.admission);
  const inForce = (genesis: Genesis): string[] =>
    keysOfKind(keysIn(genesis), "client").filter(policyTestOf(genesis.admission));
  const replaced = new Set(inForce(old).flatMap((key) => (isAdmitted(key) ? [] : (before[key] ?? []))));
  const successors = inForce(last).filter((key) => replaced.has(after[key] ?? ""));
  const named = new Set([...Object.keys(before), ...successors]);
  const names = Object.fromEntries(Object.entries(after).filter(([key]) => named.has(key)));
  if (rest.type === "list")
    return withNames({ type: "list", clients: [...new Set([...rest.clients, ...successors])] }, names);
  if (last.admission.type === "anyone") return withNames(rest, names);
  const gateways = keysOfKind(keysIn(old), "gateway").filter(isAdmitted);
  return withNames({ type: "list", clients: [...gateways, ...inForce(last)] }, names);
}
