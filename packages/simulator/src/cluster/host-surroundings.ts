import type { Outbox } from "@destiny/core/effects/port";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import type { Driven } from "@destiny/core/replica/driven";
import type { Identities } from "@destiny/core/replica/membership";
import type { Reply } from "@destiny/core/wire/reply";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { SimulatedDisk } from "../disk/disk.ts";
import type { Engine } from "../engine/engine.ts";
import type { Trace } from "../engine/trace.ts";
import type { Instant, Machine } from "../machine/machine.ts";
import type { Server } from "../machine/processors.ts";
import type { Network } from "../network/network.ts";
import type { Sizes } from "../network/shipment.ts";
import type { ClusterTrust } from "../trust/trust.ts";
import type { HostProbe } from "./probe.ts";
import type { TimerName } from "./timers.ts";

/** What one machine of a simulated cluster is given: who it is, what it runs, and the world around it. */
export interface HostSurroundings {
  readonly self: ReplicaId;
  readonly n: number;
  readonly engine: Engine;
  readonly network: Network;
  /** Carries what guests and members send each other. Guests have the ids from n on, which clients have in {@link network}. */
  readonly guestNetwork: Network;
  readonly trace: Trace;
  readonly trust: ClusterTrust;
  /** Its trusted subsystem, if it has one already; a new one of the genesis if absent. */
  readonly subsystem?: ThreshSign;
  /** Its disk, if it has one already. */
  readonly disk?: SimulatedDisk | undefined;
  readonly sizes: Sizes;
  readonly machine: Machine;
  readonly probe?: HostProbe | undefined;
  /** How long its disk takes. */
  readonly diskMicros: Micros;
  /** The disk's queue, if others share it ({@link DiskOptions}). */
  readonly sharedDisk: Server | undefined;
  /**
   * Whether what a replica persists has to be durable before it goes on. If not, its disk is no more than memory for checkpoints:
   * it costs nothing, and the replica cannot come back after a crash.
   */
  readonly durable: boolean;
  /** Makes the replica that this host runs, anew after every crash. */
  readonly create: CreateDriven;
  readonly isBackground: (timer: TimerName) => boolean;
  /** Sends a reply that is ready to leave at an instant. */
  readonly reply: (from: ReplicaId, reply: Reply, at: Instant) => void;
  readonly report: (by: ReplicaId, peer: ReplicaId, reason: Misbehaviour) => void;
}

/** Makes a replica, given who the replicas are and what its own trusted subsystem is now, where that can change. */
export type CreateDriven = (self: ReplicaId, outbox: Outbox, identities: Identities | undefined) => Driven;
