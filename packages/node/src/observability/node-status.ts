import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { ReplicaStatus } from "@destiny/core/replica/replica";
import type { TrustTier } from "@destiny/signer/connection/subsystem";
import type { ClientServerStatistics } from "../clients/options.ts";
import type { PeerStatistics } from "../mesh/options.ts";
import type { StoreStatistics } from "../store/store-types.ts";
import type { EpochReport } from "./epoch-facts.ts";

/** The status of a running replica, for operators, metrics and tests. */
export interface NodeStatus {
  /** The position in the epoch. */
  readonly replica: ReplicaId;
  /** The number by which operators know the replica. */
  readonly member: number;
  readonly epoch: EpochReport;
  readonly protocol: string;
  readonly n: number;
  readonly f: number;
  /** Number of replicas that a decision takes. */
  readonly quorum: number;
  /** How well the trusted subsystem is separated from its host. */
  readonly tier: TrustTier;
  /** The boot epoch of the trusted subsystem (hybster.md 10.1). */
  readonly bootEpoch: number;
  readonly uptimeSeconds: number;
  /** Its slots of the global order count from the genesis. */
  readonly core: ReplicaStatus;
  /** The other members, without guests. */
  readonly peers: readonly PeerStatistics[];
  readonly clients: ClientServerStatistics;
  readonly store: StoreStatistics;
  /** Number of effects that wait for the disk. */
  readonly held: number;
  /** Refused input of peers, by `peer reason`. */
  readonly misbehaviour: ReadonlyMap<string, number>;
}
