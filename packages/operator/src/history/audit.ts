import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Digest, SequenceNumber } from "@destiny/core/kernel/ids";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Genesis } from "@destiny/node/genesis/genesis";
import type { GenesisRecord } from "@destiny/node/host/history/records";
import { keptFile, keptNamesOf } from "@destiny/runtime/upgrades/approval/kept-versions";
import { CarriedCode } from "../export/carried-code.ts";
import { checkTarget } from "../export/export-file.ts";
import { saveHandedOverState } from "../export/handed-over-state.ts";
import { type AuditPagesOptions, type AuditProgress, auditPages } from "./audit-pages.ts";
import { type AuditedChange, type AuditedVersion, changesOf, versionsIn } from "./audited-changes.ts";
import { readBeginning } from "./beginning.ts";
import { EpochKeys } from "./epoch-keys.ts";
import { type AuditedServices, EpochReplay } from "./epoch-replay.ts";
import { loadExportedStart, slotsBeforeHistory } from "./exported-start.ts";
import { type Finding, FindingError } from "./finding.ts";
import { HistoryEpochs } from "./history-epochs.ts";
import type { LaterEpoch } from "./later-level.ts";
import { fileNumbersIn, HEAD_FILE } from "./page-files.ts";
import type { ReplayObserver } from "./replay-observer.ts";
import { ScratchNodes } from "./scratch-nodes.ts";

export interface AuditOptions extends Pick<AuditPagesOptions, "dir" | "signal" | "onProgress"> {
  /**
   * The identity of the cluster that the auditor trusts. If absent, the auditor must compare the identity in
   * the report.
   */
  readonly cluster?: Digest | undefined;
  /**
   * That cluster's `client.json`, if the auditor has it. Only this file tells where the keys of an epoch have
   * ceased to count.
   */
  readonly trusted?: ClusterDescription | undefined;
  /** Loads the cluster's program. It gets the configuration of the first epoch that is executed. */
  readonly services: (first: Genesis) => Promise<AuditedServices>;
  /** The path of an export. The audit then takes that state as given, and executes the later slots. */
  readonly from?: string | undefined;
  /** The path for an export of the state with which the audit ends, if a handover vouches for that state. */
  readonly state?: string | undefined;
  readonly observer?: ReplayObserver | undefined;
  readonly log?: ((line: string) => void) | undefined;
}

/** The result of an audit. The history is valid if `finding` is null. */
export interface AuditReport extends AuditProgress {
  /** Null if the folder has no intact genesis. */
  readonly cluster: {
    /** In hexadecimal, as in `client.json`. */
    readonly identity: string;
    /** Whether the auditor has named this cluster. */
    readonly isTrusted: boolean;
    readonly name: string;
    readonly protocol: string;
    readonly service: ServiceId | null;
  } | null;
  /** The last slot of the export's state, with which the audit began; 0 for the genesis. */
  readonly after: SequenceNumber;
  /** The changes of epoch that the folder proves, oldest first. */
  readonly changes: readonly AuditedChange[];
  /** The versions of the service that the audit has run, oldest first. */
  readonly versions: readonly AuditedVersion[];
  /** The epoch before which the audit has ended, because this version lacks its feature level. */
  readonly later: LaterEpoch | null;
  /** The path of the export that the audit has written. */
  readonly state: string | null;
  readonly finding: Finding | null;
}

const EMPTY_REPORT: Omit<AuditReport, "finding"> = {
  cluster: null,
  after: 0,
  changes: [],
  versions: [],
  later: null,
  state: null,
  holdsThrough: 0,
  stateThrough: 0,
  commands: 0,
  checkpoints: 0,
  certificates: 0,
};

/**
 * Audits a follower's folder offline: the genesis, every handover and certificate, that nothing is missing,
 * and that the service computes every certified root. Changes nothing in the folder.
 * @throws ConfigurationError when the folder is no follower's, or the export or the program does not fit the
 * history
 */
