import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { InstanceStatus } from "@destiny/core/ordering/orderer";
import type { TransferProgress } from "@destiny/core/replica/checkpoints/transfer/state-transfer";
import type { TimeStatus } from "@destiny/core/replica/clock/clock-reader";
import type { QuotaStatus } from "@destiny/core/replica/state/quota/quota-status";
import type { BackgroundStatus } from "@destiny/core/replica/wiring/background-status";
import type { IssuerUsage } from "@destiny/core/replica/wiring/replica-status";
import type { CollectionProgress } from "@destiny/core/service/interface/background-work";
import type { CacheUsage } from "@destiny/core/state-tree/hot-nodes";
import type { MoveProgress } from "@destiny/core/state-tree/move";
import { toHex } from "@destiny/core/wire/hex";
import { hasAddon } from "@destiny/crypto/native-addon";
import type { RecentShare } from "@destiny/runtime/determinism/output/function-statistics";
import type { QueryReport } from "@destiny/runtime/realm/query-report";
import type { TrustTier } from "@destiny/signer/connection/subsystem";
import type { ListenAddresses } from "../configuration/replica-settings.ts";
import type { DiskSpace } from "./disk-space.ts";
import type { EpochReport } from "./epoch-facts.ts";
import type { GateStatus } from "./gate-status.ts";
import type { LinkReport, ThroughputLimit } from "./link-report.ts";
import type { LiveQueryReport } from "./live-query-report.ts";
import type { AttachmentStatus, NodeStatus, SignerInForce } from "./node-status.ts";

/** The state of a peer, as one replica sees it. */
export interface PeerReport {
  readonly replica: ReplicaId;
  readonly linked: boolean;
  /** Null while the link is down or not measured. */
  readonly link: LinkReport | null;
  /** Seconds since the last frame from the peer. Peers send at least one frame per second. */
  readonly silentSeconds: number;
  /** Last slot of the global order that the peer reports as executed; null before its first report. */
  readonly executed: number | null;
  /** Slot of the newest stable checkpoint that the peer reports. */
  readonly stable: number | null;
}

/** For how long a replica has made no progress. */
export interface ProgressReport {
  /** For how long commands have waited to be proposed here while no slot has executed. */
  readonly stalledSeconds: number;
  /** For how long a checkpoint of this replica has waited while no checkpoint has become stable. */
  readonly unconfirmedSeconds: number;
  /** Peers that have sent a different digest for a checkpoint since the last stable checkpoint. */
  readonly differingPeers: readonly ReplicaId[];
}

/** Where a replica differs from its peers. Anybody may read a status, so it has no caller, argument or result. */
export interface DisagreementReport {
  /** Whether a call's result differs, or the state at a checkpoint. */
  readonly kind: "result" | "state";
  readonly slot: number;
  /** The numbers of f + 1 members that have another result. Empty for a state. */
  readonly members: readonly number[];
  /** The name of the first differing call's function; null if it is unknown. */
  readonly call: string | null;
}

/** The pending change, as one machine sees it. */
export interface ChangeReport {
  /** The digest that the administrators have approved. */
  readonly digest: string;
  /** How many members are ready, and how many must be; null at a machine that does not execute. */
  readonly ready: number | null;
  readonly required: number | null;
  /** Why this machine is not ready; null if it is ready or not required. */
  readonly unready: string | null;
}

/**
 * The response of `GET /status`: plain JSON, with digests in hex. Replicas are named by their positions in
 * the epoch, and slots of the global order count from the genesis. A replica that has stopped after a
 * disagreement reports no `limit`, `progress`, `time`, `quota` and `importing`.
 */
