import type { ClusterDescription } from "@destiny/client/cluster-description";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { RESTORE_TIME } from "@destiny/core/replica/execution/restore-numbers";
import type { Organisation } from "@destiny/core/replica/state/users/organisations";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { OlderDataError, refuseOlderData, runsOwnService } from "@destiny/node/genesis/older-data";
import { ExportError } from "@destiny/node/host/export/format";
import { hashedCollectionIn } from "@destiny/node/store/hashed-state";
import type { EpochStart } from "@destiny/runtime/program/epoch-terms";
import { describeService, isSameService } from "@destiny/runtime/program/program";
import { type ClusterPlan, type InitialCluster, initCluster } from "../init/init-cluster.ts";
import { isPinnedProgram } from "../init/pinned-program.ts";
import { CarriedCode, unpackedNameOf } from "./carried-code.ts";
import { readExportFile } from "./export-file.ts";
import type { OnProgress } from "./export-reader.ts";
import type { TreeSource } from "./first-stores.ts";
import type { ExportHead } from "./header-check.ts";
import { type InheritedPlan, inheritedPlan } from "./inherited-plan.ts";
import { type LaterEpochs, laterEpochsOf } from "./later-changes.ts";
import { decidedEpoch, type RestoreDecisions } from "./restore-decisions.ts";

/** How far an agreed time of a restore may lie before and after this machine's clock. */
const AGREED_TIME_MILLIS = { before: 7 * 86_400_000, after: 300_000 } as const;

/** How an export is restored. */
export interface RestoreOptions {
  readonly file: string;
  /** The cluster that the export must be of. */
  readonly cluster: ClusterDescription;
  /** The folder of that cluster's `client.json`, which may have the epochs after the export. */
  readonly clusterFolder?: string | undefined;
  /** The time of the restore that the founders have agreed on; this machine's clock if absent. */
  readonly restoredAt?: number | undefined;
  /** The new cluster's folder, and the settings in which it differs from the exported cluster. */
  readonly plan: RestoreDecisions & Pick<ClusterPlan, "directory">;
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
  const terms = await termsAfter(from, options.plan, options.log, options.file);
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
 * export in `file`. Throws `ConfigurationError` for a missing decision, and unless the chosen program can run
 * the service.
 */
export async function termsAfter(
  { genesis, epochs, later }: Pick<RestoredExport, "genesis" | "epochs" | "later">,
  chosen: RestoreDecisions,
  log: RestoreOptions["log"],
  file?: string,
): Promise<InheritedPlan> {
  const terms = inheritedPlan(epochs.with(-1, decidedEpoch(genesis, later, chosen)), chosen);
  if (terms.access?.length === 0)
    throw new ConfigurationError(
      "no client of the export's access rules is left: give new rules with --access FILE",
    );
  const service = await serviceFor(terms, genesis, log, file);
  checkPin(chosen, genesis, file);
  return { ...terms, service };
}

/** The service of the new cluster. Throws `ConfigurationError` unless the plan's program can run it. */
async function serviceFor(
  { program, parameters: inherited }: InheritedPlan,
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
  const parameters = { ...old.parameters, ...inherited, storageLevel: undefined };
  try {
    return (await openService({ ...old, parameters }, { program, executesCommands: false, log })).service.id;
  } catch (error) {
    throw error instanceof OlderDataError ? new OlderDataError(file, error.causes) : error;
  }
}

function checkPin({ program, pinProgram }: RestoreDecisions, old: Genesis, file: string | undefined): void {
  if (program === undefined || pinProgram !== undefined || isPinnedProgram(old, program)) return;
  throw new ConfigurationError(
    `the exported cluster has approved the program with the digest ${old.programDigest}, and ${program} is another: ` +
      `name the approved program, or approve this one with --pin-program${carriedAdvice(old, file)}`,
  );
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
