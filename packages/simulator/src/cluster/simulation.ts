import type { Protocol } from "@destiny/core/catalogue";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Random } from "@destiny/core/kernel/random";
import { defaultParameters, type Parameters } from "@destiny/core/parameters";
import type { ClientPolicy } from "@destiny/core/replica/executor";
import type { HistoryObserver } from "@destiny/core/replica/history-observer";
import type { MemoryOrigin } from "@destiny/core/replica/memory-check";
import { Replica, STATUS_TIMER } from "@destiny/core/replica/replica";
import type { Service } from "@destiny/core/service/service";
import type { Epoch } from "@destiny/core/wire/handover";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import { clientOf, SimulatedClient } from "../clients/client.ts";
import type { Delays } from "../machine/fixed-delays.ts";
import type { LatencyModel } from "../network/latency.ts";
import type { HostTap } from "./replica-host.ts";
import { World } from "./world.ts";

export interface SimulationOptions<S extends Service> {
  readonly protocol: Protocol;
  readonly n: number;
  readonly seed: number;
  readonly parameters?: Partial<Parameters>;
  readonly latency?: (random: Random) => LatencyModel;
  readonly delays?: Partial<Delays>;
  readonly clientPolicy?: ClientPolicy;
  /** Whether a trusted subsystem that has lost its memory can be admitted again under a new identity. */
  readonly readmission?: boolean;
  /** What a replica is told of its memory when it starts; absent if disks are never exchanged. */
  readonly memory?: (self: ReplicaId) => MemoryOrigin;
  /** Makes the observer of what a replica executes, at each of its starts. */
  readonly history?: (self: ReplicaId) => HistoryObserver;
  /** Makes the cluster accept changes. */
  readonly epoch?: (world: World) => Epoch;
  readonly tap?: HostTap;
  /** Makes the service of one replica, empty. */
  readonly service: (self: ReplicaId) => S;
  /** How long clients wait before they do more; they never do if null, the default. */
  readonly retryMicros?: Micros | null;
}

/** A cluster of replicas that run a protocol of the catalogue, and clients. */
export class Simulation<S extends Service> {
  readonly world: World;
  readonly faults: FaultModel;
  readonly parameters: Parameters;
  readonly clients: SimulatedClient[] = [];
  readonly #options: SimulationOptions<S>;
  readonly #replicas: (Replica | undefined)[] = [];
  readonly #services: (S | undefined)[] = [];
  /** Of replicas whose operators have changed theirs. */
  readonly #changed = new Map<ReplicaId, Parameters>();
  #nextClient = 0;

  constructor(options: SimulationOptions<S>) {
    const { protocol, n, seed, latency, delays } = options;
    this.#options = options;
    this.parameters = defaultParameters(n, options.parameters);
    this.faults = protocol.faults(n, this.parameters.slowReplicas);
    this.world = new World({
      faults: this.faults,
      seed,
      instances: n + 1,
      ...(latency !== undefined && { latency }),
      ...(delays !== undefined && { delays }),
      ...(options.tap !== undefined && { tap: options.tap }),
      isBackground: ({ instance, timer }) => instance === ROOT && timer === STATUS_TIMER,
      create: (self, outbox, identities) => {
        const service = options.service(self);
        const { faults } = this;
        const parameters = this.#changed.get(self) ?? this.parameters;
        const clientPolicy = options.clientPolicy ?? { type: "anyone", clientsMax: parameters.clientsMax };
        const common = { self, faults, parameters, clientPolicy, service, outbox, hash: digestOf };
        const { ordering, replies } = protocol;
        const known = options.readmission === true ? { identities } : {};
        const memory = options.memory?.(self);
        const history = options.history?.(self);
        const hostKeys = identities?.genesis.map(({ hostKey }) => hostKey);
        const time = { epoch: options.epoch?.(this.world), hostKeys, clock: () => this.world.clockOf(self) };
        const replica = new Replica({ ...common, ordering, replies, memory, history, ...known, ...time });
        this.#services[self] = service;
        this.#replicas[self] = replica;
        return replica;
      },
    });
    this.world.start();
  }

  /** The replica, as it runs or as its last crash left it. To be looked at only. */
  replica(self: ReplicaId): Replica {
    return present(this.#replicas[self], "a replica of this cluster");
  }

  /** Its service, as it runs or as its last crash left it. To be looked at only. */
  service(self: ReplicaId): S {
    return present(this.#services[self], "a replica of this cluster");
  }

  /** A new client whose key makes `coordinator` its default; it asks another one first if told so. */
  addClient(coordinator: ReplicaId, asks: ReplicaId = coordinator): SimulatedClient {
    const { world, faults } = this;
    const number = clientOf(world, coordinator, this.#nextClient);
    this.#nextClient = number + 1;
    const key = world.trust.clientKey(number);
    const retryMicros = this.#options.retryMicros ?? null;
    const client = new SimulatedClient({ world, faults, key, retryMicros, coordinator: asks });
    this.clients.push(client);
    return client;
  }

  /** The trusted subsystem of a replica that is down loses its memory; a faulty host may have kept it, as it is returned. */
  renew(replica: ReplicaId): ThreshSign {
    return this.world.host(replica).renewSubsystem();
  }

  /** An operator changes the parameters of one replica, which has them from its next start on. */
  configure(replica: ReplicaId, parameters: Partial<Parameters>): void {
    this.#changed.set(replica, { ...this.parameters, ...parameters });
  }

  crash(replica: ReplicaId): void {
    this.world.host(replica).crash();
  }

  restart(replica: ReplicaId): void {
    this.world.host(replica).start();
  }
}
