import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { invariant, present } from "@destiny/core/kernel/invariant";
import type { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { Random } from "@destiny/core/kernel/random";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import type { Reply } from "@destiny/core/wire/clients/reply";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { SimulatedDisk } from "../disk/disk.ts";
import { LightDisk } from "../disk/light-disk.ts";
import { LoggedDisk } from "../disk/logged-disk.ts";
import { Engine } from "../engine/engine.ts";
import { Trace } from "../engine/trace.ts";
import { type Delays, FixedDelays } from "../machine/fixed-delays.ts";
import type { Instant, MachineFactory } from "../machine/machine.ts";
import { Server } from "../machine/processors.ts";
import { Ballots, voteThresholds } from "../network/ballots.ts";
import { type Address, constantLatency, type LatencyModel } from "../network/latency.ts";
import type { Links } from "../network/links.ts";
import { Mesh, type MeshOptions } from "../network/mesh.ts";
import { Network } from "../network/network.ts";
import { type Deliver, type ForClient, type Shipment, type Sizes, WEIGHTLESS } from "../network/shipment.ts";
import { Interfaces } from "../network/streams.ts";
import { type ClusterTrust, Trust } from "../trust/trust.ts";
import { WatchedSigner } from "../trust/watched-signer.ts";
import type { CreateDriven } from "./host-surroundings.ts";
import type { Probe } from "./probe.ts";
import { CLIENT_INSTANCE, type HostTap, ReplicaHost } from "./replica-host.ts";
import type { TimerName } from "./timers.ts";
import { printOf, TraceKind } from "./trace-message.ts";

export interface WorldOptions {
  readonly faults: FaultModel;
  readonly seed: number;
  /** The number of instances for which trusted subsystems certify. */
  readonly instances: number;
  readonly latency?: (random: Random) => LatencyModel;
  readonly delays?: Partial<Delays>;
  readonly create: CreateDriven;
  /** Whether a timer is a background timer, which runs even while the cluster is at rest. */
  readonly isBackground?: (timer: TimerName) => boolean;
  readonly tap?: HostTap;
  /** Observes the world. Works only without {@link aggregated} and {@link sliced}. */
  readonly probe?: Probe | undefined;
  /** The cluster's keys; model cryptography if absent. */
  readonly trust?: ClusterTrust;
  /** Whether the signers of the model cryptography are external. */
  readonly hasExternalSigners?: boolean;
  /** Creates a network model with distances, rates and queues, which replaces {@link latency}. */
  readonly links?: (random: Random) => Links;
  /**
   * Gives the replicas connections, whose distances are those of {@link latency}. Works only without
   * {@link links}.
   */
  readonly mesh?: MeshOptions | undefined;
  /** The sizes of messages on links. If absent, all sizes are 0. */
  readonly sizes?: Sizes;
  /** Creates the replicas' machines. They replace {@link delays}, except for the disk's delay. */
  readonly machine?: MachineFactory;
  /** Whether replicas wait for their disks. Default: true. */
  readonly durable?: boolean;
  /** Whether all replicas share one disk, which serves one replica at a time. Default: false. */
  readonly oneDisk?: boolean;
  /**
   * Whether the simulator counts all-to-all votes on behalf of their receivers ({@link Ballots}), which is
   * much faster in large clusters. Needs {@link links}, no {@link durable}, and no faults other than crashes.
   */
  readonly aggregated?: boolean;
  /**
   * Whether replicas run in time slices (`time-slices.ts`). Needs {@link links}, and machines that share no
   * processors. Such a world never comes to rest.
   */
  readonly sliced?: boolean;
  /**
   * With {@link sliced}: the replicas that will lag or be cut off, and so receive counted votes
   * individually. Every other replica receives counted votes at the same time as the rest of its region.
   */
  readonly apart?: ReadonlySet<ReplicaId>;
  /**
   * The engine and the trace that the worlds of a cluster's epochs share. The world has its own if absent.
   */
  readonly timeline?: Pick<World, "engine" | "trace">;
  /** By replica: the disks of machines that outlive this world. */
  readonly disks?: readonly SimulatedDisk[];
  /** Creates the disk of a host that brings none. A {@link LightDisk} is made if absent. */
  readonly createDisk?: (engine: Engine, self: ReplicaId) => SimulatedDisk;
  /**
   * Whether a member that starts now has an embedded signer. Needs a {@link LoggedDisk}, and model
   * cryptography.
   */
  readonly hasEmbeddedSigner?: (self: ReplicaId) => boolean;
}

/** The options that may differ between hosts. */
export interface HostTraits {
  readonly create: CreateDriven;
  readonly tap?: HostTap;
  /** The host's existing trusted subsystem. If absent, a new one is made with the keys of the genesis. */
  readonly subsystem?: ThreshSign;
  readonly disk?: SimulatedDisk | undefined;
}

/** A replica's report that a peer has misbehaved. */
export interface Report {
  readonly by: ReplicaId;
  readonly peer: ReplicaId;
  readonly reason: Misbehaviour;
}

/** A client, as the world sees it. */
export interface Party {
  readonly key: Digest;
  onReply(from: ReplicaId, reply: Reply): void;
  onNotice?(from: ReplicaId, notice: Notice): void;
}

const DELAYS: Delays = { diskMicros: 100, verifyMicros: 0, certifyMicros: 50, combineMicros: 100 };
const LATENCY: Micros = 10_000;
/** What a correct clock shows when a simulation begins: 1 January 2030, in milliseconds since 1970. */
const FIRST_MILLIS = 1_893_456_000_000;

/**
 * Machines on a network in virtual time. The options, the seed and the calls determine everything that
 * happens.
 */
export class World {
  readonly engine: Engine;
  readonly trace: Trace;
  readonly random: Random;
  readonly network: Network;
  readonly mesh: Mesh | undefined;
  /** Carries what guests and members send each other. */
  readonly guestNetwork: Network;
  readonly trust: ClusterTrust;
  readonly hosts: readonly ReplicaHost[];
  readonly reports: Report[] = [];
  readonly probe: Probe | undefined;
  readonly #options: WorldOptions;
  readonly #n: number;
  readonly #sharedDisk: Server | undefined;
  readonly #sizes: Sizes;
  readonly #guests = new Map<ReplicaId, ReplicaHost>();
  readonly #parties: Party[] = [];
  readonly #addresses = new Map<Digest, Address[]>();
  readonly #clockOffsets = new Map<ReplicaId, number>();

  constructor(options: WorldOptions) {
    const { faults, seed, instances, hasExternalSigners } = options;
    this.#options = options;
    this.engine = options.timeline?.engine ?? new Engine();
    this.trace = options.timeline?.trace ?? new Trace();
    this.probe = options.probe;
    this.probe?.attach(this.engine);
    this.#n = faults.n;
    this.#sharedDisk = options.oneDisk === true ? new Server() : undefined;
    this.random = new Random(seed);
    this.trust = options.trust ?? new Trust({ faults, instances, seed, hasExternalSigners });
    const latency = options.latency?.(this.random.fork(1)) ?? constantLatency(LATENCY);
    this.#sizes = options.sizes ?? WEIGHTLESS;
    const arrive: Deliver = (shipment, from, to) => this.#deliver(shipment, from, to);
    this.mesh = options.mesh && this.#createMesh(options.mesh);
    this.network = new Network({
      mesh: this.mesh,
      probe: this.probe?.network,
      engine: this.engine,
      latency,
      n: faults.n,
      ...(options.sliced === true && {
        sliced: {
          chargeVotes: (vote, count, to) => this.hosts[to]?.onCounted(vote, count),
          apart: options.apart ?? new Set(),
        },
      }),
      ...(options.links !== undefined && { links: options.links(this.random.fork(2)), printOf }),
      ...(options.aggregated === true && {
        ballots: new Ballots(
          { n: faults.n, isCountedInGroups: options.sliced === true },
          voteThresholds(faults),
        ),
      }),
      deliver: this.probe?.network.delivering(arrive) ?? arrive,
    });
    const deliver: Deliver = (shipment, from, to) => this.host(to).onPeer(shipment, from);
    this.guestNetwork = new Network({ engine: this.engine, latency, n: faults.n, deliver });
    this.guestNetwork.drop(({ to }) => to >= faults.n && !this.#guests.has(to));
    this.hosts = Array.from({ length: faults.n }, (_, self) =>
      this.#createHost(self, { ...options, disk: options.disks?.[self] }, this.mesh),
    );
  }

  /** The network on which two replicas reach each other. In {@link network}, a guest's id is a client's address. */
  networkBetween(one: ReplicaId, other: ReplicaId): Network {
    return Math.max(one, other) < this.#n ? this.network : this.guestNetwork;
  }

  #createMesh(options: MeshOptions): Mesh {
    const random = this.random.fork(3);
    const latency = this.#options.latency?.(random) ?? constantLatency(LATENCY);
    const interfaces = new Interfaces(this.engine, latency, random, options);
    return new Mesh(this.#n, interfaces, options, (self, peer, isUp) =>
      this.host(self).act((driven) => (isUp ? driven.announce() : driven.onLinkDown?.(peer))),
    );
  }

  #createHost(
    self: ReplicaId,
    { create, tap, subsystem, disk: brought }: HostTraits,
    mesh?: Mesh,
  ): ReplicaHost {
    const options = this.#options;
    const { trace, trust, network } = this;
    const delays = { ...DELAYS, ...options.delays };
    const probe = this.probe?.host(self);
    const machine = options.machine?.(self) ?? new FixedDelays(delays);
    const engine = network.engineOf(self);
    const disk =
      brought ??
      options.createDisk?.(engine, self) ??
      new LightDisk(engine, { delay: delays.diskMicros, shared: this.#sharedDisk, durable() {} });
    // The spreads come last. Otherwise V8 gives each host's options their own hidden class, and every access
    // is slow.
    return new ReplicaHost({
      self,
      engine,
      trace,
      trust,
      network,
      mesh,
      guestNetwork: this.guestNetwork,
      disk,
      probe,
      create: probe === undefined ? create : (...given) => probe.driven(create(...given)),
      n: this.#n,
      sizes: this.#sizes,
      machine: probe?.machine(machine) ?? machine,
      embed: (signer) => this.#embed(self, signer, disk),
      durable: options.durable ?? true,
      isBackground: options.isBackground ?? (() => false),
      reply: (from, reply, at) => this.#reply(from, reply, at),
      report: (by, peer, reason) => void this.reports.push({ by, peer, reason }),
      ...(tap !== undefined && { tap }),
      ...(subsystem !== undefined && { subsystem }),
    });
  }

  #embed(self: ReplicaId, subsystem: ThreshSign, disk: SimulatedDisk): WatchedSigner | null {
    const { trust } = this;
    if (self >= this.#n || this.#options.hasEmbeddedSigner?.(self) !== true) return null;
    invariant(disk instanceof LoggedDisk && trust instanceof Trust, "a log and keys for an embedded signer");
    return new WatchedSigner({ self, trust, subsystem, disk });
  }

  /**
   * Creates a second host under a replica's id, with a former trusted subsystem of that replica, as a
   * Byzantine host could run. The network delivers nothing to the twin: the caller must hand it its messages.
   */
  twin(replica: ReplicaId, traits: HostTraits): ReplicaHost {
    return this.#createHost(replica, traits);
  }

  /**
   * Adds a machine that is no member, under an id from n on. The guest runs what the world's options create
   * for that id.
   */
  addGuest(id: ReplicaId, disk: SimulatedDisk): void {
    this.#guests.set(id, this.#createHost(id, { ...this.#options, disk }));
  }

  /** The host of a member or a guest. */
  host(replica: ReplicaId): ReplicaHost {
    return present(this.hosts[replica] ?? this.#guests.get(replica), "a replica of this cluster");
  }

  /** What a correct clock shows now, in milliseconds since 1970. */
  get wallTime(): number {
    return millisAt(this.engine.now);
  }

  /** What the clock of a replica's machine shows now, in milliseconds since 1970. */
  clockOf(replica: ReplicaId): number {
    return this.monotonicClockOf(replica) + (this.#clockOffsets.get(replica) ?? 0);
  }

  /** What the monotonic clock of a replica's machine shows now, in milliseconds. */
  monotonicClockOf(replica: ReplicaId): number {
    return millisAt(this.network.engineOf(replica).now);
  }

  /**
   * Sets a replica's clock `millis` ahead of the correct time, or behind if negative. The offset survives
   * restarts.
   */
  setClockOffset(replica: ReplicaId, millis: number): void {
    this.#clockOffsets.set(replica, millis);
  }

  /** Adds a client to the world, and returns its network address. */
  join(party: Party): Address {
    const address = this.#n + this.#parties.length;
    this.#parties.push(party);
    this.#addresses.set(party.key, [address]);
    this.probe?.joined(address, party.key);
    return address;
  }

  /** Sends the replies for this client to this address too. Several connections may use one key. */
  listen(address: Address, client: Digest): void {
    const known = this.#addresses.get(client) ?? [];
    if (!known.includes(address)) this.#addresses.set(client, [...known, address]);
  }

  start(): void {
    for (const host of this.hosts) host.start();
  }

  /**
   * Runs until only background events remain, for at most `limit`. Returns whether the world came to rest.
   */
  settle(limit: Micros): boolean {
    if (!this.engine.atRest) this.engine.run(this.engine.now + limit, () => this.engine.atRest);
    return this.engine.atRest;
  }

  /** Runs for a span of time. */
  run(span: Micros): void {
    this.engine.run(this.engine.now + span);
  }

  #deliver(shipment: Shipment, from: Address, to: Address): void {
    const host = this.hosts[to];
    if (host !== undefined) return host.onShipment(shipment, from);
    const reply = shipment.content as ForClient;
    if (reply.type === "notice") return this.#parties[to - this.#n]?.onNotice?.(from, reply.notice);
    this.trace.note(TraceKind.Reply, this.engine.now, to, from, reply.timestamp);
    this.#parties[to - this.#n]?.onReply(from, reply);
  }

  #reply(from: ReplicaId, content: ForClient, at: Instant): void {
    const isNotice = content.type === "notice";
    for (const to of this.#addresses.get(isNotice ? content.notice.client : content.client) ?? []) {
      if (isNotice && this.#parties[to - this.#n]?.onNotice === undefined) continue;
      const parcel = { from, to, instance: CLIENT_INSTANCE, content };
      this.network.send(parcel, isNotice ? 0 : this.#sizes.reply(content), at);
    }
  }
}

function millisAt(instant: Micros): number {
  return FIRST_MILLIS + Math.floor(instant / 1_000);
}