export async function auditHistory(options: AuditOptions): Promise<AuditReport> {
  const { dir } = options;
  const isFolder = statSync(dir, { throwIfNoEntry: false })?.isDirectory() === true;
  if (!(isFolder && (existsSync(join(dir, HEAD_FILE)) || fileNumbersIn(dir).length > 0)))
    throw new ConfigurationError(`${dir} has no history: name the folder that a follower has written`);
  if (options.state !== undefined) checkTarget(options.state, "--state");
  let beginning: GenesisRecord;
  try {
    beginning = readBeginning(dir, options.cluster);
  } catch (error) {
    if (error instanceof FindingError) return { ...EMPTY_REPORT, finding: error.finding };
    throw error;
  }
  const epochs = new HistoryEpochs(beginning.identity, options.trusted);
  const { name, protocol, service = null } = epochs.at(0);
  const identity = toHex(digestOf(beginning.identity));
  const cluster = { identity, isTrusted: options.cluster !== undefined, name, protocol, service };
  // An audit from the genesis goes on despite an invalid handover, to verify the slots before it, and
  // `auditPages` reports the handover. An audit from an export stops here.
  const finding = await epochs.read(dir);
  if (finding !== null && options.from !== undefined && epochs.later === null)
    return { ...EMPTY_REPORT, cluster, finding };
  const changed = findChangedCode(dir, epochs);
  if (changed !== null) return { ...EMPTY_REPORT, cluster, finding: changed };
  return { cluster, ...(await executeHistory(epochs, beginning, options)) };
}

function findChangedCode(dir: string, epochs: HistoryEpochs): Finding | null {
  for (const [name, epoch] of keptNamesOf(epochs.all)) {
    try {
      new CarriedCode({ dir }).of(epoch);
    } catch (error) {
      if (!(error instanceof ConfigurationError)) throw error;
      const message = `${error.message}. No code has run. Delete the file, and destiny follow fetches it again.`;
      return { kind: "damaged", message, file: keptFile(name) };
    }
  }
  return null;
}

async function executeHistory(
  epochs: HistoryEpochs,
  { isPartitioned }: GenesisRecord,
  options: AuditOptions,
): Promise<Omit<AuditReport, "cluster">> {
  const { from, signal, observer } = options;
  if (from === undefined) checkBeginsEmpty(epochs);
  const keys = new EpochKeys(epochs, options.log);
  const nodes = new ScratchNodes();
  try {
    const start = from === undefined ? null : await loadExportedStart(from, { epochs, nodes }, signal);
    const { epoch: first = 0, slot: after = 0 } = start ?? {};
    const services = await options.services(epochs.at(first));
    await services.prepare?.(...epochs.all.slice(first));
    const replay = new EpochReplay({ epochs, services, isPartitioned, nodes, start, observer });
    const found = await auditPages({ ...options, epochs, keys, replay, after });
    if (found.finding === null && found.holdsThrough > 0 && found.holdsThrough < after) {
      throw new ConfigurationError(
        `the history ends with slot ${found.holdsThrough}, and ${from} has the state after slot ${after}: follow further, or name an earlier export`,
      );
    }
    const changes = changesOf(epochs, (ended) => ended >= first && ended < replay.unfinished);
    const versions = versionsIn(epochs, {
      first,
      last: Math.min(replay.epoch, epochs.all.length - 1),
      after,
    });
    const holdsThrough = Math.max(found.holdsThrough, after);
    const later = replay.hasReachedLaterLevel ? epochs.later : null;
    const state = found.finding === null ? saveState(options.state, { epochs, replay, nodes }) : null;
    return { ...found, holdsThrough, after, changes, versions, later, state };
  } finally {
    await Promise.all([keys.close(), nodes.close()]);
  }
}

/** Returns the path, if there is one and a handover vouches for the replay's state. */
function saveState(
  path: string | undefined,
  { epochs, replay, nodes }: { epochs: HistoryEpochs; replay: EpochReplay; nodes: ScratchNodes },
): string | null {
  const root = replay.handedOverRoot;
  const handover = epochs.handovers[replay.unfinished - 1];
  if (path === undefined || root === null || handover === undefined) return null;
  const { slot, state } = handover;
  const handovers = epochs.encodedHandovers.slice(0, replay.unfinished);
  saveHandedOverState(path, { identity: epochs.identity, handovers, slot, state }, { nodes, root });
  return path;
}

function checkBeginsEmpty(epochs: HistoryEpochs): void {
  const slot = slotsBeforeHistory(epochs);
  if (slot === 0) return;
  const why =
    epochs.at(0).start === undefined
      ? "was raised to feature level 3"
      : "was made from an export of a cluster";
  throw new ConfigurationError(
    `the history begins after slot ${slot}, where this cluster ${why}: give --from an export of that slot or a later one`,
  );
}
