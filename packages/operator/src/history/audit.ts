import { existsSync, mkdtempDisposableSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Digest, SequenceNumber } from "@destiny/core/kernel/ids";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { OlderDataError } from "@destiny/node/genesis/older-data";
import { slotsBeforeHistory } from "@destiny/node/genesis/recorded-history";
import type { GenesisRecord } from "@destiny/node/host/history/records";
import { keptFile, keptNamesOf } from "@destiny/runtime/upgrades/approval/kept-versions";
import { CarriedCode } from "../export/carried-code.ts";
import { checkTarget } from "../export/export-file.ts";
import { saveHandedOverState } from "../export/handed-over-state.ts";
import { type AuditPagesOptions, auditPages } from "./audit-pages.ts";
import {
  type AuditOutcome,
  type AuditReport,
  type BridgeReport,
  EMPTY_OUTCOME,
  joinParts,
} from "./audit-report.ts";
import { changesOf, versionsIn } from "./audited-changes.ts";
import { readBeginning } from "./beginning.ts";
import { EpochKeys } from "./epoch-keys.ts";
import { type AuditedServices, EpochReplay, type EpochReplayOptions } from "./epoch-replay.ts";
import { loadExportedStart } from "./exported-start.ts";
import { type Finding, FindingError } from "./finding.ts";
import { HistoryEpochs } from "./history-epochs.ts";
import { isBridged, isForBridge, refuseOlderState } from "./needs-bridge.ts";
import { fileNumbersIn, HEAD_FILE } from "./page-files.ts";
import type { ReplayNodes } from "./replay-nodes.ts";
import type { ReplayObserver, SavedStart } from "./replay-observer.ts";
import { ScratchNodes } from "./scratch-nodes.ts";

/** Has the bridge run the same audit, with `state` as its option of that name. */
export type AuditBridge = (state: string | undefined) => Promise<BridgeReport>;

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
  /** Without it, an audit only verifies the certificates of a history that needs the bridge. */
  readonly bridge?: AuditBridge | undefined;
  readonly observer?: ReplayObserver | undefined;
  readonly log?: ((line: string) => void) | undefined;
}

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
    if (error instanceof FindingError) return { ...EMPTY_OUTCOME, cluster: null, finding: error.finding };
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
    return { ...EMPTY_OUTCOME, cluster, finding };
  const changed = findChangedCode(dir, epochs);
  if (changed !== null) return { ...EMPTY_OUTCOME, cluster, finding: changed };
  await using keys = new EpochKeys(epochs, options.log);
  const { isPartitioned } = beginning;
  return { ...(await executeHistory({ ...options, epochs, keys, isPartitioned })), cluster };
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

/** What all parts of an audit work with. */
interface Audit extends AuditOptions, Pick<GenesisRecord, "isPartitioned"> {
  readonly epochs: HistoryEpochs;
  readonly keys: EpochKeys;
}

/** Executes the history from the genesis or the export on, with the bridge's help if that is needed. */
async function executeHistory(audit: Audit): Promise<AuditOutcome> {
  await using nodes = new ScratchNodes();
  const { from, epochs, signal, bridge } = audit;
  if (from === undefined) checkBeginsEmpty(epochs);
  const start = from === undefined ? null : await loadExportedStart(from, { epochs, nodes }, signal);
  let services: AuditedServices;
  try {
    services = await loadServices(audit, nodes, start);
  } catch (error) {
    if (bridge !== undefined && isForBridge(error)) return await executeWithBridge(audit, bridge);
    if (error instanceof OlderDataError) return await verifyOnly(audit, start?.slot ?? 0, error);
    throw error;
  }
  return await executeRest(audit, { services, nodes, start });
}

/** Throws `OlderDataError` if the state or an epoch from there on needs the bridge. */
async function loadServices(
  audit: Audit,
  nodes: ScratchNodes,
  start: SavedStart | null,
): Promise<AuditedServices> {
  const first = audit.epochs.at(start?.epoch ?? 0);
  if (start !== null) refuseOlderState(first, nodes, start.rootId);
  const services = await audit.services(first);
  await services.prepare?.(...audit.epochs.all.slice(start?.epoch ?? 0));
  return services;
}

