import type { ClusterDescription } from "@destiny/client/cluster-description";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { type Parameters, versionLevelOf } from "@destiny/core/parameters";
import { RESTORE_TIME } from "@destiny/core/replica/execution/restore-numbers";
import { configuredLimits } from "@destiny/core/replica/state/retention/retention";
import type { Organisation } from "@destiny/core/replica/state/users/organisations";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { mergeNames } from "@destiny/node/genesis/client-names";
import { clusterOf, type Genesis, type GenesisAccessRule, parametersOf } from "@destiny/node/genesis/genesis";
import { auditorsWithoutServer, chooseHistory, historyOf } from "@destiny/node/genesis/history-readers";
import { keysIn, keysOfKind } from "@destiny/node/genesis/key-list";
import { OlderDataError, refuseOlderData, runsOwnService } from "@destiny/node/genesis/older-data";
import { KINDS_IN_QUOTA, quotaOf } from "@destiny/node/genesis/quota";
import { ExportError } from "@destiny/node/host/export/format";
import { hashedCollectionIn } from "@destiny/node/store/hashed-state";
import type { EpochStart } from "@destiny/runtime/program/epoch-terms";
import { describeService, isSameService } from "@destiny/runtime/program/program";
import { portableAccessRules } from "../init/access-file.ts";
import {
  type ClusterPlan,
  type ClusterTerms,
  type InitialCluster,
  initCluster,
} from "../init/init-cluster.ts";
import { CarriedCode, unpackedNameOf } from "./carried-code.ts";
import { readExportFile } from "./export-file.ts";
import type { OnProgress } from "./export-reader.ts";
import type { TreeSource } from "./first-stores.ts";
import type { ExportHead } from "./header-check.ts";
import { type LaterEpochs, laterEpochsOf, withLaterChanges } from "./later-changes.ts";

/** How far an agreed time of a restore may lie before and after this machine's clock. */
const AGREED_TIME_MILLIS = { before: 7 * 86_400_000, after: 300_000 } as const;

/** The first feature level at which a quota lowers the default retentions. */
const LIMITED_RETENTIONS_LEVEL = 6;

