import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { ReplicaStatus } from "@destiny/core/replica/replica";
import type { TrustTier } from "@destiny/signer/connection/subsystem";
import type { StoreStatistics } from "../store/store-types.ts";
import type { ClientServerStatistics } from "../transport/clients/options.ts";
import type { PeerStatistics } from "../transport/mesh/options.ts";
import type { DiskSpace } from "./disk-space.ts";
import type { EpochReport } from "./epoch-facts.ts";
import type { GateStatus } from "./gate-status.ts";
import type { LinkReport, ThroughputLimit } from "./link-report.ts";

/** The signer that is in force for a member, as far as the reporting replica has executed. */
export interface SignerInForce {
  readonly bootEpoch: number;
  /**
   * Whether the configuration calls the signer external, so that a new one needs the administrators'
   * approval.
   */
  readonly external: boolean;
}

/** The totals for one peer, and the measurements of the present link. */
export interface PeerStatus extends PeerStatistics {
  readonly link: LinkReport | null;
}

/** The attachments that are neither erased nor expired, and what one replica's disk lacks of them. */
export interface AttachmentStatus {
  readonly count: number;
  readonly bytes: number;
  readonly missing: number;
  /** Those of the missing that all other members lack too. */
  readonly lost: number;
  /** The damaged files that this process has found. */
  readonly damaged: number;
}

/** The status of a running replica, for operators, metrics and tests. */
export interface NodeStatus {
  /** The position in the epoch. */
  readonly replica: ReplicaId;
  /** The number by which operators know the replica. */
  readonly member: number;
  readonly epoch: EpochReport;
  readonly protocol: string;
  /** The number of replicas. */
  readonly n: number;
  /** The number of faulty replicas that the cluster tolerates. */
  readonly f: number;
  /** Number of replicas that a decision takes. */
  readonly quorum: number;
  /** How well the trusted subsystem is separated from its host, as the subsystem itself reports. */
  readonly tier: TrustTier;
  /** The boot epoch of the trusted subsystem (hybster.md 10.1). */
  readonly bootEpoch: number;
  /** Whether this replica's signer is external. */
  readonly externalSigner: boolean;
  /** The signer that is in force for each member, by position. */
  readonly signers: readonly SignerInForce[];
  /**
   * Why this replica's new external signer cannot be admitted yet, as a sentence for operators; null if no
   * approval is missing.
   */
  readonly awaitedApproval: string | null;
  readonly uptimeSeconds: number;
  /** The core's status. Its slots of the global order count from the genesis. */
  readonly core: ReplicaStatus;
  /** The links to the other members. Guests are not listed. */
  readonly peers: readonly PeerStatus[];
  readonly limit: ThroughputLimit;
  readonly clients: ClientServerStatistics;
  /** Absent while the machine is no member. */
  readonly gate?: GateStatus | undefined;
  readonly store: StoreStatistics;
  readonly disk?: DiskSpace | null;
  readonly attachments?: AttachmentStatus | undefined;
  /** Number of effects that wait for the disk. */
  readonly held: number;
  /** Counts of refused input from peers, under the key "<peer> <reason>". */
  readonly misbehaviour: ReadonlyMap<string, number>;
}