/** The bridge executes all epochs that it can. The handover that ends the last of them vouches for its state. */
async function executeWithBridge(audit: Audit, bridge: AuditBridge): Promise<AuditOutcome> {
  const { epochs, signal } = audit;
  using folder = mkdtempDisposableSync(join(tmpdir(), "destiny-audit-"));
  const handsOver = !epochs.all.every(isBridged);
  const bridged = await bridge(handsOver ? join(folder.path, "state.export") : audit.state);
  if (!handsOver || bridged.later === null || bridged.state === null) {
    const ownFields = { bridgedThrough: bridged.holdsThrough, unexecuted: null, later: null };
    return { ...bridged, ...ownFields, state: handsOver ? null : bridged.state };
  }
  await using nodes = new ScratchNodes();
  const start = await loadExportedStart(bridged.state, { epochs, nodes }, signal);
  const services = await loadServices(audit, nodes, start);
  return joinParts(bridged, await executeRest(audit, { services, nodes, start }));
}

async function verifyOnly(
  audit: Audit,
  after: SequenceNumber,
  { causes }: OlderDataError,
): Promise<AuditOutcome> {
  const { holdsThrough: last, certificates, finding } = await auditPages({ ...audit, replay: null, after });
  const unexecuted = last > after ? { first: after + 1, last, causes } : null;
  const changes = changesOf(audit.epochs, () => false);
  checkReachesExport(audit, { holdsThrough: last, finding }, after);
  return { ...EMPTY_OUTCOME, holdsThrough: after, after, certificates, changes, unexecuted, finding };
}

async function executeRest(
  audit: Audit,
  parts: Pick<EpochReplayOptions, "services" | "nodes" | "start">,
): Promise<AuditOutcome> {
  const { epochs } = audit;
  const { epoch: first = 0, slot: after = 0 } = parts.start ?? {};
  const replay = new EpochReplay({ ...audit, ...parts });
  const found = await auditPages({ ...audit, replay, after });
  checkReachesExport(audit, found, after);
  return {
    ...EMPTY_OUTCOME,
    ...found,
    holdsThrough: Math.max(found.holdsThrough, after),
    after,
    changes: changesOf(epochs, (ended) => ended >= first && ended < replay.unfinished),
    versions: versionsIn(epochs, { first, last: Math.min(replay.epoch, epochs.all.length - 1), after }),
    later: replay.hasReachedLaterLevel ? epochs.later : null,
    state: found.finding === null ? saveState(audit, replay, parts.nodes) : null,
  };
}

function checkReachesExport(
  { from }: Audit,
  { holdsThrough, finding }: Pick<AuditOutcome, "holdsThrough" | "finding">,
  after: SequenceNumber,
): void {
  if (finding !== null || holdsThrough === 0 || holdsThrough >= after) return;
  throw new ConfigurationError(
    `the history ends with slot ${holdsThrough}, and ${from} has the state after slot ${after}: follow further, or name an earlier export`,
  );
}

/** Returns the path, if there is one and a handover vouches for the replay's state. */
function saveState({ state: path, epochs }: Audit, replay: EpochReplay, nodes: ReplayNodes): string | null {
  const root = replay.handedOverRoot;
  const handover = epochs.handovers[replay.unfinished - 1];
  if (path === undefined || root === null || handover === undefined) return null;
  const { slot, state } = handover;
  const handovers = epochs.encodedHandovers.slice(0, replay.unfinished);
  saveHandedOverState(path, { identity: epochs.identity, handovers, slot, state }, { nodes, root });
  return path;
}

function checkBeginsEmpty(epochs: HistoryEpochs): void {
  const slot = slotsBeforeHistory(epochs.all);
  if (slot === 0) return;
  const why =
    epochs.at(0).start === undefined ? "began to record it" : "was made from an export of a cluster";
  throw new ConfigurationError(
    `the history begins after slot ${slot}, where this cluster ${why}: give --from an export of that slot or a later one`,
  );
}