/** How an export is restored. */
export interface RestoreOptions {
  readonly file: string;
  /** The cluster that the export must be of. */
  readonly cluster?: ClusterDescription | undefined;
  /** The folder of that cluster's `client.json`, which may have the epochs after the export. */
  readonly clusterFolder?: string | undefined;
  /** The time of the restore that the founders have agreed on; this machine's clock if absent. */
  readonly restoredAt?: number | undefined;
  /**
   * The new cluster. It has the newest feature level. The service and the founding data come
   * from the export. So do the name, the admitted clients and the access rules, unless the plan has them.
   */
  readonly plan: ClusterPlan;
  readonly log: (line: string) => void;
  readonly onProgress?: OnProgress | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The header of an export, with what else a restore knows of the cluster's keys. */
export interface RestoredExport extends ExportHead {
  readonly later: LaterEpochs;
  /** The state's issuing keys by organisation. Empty until the state has been read. */
  readonly issuers: ReadonlyMap<string, Organisation>;
}

/** A cluster that was made of an export. */
export interface RestoredCluster extends InitialCluster {
  readonly from: RestoredExport;
}

/**
 * Makes a cluster with new keys whose state is that of an export. Throws {@link ExportError} or
 * `ConfigurationError`, and then leaves no files.
 */
export async function restoreCluster(options: RestoreOptions): Promise<RestoredCluster> {
  const { from, at, source } = await openExport(options);
  // A founding without an export loads neither the store nor the replica.
  const { writeFirstStores } = await import("./first-stores.ts");
  const start: ClusterPlan["start"] = {
    at,
    write: (directories, genesis) => writeFirstStores(directories, clusterOf(genesis), source),
  };
  const terms = await termsAfter(from.genesis, options.plan, options.log, {
    file: options.file,
    later: from.later.epochs,
  });
  const plan = { ...options.plan, ...terms, start };
  return { ...(await initCluster(plan, options.log, options.signal)), from };
}

/** An export whose header is verified. */
export interface OpenedExport {
  readonly from: RestoredExport;
  /** The field `start` of the genesis of a cluster that begins with this export. */
  readonly at: EpochStart;
  /** Reads and verifies the whole state. */
  readonly source: TreeSource;
}

/** Verifies the header of an export. Throws {@link ExportError} or `ConfigurationError`. */
export async function openExport(options: Omit<RestoreOptions, "plan" | "log">): Promise<OpenedExport> {
  const { file, cluster, onProgress, signal } = options;
  const from = await readExportFile(file, { cluster, signal, isPreview: true });
  const onHead = ({ state }: ExportHead): void => {
    if (state !== from.state) throw new ExportError("it was replaced while it was being read");
  };
  const at = { slot: from.slot, state: toHex(from.state), exportedFrom: from.cluster };
  const issuers = new Map<string, Organisation>();
  const onIssuers = (found: readonly Organisation[]): void => {
    for (const each of found) issuers.set(each.name, each);
  };
  return {
    from: { ...from, issuers, later: await laterEpochsOf(from, cluster, options.clusterFolder) },
    at: { ...at, restoredAt: timeOfRestore(options.restoredAt) },
    source: {
      check(nodes, rootId) {
        if (runsOwnService(from.genesis))
          refuseOlderData(file, { hashedCollection: hashedCollectionIn(nodes, rootId, digestOf) });
      },
      read: (sink, pace, attachmentSink) =>
        readExportFile(file, { onHead, onIssuers, sink, attachmentSink, pace, onProgress, signal }),
    },
  };
}

function timeOfRestore(agreed: number | undefined): number {
  const now = Date.now();
  const time = agreed ?? now;
  if (time < now - AGREED_TIME_MILLIS.before || time > now + AGREED_TIME_MILLIS.after)
    throw new ConfigurationError(
      `--restored-at must lie in the last seven days, and this machine's clock shows ${new Date(now).toISOString()}: agree on the present time`,
    );
  if (time >= RESTORE_TIME.min && time <= RESTORE_TIME.max) return time;
  throw new ConfigurationError(
    `this machine's clock shows ${new Date(now).toISOString()}, and a restored cluster takes its revisions from that clock: set the clock`,
  );
}

/**
 * The settings of a new cluster that continues the exported one: the operator's choices, completed from the
 * old genesis and the `later` epochs. Throws `ConfigurationError` unless the chosen program can run the
 * service. `file` is the export.
 */
export async function termsAfter(
  old: Genesis,
  chosen: ClusterTerms,
  log: RestoreOptions["log"],
  { file, later = [] }: { readonly file?: string | undefined; readonly later?: readonly Genesis[] } = {},
): Promise<ClusterTerms> {
  const terms = withInheritedTerms(chosen, withLaterChanges(old, later));
  if (terms.access?.length === 0)
    throw new ConfigurationError(
      "all clients in the export's access rules were removed later: give new rules with --access FILE",
    );
  return { ...terms, service: await serviceFor(chosen, old, log, file) };
}

/** The service of the new cluster. Throws `ConfigurationError` unless the plan's program can run it. */
async function serviceFor(
  { program }: ClusterTerms,
  old: Genesis,
  log: RestoreOptions["log"],
  file: string | undefined,
): Promise<ClusterPlan["service"]> {
  if (program === undefined && old.service !== undefined && !isSameService(old.service, KEY_VALUE)) {
    throw new ConfigurationError(
      `the export is of ${describeService(old.service)}: name its module with --program FILE${carriedAdvice(old, file)}`,
    );
  }
  if (program === undefined) return old.service;
  if (old.service === undefined)
    log(
      `the export names no service, which usually means the key-value store: ${program} must be what its cluster ran`,
    );
  const { openService } = await import("./open-service.ts");
  // A restore begins an epoch of its own, so the level of the export is no reason for the bridge.
  const parameters = { ...old.parameters, ...inheritedParameters(old, false), storageLevel: undefined };
  try {
    return (await openService({ ...old, parameters }, { program, executesCommands: false, log })).service.id;
  } catch (error) {
    throw error instanceof OlderDataError ? new OlderDataError(file, error.causes) : error;
  }
}

function carriedAdvice(old: Genesis, from: string | undefined): string {
  const carried = new CarriedCode({ from }).of(old);
  if (carried === undefined) return "";
  return (
    `. The export carries that version, with the digest ${carried.digest}. ` +
    `To read it, run destiny versions ${from} --out code. ` +
    `To run it, add --program code/${unpackedNameOf(carried.service)}.json`
  );
}

function withInheritedTerms(plan: ClusterTerms, old: Genesis): ClusterTerms {
  const access = plan.access ?? portableAccessRules(old);
  const parameters = {
    ...quotaOf(old.parameters),
    ...plan.parameters,
    ...inheritedParameters(old, plan.program === undefined),
  };
  return {
    ...plan,
    access,
    founding: old.founding,
    name: plan.name ?? old.name,
    admission: plan.admission ?? admissionOf(old, access),
    clientNames: mergeNames(old.admission.names, plan.clientNames),
    issuers: { ...old.admission.issuers, ...plan.issuers },
    sealingKeys: old.sealingKeys,
    // The old cluster's servers are no members of the new one.
    history: chooseHistory(plan.history, { ...historyOf(old), auditors: auditorsWithoutServer(old) }),
    removedClients: excludedAfter(old),
    parameters: limitsRetentions(old) ? parameters : withFullRetentions(parameters),
  };
}

/** Whether an epoch's quota lowers its default retentions. */
function limitsRetentions(epoch: Genesis): boolean {
  const { storageLevel, featureLevel } = parametersOf(epoch);
  return (storageLevel ?? featureLevel) >= LIMITED_RETENTIONS_LEVEL;
}

/** Names each retention that the quota would lower, so that the new cluster deletes nothing of the export. */
function withFullRetentions(parameters: Partial<Parameters>): Partial<Parameters> {
  const full = configuredLimits({ ...parameters, quotaBytes: undefined });
  const lowered = configuredLimits(parameters);
  const kinds = KINDS_IN_QUOTA.filter((kind) => lowered[kind] < full[kind]);
  const kept = Object.fromEntries(kinds.map((kind) => [kind, full[kind]]));
  return { ...parameters, ...quotaOf({ retention: { ...parameters.retention, ...kept } }) };
}

/**
 * The keys that the new cluster excludes if it admits anyone. Neither a removed key nor the gateway of a lost
 * machine may act under the name that it keeps.
 */
function excludedAfter(old: Genesis): string[] | undefined {
  const { names = {} } = old.admission;
  const excluded = keysIn({ ...old, access: undefined }).filter(({ kind, key, isInForce }) =>
    kind === "gateway" ? key in names : !isInForce,
  );
  return excluded.length === 0 ? undefined : keysOfKind(excluded, "client", "gateway");
}

/** The parameters that a restore fixes: the newest feature level, and those on which the state's content depends. */
export function inheritedParameters(old: Genesis, isStore: boolean): Partial<Parameters> {
  const { pipeline, clientsMax, eventsKept, eventBytesKept, clockTolerance, uncountedCollections } =
    parametersOf(old);
  const optional = Object.entries({ eventsKept, eventBytesKept, clockTolerance, uncountedCollections });
  return {
    pipeline,
    clientsMax,
    treeFrom: 0,
    featureLevel: NEWEST_FEATURE_LEVEL,
    ...(!isStore && { versionLevel: versionLevelOf(old.parameters) }),
    ...Object.fromEntries(optional.filter(([, value]) => value !== undefined)),
  };
}

/**
 * The admitted clients of the new cluster. The old gateways' keys are dropped, because they lie on the lost
 * machines. A gateway's key that an access rule still names is kept.
 */
function admissionOf(old: Genesis, access: readonly GenesisAccessRule[] = []): ClusterPlan["admission"] {
  const { admission } = old;
  if (admission.type === "anyone") return "anyone";
  const dropped = new Set(keysOfKind(keysIn(old), "gateway"));
  for (const { clients } of access) for (const key of clients) dropped.delete(key);
  return admission.clients.filter((key) => !dropped.has(key));
}