export interface StatusReport
  extends Partial<Pick<MachineReport, "role" | "engine" | "services" | "outsideRealm" | "isHttpOpen">> {
  readonly replica: ReplicaId;
  /** The number by which operators know the replica. It equals `replica` until a member is removed. */
  readonly member: number;
  readonly epoch?: EpochReport | undefined;
  readonly change?: ChangeReport | null;
  readonly queries?: QueryReport | undefined;
  readonly nearWorkLimit?: readonly RecentShare[] | undefined;
  /** The query with the most watchers first. */
  readonly liveQueries?: readonly LiveQueryReport[] | undefined;
  readonly cluster: string;
  readonly protocol: string;
  /** The number of replicas. */
  readonly n: number;
  /** The number of faulty replicas that the cluster tolerates. */
  readonly f: number;
  /** Number of replicas that a decision needs. */
  readonly quorum: number;
  /** The isolation tier of the trusted signer, as the signer itself reports. */
  readonly trust: TrustTier;
  /** Boot epoch of the trusted signer, which changes when the signer loses its state (hybster.md 10.1). */
  readonly bootEpoch: number;
  /** Whether this replica's signer is external. */
  readonly externalSigner: boolean;
  /** The signer in force for each position. */
  readonly signers: readonly SignerInForce[];
  /** Why this replica's new external signer cannot be admitted yet; null if no approval is missing. */
  readonly awaitedApproval: string | null;
  /** How many signers were admitted again in this epoch, as far as this replica has executed. */
  readonly configuration: number;
  /**
   * The first configuration that contains this replica's current signer; null while the signer awaits
   * admission.
   */
  readonly admittedWith: number | null;
  /**
   * Whether the service is the built-in key-value store, which `/kv/` serves, rather than a custom service.
   */
  readonly keyValue: boolean;
  readonly pid: number;
  readonly uptimeSeconds: number;
  readonly addresses: ListenAddresses;
  /** Peers with a live link. */
  readonly links: readonly ReplicaId[];
  /** Each peer, as this replica sees it. */
  readonly peers: readonly PeerReport[];
  /** What limits this replica's throughput now. */
  readonly limit?: ThroughputLimit;
  /** Last slot of the global order that is executed. */
  readonly executed: number;
  /** Commands executed since the start. */
  readonly commands: number;
  /** Slot of the newest stable checkpoint. */
  readonly stable: number;
  /** Newest checkpoint taken here: two replicas with the same `seq` must have the same `digest`. */
  readonly checkpoint: { readonly seq: number; readonly digest: string | null };
  /**
   * Number of slots by which this replica trails the highest slot that a peer has mentioned; null while too
   * few peers are heard.
   */
  readonly lag: number | null;
  /** Whether a quorum confirms that this replica's state is up to date. Absent up to version 0.9.0. */
  readonly current?: boolean;
  /** Progress of the state transfer, in pages; null if there is no transfer. */
  readonly transfer: TransferProgress | null;
  readonly clients: number;
  /** The credits for calls, and who waits for one. */
  readonly gate?: GateStatus | undefined;
  readonly queuedBytes: number;
  readonly instances: readonly InstanceStatus[];
  /** Counts of refused input from peers and clients, keyed by `peer reason`. */
  readonly refused: Readonly<Record<string, number>>;
  /** Slots from one checkpoint to the next. */
  readonly checkpointPeriod: number;
  /** For how long execution and checkpoints have stood still. */
  readonly progress?: ProgressReport;
  /** The agreed time, and what waits for it. */
  readonly time?: TimeStatus;
  /** The collections whose conversions or indexes are unfinished. */
  readonly conversions: readonly ConversionReport[];
  /** Failures, and the work that runs while no client waits. Absent up to version 0.9.0. */
  readonly background?: BackgroundStatus | undefined;
  /** Present while the data moves into the form of a raised feature level. */
  readonly move?: MoveProgress | undefined;
  /** The size of the state and its limits. */
  readonly quota?: QuotaStatus | undefined;
  /** The cache of the state. `hitRate` is from 0 to 1, or null before any access. */
  readonly cache?: (CacheUsage & { readonly hitRate: number | null }) | undefined;
  /** Whether an unfinished import has closed the store. */
  readonly importing?: boolean | undefined;
  readonly issuers?: readonly IssuerUsage[] | undefined;
  /** The disk of the data folder; null while unknown. */
  readonly disk: DiskSpace | null;
  /** Absent before the first upload. */
  readonly attachments?: AttachmentStatus | undefined;
  /** Whether the native addon is in use. */
  readonly nativeCode: boolean;
  /** Present if the replica has stopped because it differs from its peers. */
  readonly disagreement?: DisagreementReport;
}

