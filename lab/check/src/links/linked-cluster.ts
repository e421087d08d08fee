import type { Calls } from "@destiny/client/calls/calls";
import type { Client } from "@destiny/client/calls/client";
import type { FullOptions } from "@destiny/client/calls/connect-options";
import type { CertifiedUser } from "@destiny/client/users/certified-user";
import type { Outbox } from "@destiny/core/effects/port";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import type { Driven } from "@destiny/core/replica/machine/driven";
import type { Replica } from "@destiny/core/replica/replica";
import type { ClientPolicy } from "@destiny/core/replica/state/clients/client-policy";
import type { Service } from "@destiny/core/service/interface/service";
import { ReplicaCluster } from "@destiny/simulator/cluster/replica-cluster";
import { startClient, verifierOf } from "./simulated-client.ts";
import { SimulatedLinks } from "./simulated-links.ts";
import { VirtualTiming } from "./virtual-timing.ts";

/** Keeps the clients' random streams apart from the world's. */
const FIRST_STREAM = 1_000;

/** Correct replicas of the built-in store, whose clients are the library's {@link Client} with its defaults. */
export class LinkedCluster extends ReplicaCluster<Service> {
  readonly timing: VirtualTiming = new VirtualTiming(this.world.engine);
  readonly clients: Client[] = [];
  /** By replica: takes each read in the place of the replica's code. */
  readonly falseReads: Map<ReplicaId, (read: ClientRead) => void> = new Map();
  /** May be replaced before the world starts. */
  createService: () => Service = () => new KeyValue();
  /** May be set before the world starts. Without it, anyone is admitted and nobody is certified. */
  clientPolicy: ClientPolicy | undefined;
  readonly #pools: SimulatedLinks[] = [];

  override crash(self: ReplicaId): void {
    super.crash(self);
    for (const pool of this.#pools) pool.onReplicaChanged(self);
  }

  override restart(self: ReplicaId): void {
    super.restart(self);
    for (const pool of this.#pools) pool.onReplicaChanged(self);
  }

  /**
   * Connects a new client, for which opening a link takes `roundTrip`. `coordinator` is the option of
   * `connect`, and `changed` replaces defaults of the client. `userOf` certifies its key.
   */
  connect(
    roundTrip: Micros | ((replica: ReplicaId) => Micros),
    coordinator?: ReplicaId,
    changed: Partial<FullOptions> = {},
    userOf?: (key: Digest) => CertifiedUser,
  ): Calls {
    const first = coordinator ?? this.#nearest();
    const { world, timing } = this;
    const id = this.nextClientKey(first);
    const random = world.random.fork(FIRST_STREAM + this.clients.length);
    const pool = new SimulatedLinks(
      this,
      timing,
      id,
      typeof roundTrip === "number" ? () => roundTrip : roundTrip,
    );
    const options = { followsAdvice: coordinator === undefined, ...changed };
    const client = startClient(this, {
      id,
      random,
      first,
      pool,
      options,
      user: userOf?.(id),
      timing: timing.ofNewProcess(),
      proofs: verifierOf(this),
    });
    this.#pools.push(pool);
    this.clients.push(client);
    return client.calls;
  }

  linksOf(client: Client): SimulatedLinks {
    return present(this.#pools[this.clients.indexOf(client)], "a client of this cluster");
  }

  serves(self: ReplicaId): boolean {
    return this.alive(self);
  }

  /** Makes a call as an event of a replica. */
  step(self: ReplicaId, call: (replica: Replica) => void): void {
    this.world.host(self).act(() => call(this.replica(self)));
  }

  /**
   * The library's choice at equal distances: the lowest id, or each bucket in turn if clients cannot move.
   */
  #nearest(): ReplicaId {
    const first = this.replicas.find((self) => this.alive(self)) ?? 0;
    return this.replica(first).assigns ? first : this.clients.length % this.n;
  }

  protected create(self: ReplicaId, outbox: Outbox): Driven {
    const { clientPolicy } = this;
    return this.createMember({
      self,
      outbox,
      service: this.createService(),
      ...(clientPolicy && { clientPolicy }),
    });
  }
}
