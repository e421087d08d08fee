import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { ProvenEntry } from "@destiny/core/replica/proven-entry";
import type { ReplicaStatus } from "@destiny/core/replica/replica";
import type { TrustTier } from "@destiny/crypto/trusted/subsystem";
import type { ClientServerStatistics } from "../clients/options.ts";
import type { PeerStatistics } from "../mesh/options.ts";
import type { StoreStatistics } from "../store/store.ts";

/** The logger of a running replica. */
export type HostLog = (
  level: "debug" | "info" | "warn" | "error",
  event: string,
  fields: Readonly<Record<string, string | number | boolean>>,
) => void;

/** Takes the measurements that the host makes. Each call is on the hot path: it must be cheap and must not throw. */
export interface HostRecorder {
  /** This replica proposed a batch. */
  batchProposed(bytes: number): void;
  /** This replica signed `count` claims in one batch. */
  certified(count: number, seconds: number): void;
  /** An attempt to combine shares into a certificate ended, successfully or not. */
  combined(seconds: number): void;
  /** Certificates and signatures of a message were checked, queueing included. */
  verified(count: number, seconds: number): void;
  /** A group of records became durable. */
  groupSynced(records: number, seconds: number): void;
  /** A request was refused. */
  refused(code: number): void;
}

/** The status of a running replica, for operators, metrics and tests. */
export interface NodeStatus {
  readonly replica: ReplicaId;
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
  readonly core: ReplicaStatus;
  readonly peers: readonly PeerStatistics[];
  readonly clients: ClientServerStatistics;
  readonly store: StoreStatistics;
  /** Number of effects that wait for the disk. */
  readonly held: number;
  /** Refused input of peers, by `peer reason`. */
  readonly misbehaviour: ReadonlyMap<string, number>;
}

/** A running replica. */
export interface RunningReplica {
  status(): NodeStatus;
  /** The ports that the replica listens on, including any that the operating system chose. */
  readonly ports: { readonly mesh: number; readonly client: number };
  /**
   * Proves the service's value under a key at the newest stable checkpoint; null if no proof is available.
   */
  prove(key: Uint8Array): ProvenEntry | null;
  /**
   * Leaves the protocol, flushes the store and ends the trusted signer. Repeated calls have no further
   * effect.
   */
  stop(): Promise<void>;
  /** Resolves if the replica had to stop by itself: a failed disk or signer, or a broken invariant. */
  readonly failed: Promise<Error>;
}