/**
 * Anybody who reaches the status port may read a report, so it lacks the keys and errors of failed entries.
 */
export type ConversionReport = Omit<CollectionProgress, "failures">;

/** The fields of a status report that do not come from the replica's `NodeStatus`. */
export interface StatusSurroundings {
  readonly cluster: Digest;
  readonly addresses: ListenAddresses;
  readonly keyValue: boolean;
  readonly silentSeconds: (peer: ReplicaId) => number;
  readonly checkpointPeriod: number;
  readonly progress?: ProgressReport;
  readonly queries?: QueryReport | undefined;
  readonly nearWorkLimit?: readonly RecentShare[] | undefined;
  readonly liveQueries?: readonly LiveQueryReport[] | undefined;
  readonly machine: Pick<
    MachineReport,
    "role" | "isHttpOpen" | "engine" | "services" | "pending" | "unready" | "outsideRealm"
  >;
}

/** Converts a replica's internal status to the public report. */
export function statusReport(
  status: NodeStatus,
  { cluster, addresses, keyValue, silentSeconds, machine, ...more }: StatusSurroundings,
): StatusReport {
  const { replica, protocol, n, f, quorum, tier, bootEpoch, uptimeSeconds, core, peers, misbehaviour } =
    status;
  const { externalSigner, signers, awaitedApproval } = status;
  const { executed, commands, stable, checkpoint, lag, transfer, clients, queuedBytes, instances } = core;
  return {
    replica,
    ...epochFieldsOf(status, machine),
    cluster: toHex(cluster),
    protocol,
    n,
    f,
    quorum,
    trust: tier,
    bootEpoch,
    externalSigner,
    signers,
    awaitedApproval,
    configuration: core.configuration,
    admittedWith: core.admittedWith,
    keyValue,
    nativeCode: hasAddon(),
    pid: process.pid,
    uptimeSeconds: Math.round(uptimeSeconds),
    addresses,
    links: peers.filter(({ linked }) => linked).map(({ peer }) => peer),
    peers: peerReportsOf(status, silentSeconds),
    limit: status.limit,
    executed,
    commands,
    stable,
    checkpoint: { seq: checkpoint.seq, digest: checkpoint.root === null ? null : toHex(checkpoint.root) },
    lag,
    current: core.isCurrent,
    transfer,
    clients,
    gate: status.gate,
    queuedBytes,
    time: core.time,
    quota: core.quota,
    cache: core.cache && { ...core.cache, hitRate: hitRateOf(core.cache) },
    importing: core.importing,
    issuers: core.issuers,
    outsideRealm: machine.outsideRealm,
    disk: status.disk ?? null,
    attachments: status.attachments,
    conversions: (core.conversions ?? []).map(({ failures: _, ...counts }) => counts),
    background: core.background,
    move: core.move,
    instances,
    refused: Object.fromEntries(misbehaviour),
    ...more,
  };
}

function hitRateOf({ hits, misses }: CacheUsage): number | null {
  return hits + misses === 0 ? null : hits / (hits + misses);
}

function peerReportsOf(
  { peers, core }: NodeStatus,
  silentSeconds: (peer: ReplicaId) => number,
): PeerReport[] {
  return peers.map(({ peer, linked, link }) => {
    const { executed = null, stable = null } = core.peers.find((each) => each.peer === peer) ?? {};
    return { replica: peer, linked, link, silentSeconds: silentSeconds(peer), executed, stable };
  });
}

function epochFieldsOf(
  { member, epoch, core }: NodeStatus,
  { role, engine, services, pending, unready, isHttpOpen }: StatusSurroundings["machine"],
): Required<
  Pick<StatusReport, "member" | "role" | "epoch" | "engine" | "services" | "change" | "isHttpOpen">
> {
  const required = core.epoch.pending?.change.required.length ?? null;
  const change = pending && {
    digest: pending.digest,
    ready: required && pending.ready.length,
    required,
    unready,
  };
  return { member, role, epoch, engine, services, change, isHttpOpen };
}
