import type { Protocol } from "@destiny/core/catalogue";
import type { Outbox } from "@destiny/core/effects/port";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Random } from "@destiny/core/kernel/random";
import type { Parameters } from "@destiny/core/parameters";
import type { HistoryObserver } from "@destiny/core/replica/base/history-observer";
import type { MemoryOrigin } from "@destiny/core/replica/base/rollback-detection";
import type { Replica } from "@destiny/core/replica/replica";
import type { ClientPolicy } from "@destiny/core/replica/state/clients/client-policy";
import type { Identities } from "@destiny/core/replica/state/members/membership";
import type { Service } from "@destiny/core/service/interface/service";
import type { Epoch } from "@destiny/core/wire/members/handover";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { Probe } from "@destiny/simulator/cluster/probe";
import { ReplicaCluster } from "@destiny/simulator/cluster/replica-cluster";
import type { HostTap } from "@destiny/simulator/cluster/replica-host";
import type { World } from "@destiny/simulator/cluster/world";
import type { Delays } from "@destiny/simulator/machine/fixed-delays";
import type { LatencyModel } from "@destiny/simulator/network/latency";
import { SimulatedClient } from "./simulated-client.ts";

export interface SimulationOptions<S extends Service> {
  /** The free bytes that every replica finds on its disk. */
  readonly diskRoom?: () => number;
  /** Whether a replica that starts now has a clock. Without clocks no round ends, and no background step runs. */
  readonly hasClock?: () => boolean;
  readonly protocol: Protocol;
  readonly n: number;
  readonly seed: number;
  readonly parameters?: Partial<Parameters>;
  readonly latency?: (random: Random) => LatencyModel;
  readonly delays?: Partial<Delays>;
  readonly clientPolicy?: ClientPolicy;
  /** Whether a trusted subsystem that has lost its memory can be admitted again under a new identity. */
  readonly readmission?: boolean;
  /** Tells a starting replica where its stored data comes from. Absent if disks are never exchanged. */
  readonly memory?: (self: ReplicaId) => MemoryOrigin;
  /** Creates the observer of a replica's history. Called at each start of the replica. */
  readonly history?: (self: ReplicaId) => HistoryObserver;
  /** Creates the replicas' epoch, so that the cluster accepts changes of members, keys and versions. */
  readonly epoch?: (world: World) => Epoch;
  /** Whether replicas execute on, however many checkpoints are not stable. */
  readonly unboundedCheckpoints?: boolean;
  readonly tap?: HostTap;
  readonly probe?: Probe;
  /** Creates the service of one replica, in its initial state. */
  readonly service: (self: ReplicaId) => S;
  /** How long clients wait for an answer before they retry. With null, the default, they never retry. */
  readonly retryMicros?: Micros | null;
}

/** A simulated cluster with clients. Its replicas run a protocol of the catalogue. */
export class Simulation<S extends Service> extends ReplicaCluster<S> {
  readonly clients: SimulatedClient[] = [];
  readonly #options: SimulationOptions<S>;

  constructor(options: SimulationOptions<S>) {
    super(options);
    this.#options = options;
    this.world.start();
  }

  protected create(self: ReplicaId, outbox: Outbox, identities?: Identities): Replica {
    const { service, clientPolicy, readmission, diskRoom, memory, history, epoch } = this.#options;
    return this.createMember({
      self,
      outbox,
      service: service(self),
      memory: memory?.(self),
      history: history?.(self),
      epoch: epoch?.(this.world),
      hostKeys: identities?.genesis.map(({ hostKey }) => hostKey),
      clock: this.#options.hasClock?.() === false ? undefined : () => this.world.clockOf(self),
      monotonicClock: () => this.world.monotonicClockOf(self),
      diskRoom,
      unboundedCheckpoints: this.#options.unboundedCheckpoints,
      ...(clientPolicy !== undefined && { clientPolicy }),
      ...(readmission === true && { identities }),
    });
  }

  /**
   * Adds a client whose default coordinator is `coordinator`. The client first sends its requests to `asks`.
   */
  addClient(coordinator: ReplicaId, asks: ReplicaId = coordinator): SimulatedClient {
    const { world, faults } = this;
    const key = this.nextClientKey(coordinator);
    const retryMicros = this.#options.retryMicros ?? null;
    const client = new SimulatedClient({ world, faults, key, retryMicros, coordinator: asks });
    this.clients.push(client);
    return client;
  }

  /**
   * Makes the trusted subsystem of a crashed replica lose its memory. Returns the old subsystem, which a
   * faulty host may go on using.
   */
  renew(replica: ReplicaId): ThreshSign {
    return this.world.host(replica).renewSubsystem();
  }
}
