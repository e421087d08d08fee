import type { EpochSource } from "@destiny/client/epochs/epoch-messages";
import type { ProvenEntry } from "@destiny/core/replica/checkpoints/proven-entry";
import type { Role } from "@destiny/core/replica/machine/machine-ports";
import type { QuerySource } from "@destiny/core/replica/reads/gateway/state-queries";
import type { ExecutedParts } from "@destiny/core/replica/reads/read-router";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import type { CallTimer } from "../observability/call-timer.ts";
import type { NodeStatus } from "../observability/node-status.ts";
import type { LocalClients } from "./local-clients.ts";

/**
 * Why a machine has nothing more to do. `removed`: it has left the cluster. `unnamed`: the change that it
 * joined for is gone.
 */
export type Ending = "removed" | "unnamed";

/** A running replica. */
export interface RunningReplica {
  /** The configuration in the newest epoch of which the machine is, was or will be a member. */
  readonly configuration: ReplicaConfiguration;
  readonly role: Role;
  readonly epochs: EpochSource;
  /** Opens links for the clients in this process. */
  readonly localClients: Pick<LocalClients, "open">;
  readonly callTimer: Pick<CallTimer, "beginRead">;
  /** Resolves when the machine has nothing more to do, and must be stopped. */
  readonly ended: Promise<Ending>;
  /**
   * Calls the listener now, and whenever the epoch or the role has changed. There can be only one listener.
   * Resolves with a function that ends the calls.
   */
  watchRuns(listener: () => Promise<void>): Promise<() => Promise<void>>;
  status(): NodeStatus;
  /** The ports that the replica listens on, including any that the operating system chose. */
  readonly ports: { readonly mesh: number; readonly client: number };
  /**
   * Proves the service's value under a key at the newest stable checkpoint; null if no proof is available.
   */
  prove(key: Uint8Array): ProvenEntry | null;
  /** Answers queries from the state; null unless a member's `Replica` runs. */
  readonly queries: QuerySource | null;
  /** Null unless a member's `Replica` runs and has a state that can be read. */
  readonly executedParts: ExecutedParts | null;
  /**
   * Leaves the protocol, flushes the store and ends the trusted signer. Repeated calls have no further
   * effect.
   */
  stop(): Promise<void>;
  /** Resolves if the replica had to stop by itself: a failed disk or signer, or a broken invariant. */
  readonly failed: Promise<Error>;
}
