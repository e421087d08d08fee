import type { Protocol } from "@destiny/core/catalogue";
import type { Effect } from "@destiny/core/effects/effects";
import type { Outbox } from "@destiny/core/effects/port";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { errorStack } from "@destiny/core/kernel/thrown";
import { KeyValue } from "@destiny/core/key-value/key-value";
import type { OrderingProtocol } from "@destiny/core/ordering/orderer";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import type { Driven } from "@destiny/core/replica/machine/driven";
import type { Replica, ReplicaOptions, ReplicaStatus } from "@destiny/core/replica/replica";
import type { Identities } from "@destiny/core/replica/state/members/membership";
import type { Service } from "@destiny/core/service/interface/service";
import { COMMON_MESSAGES } from "@destiny/core/wire/peers/common-messages";
import { type MessageTable, mergeTables } from "@destiny/core/wire/peers/message-table";
import { Proposal } from "@destiny/core/wire/peers/messages";
import type { Value } from "@destiny/core/wire/value";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { CreateDriven } from "@destiny/simulator/cluster/host-surroundings";
import { ReplicaCluster, type ReplicaParts } from "@destiny/simulator/cluster/replica-cluster";
import type { HostTap, ReplicaHost } from "@destiny/simulator/cluster/replica-host";
import type { WorldOptions } from "@destiny/simulator/cluster/world";
import { uniformLatency } from "@destiny/simulator/network/latency";
import { ByzantineClient } from "../byzantine-clients/byzantine-client.ts";
import { type Majorities, majorities } from "../oracles/arithmetic.ts";
import type { Holdings } from "../oracles/resources/memory.ts";
import { Violation } from "../oracles/violation.ts";
import type { Ballot } from "../oracles/vote-ledger.ts";
import { intrudersIn } from "../plan/decisions.ts";
import type { Plan } from "../plan/plan.ts";
import { createClient } from "./create-client.ts";
import { createDisk } from "./create-disk.ts";
import { MachineClocks } from "./machine-clocks.ts";
import { ObservedWork } from "./observed-work.ts";
import { type Observer, tellAll } from "./observer.ts";
import type { PlayedService } from "./played-service.ts";
import type { Greeting, SessionClient } from "./session-client.ts";
import { censorBatches, Markers, watchedOrdering } from "./watched-ordering.ts";
import { type WatchedReplica, watchedReplica } from "./watched-replica.ts";
import { WatchedStore } from "./watched-store.ts";

const PAGES = 4;
/** Keeps the keys of each epoch's new clients apart. */
const CLIENTS_PER_EPOCH = 10_000;

/** Changes what a replica's effects do, one after the other. Null leaves the effect as it is. */
export type Interference = (host: ReplicaHost, effect: Effect) => readonly Effect[] | null;

export interface HarnessOptions {
  readonly plan: Plan;
  readonly protocol: Protocol;
  readonly faulty: ReadonlySet<ReplicaId>;
  /** What an epoch's world shares with the other epochs. */
  readonly shared?: Pick<WorldOptions, "timeline" | "trust" | "disks" | "seed">;
  /** The clients of an earlier epoch. The plan's clients are made if absent. */
  readonly clients?: readonly SessionClient[] | undefined;
  readonly probe?: WorldOptions["probe"];
  readonly played?: PlayedService | undefined;
}

/** One epoch of a simulated cluster of real replicas, seen from outside and open to interference. */
export class Harness extends ReplicaCluster<Service> {
  readonly plan: Plan;
  readonly faulty: ReadonlySet<ReplicaId>;
  /** The quorum sizes as the oracles compute them, apart from {@link faults}. */
  readonly majorities: Majorities;
  readonly clients: readonly SessionClient[];
  /** Called for every effect before it is performed, and for every one that leaves. */
  readonly interferences: Interference[] = [];
  readonly departures: ((host: ReplicaHost, effect: Effect) => void)[] = [];
  /** By replica: changes each batch before the replica proposes it. */
  readonly censors: Map<ReplicaId, (batch: Value) => Value> = new Map();
  /** By replica: changes what the replica tells a client when a link opens. */
  readonly falseGreetings: Map<ReplicaId, (greeting: Greeting) => Greeting> = new Map();
  /** By replica: takes each read of a caller in the place of the replica's code. */
  readonly falseReads: Map<ReplicaId, (read: ClientRead) => void> = new Map();
  /** By address: the callers of a workload. */
  readonly callers: Map<number, Pick<SessionClient, "key" | "onReplicaChanged">> = new Map();
  readonly played: PlayedService | undefined;
  isUpgraded = false;
  /** Copies of trusted subsystems that Byzantine hosts have made. */
  readonly clones: Map<ReplicaId, ThreshSign> = new Map();
  /**
   * Trusted subsystems that had another one take their place, in the hands of Byzantine hosts that go on with
   * them.
   */
  readonly formers: Map<ReplicaId, ThreshSign> = new Map();
  /** Correct replicas that have lost their trusted subsystem and have not been seen to vote since. */
  readonly strangers: Set<ReplicaId> = new Set();
  /** By replica: how many trusted subsystems it has lost. */
  readonly #lost = new Map<ReplicaId, number>();
  readonly clocks: MachineClocks = new MachineClocks();
  readonly work: ObservedWork = new ObservedWork();
  /** Clients that do as they like. */
  readonly byzantineClients: ByzantineClient[] = [];
  /** Whether each client has a coordinator of its own, and only that one's batches count. */
  partitioned = false;
  readonly #markers = new Markers();
  /** Replicas that threw, and are stopped for good. */
  readonly #halted = new Set<ReplicaId>();
  protected told: Required<Observer> = tellAll([]);

  constructor({ plan, protocol, faulty, shared, clients, probe, played }: HarnessOptions) {
    const { n, seed, parameters, latency, delays } = plan;
    super({
      protocol,
      n,
      seed,
      parameters,
      latency: (random) => uniformLatency(latency.min, latency.max, random),
      delays,
      mesh: plan.links,
      tap: {
        perform: (host, effect) => this.#perform(host, effect),
        leave: (host, effect) => this.#leave(host, effect),
        unsaid: (effect) => void this.#markers.redeem(effect),
      },
      probe,
      hasExternalSigners: plan.signers === "external",
      createDisk: (engine, self) => createDisk(plan, engine, self),
      hasEmbeddedSigner: (self) => this.hasEmbeddedSigner(self),
      ...shared,
    });
    this.plan = plan;
    this.played = played;
    this.faulty = faulty;
    this.majorities = majorities(this.faults.kind, n, this.parameters.slowReplicas);
    this.nextClient = this.world.trust.preamble.configuration * CLIENTS_PER_EPOCH;
    for (const { disk } of this.world.hosts) disk.retainedSlotsMax = plan.historySlots;
    this.clients = clients ?? this.#createClients();
  }

  get ordering(): OrderingProtocol {
    return this.protocol.ordering;
  }

  /** The table of the replicas' messages, by kind. */
  get messages(): MessageTable {
    return mergeTables(COMMON_MESSAGES, this.ordering.messages);
  }

  /**
   * A faulty replica has an external signer, because an embedded one promises nothing against its own host.
   */
  hasEmbeddedSigner(self: ReplicaId): boolean {
    const { log, signers } = this.plan;
    return log?.hasCounters === true && signers !== "external" && !this.faulty.has(self);
  }

  /** Tells these observers of everything from now on. To be called once, before {@link start}. */
  watch(observers: readonly Observer[]): void {
    this.told = tellAll(observers);
    this.world.network.watch((parcel) => this.told.sent(parcel));
    this.world.trust.watch((signed) => this.told.signed(signed));
  }

  start(): void {
    for (const host of this.world.hosts) this.restart(host.self);
    for (const client of this.clients) client.start();
  }

  /** Starts a replica that is down, unless it was stopped for good. */
  override restart(self: ReplicaId): void {
    const host = this.world.host(self);
    if (host.alive || this.#halted.has(self)) return;
    this.told.started(self);
    host.start();
    for (const client of [...this.clients, ...this.callers.values()]) client.onReplicaChanged(self);
  }

  /** Whether a `Replica` runs at this position, and so serves clients. */
  serves(self: ReplicaId): boolean {
    return this.world.host(self).alive;
  }

  /** Whether it was running. */
  override crash(self: ReplicaId, kept = 0): boolean {
    const host = this.world.host(self);
    if (!host.alive) return false;
    host.crash(kept);
    this.told.crashed(self);
    for (const client of [...this.clients, ...this.callers.values()]) client.onReplicaChanged(self);
    return true;
  }

  pause(self: ReplicaId): void {
    this.world.host(self).pause();
    this.told.paused(self);
  }

  /** Resumes the replica's machine, if it is paused. */
  resume(self: ReplicaId): void {
    this.world.host(self).resume();
    this.told.resumed(self);
  }

  /** A replica that is down loses its trusted subsystem: it has a new one, and the former is returned. */
  renew(self: ReplicaId): ThreshSign {
    this.#lost.set(self, this.lost(self) + 1);
    if (!this.faulty.has(self)) this.strangers.add(self);
    return this.world.host(self).renewSubsystem();
  }

  /** A replica that is down loses its disk, and had lost its trusted subsystem. */
  wipe(self: ReplicaId): void {
    this.world.host(self).disk.wipe();
    this.told.wiped(self);
  }

  /** How many trusted subsystems a replica has lost. */
  lost(self: ReplicaId): number {
    return this.#lost.get(self) ?? 0;
  }

  /** By replica: the key that signs its requests for readmission; empty without trusted subsystems. */
  get hostKeys(): readonly Digest[] {
    return this.#readmits ? this.allHostKeys : [];
  }

  /** By replica: the keys that sign readings of clocks; none unless the plan has applications. */
  get clockKeys(): readonly Digest[] {
    return this.plan.applications === true || this.played?.hasBackgroundWork ? this.allHostKeys : [];
  }

  get allHostKeys(): readonly Digest[] {
    const identities = this.world.trust.identities?.(0, this.world.host(0).subsystem);
    return (identities?.genesis ?? []).map(({ hostKey }) => hostKey);
  }

  /** Whether trusted subsystems can be admitted again: where they are relied on. */
  get #readmits(): boolean {
    return this.faults.kind === "hybrid";
  }

  /** The effects that are performed in place of a replica's effect. */
  interfered(host: ReplicaHost, effect: Effect): readonly Effect[] {
    let effects: readonly Effect[] = [effect];
    for (const interfere of this.interferences) {
      effects = effects.flatMap((each) => interfere(host, each) ?? [each]);
    }
    return effects;
  }

  addByzantineClient(coordinator: ReplicaId): ByzantineClient {
    const attacker = new ByzantineClient(this.world, this.nextClientKey(coordinator));
    this.byzantineClients.push(attacker);
    return attacker;
  }

  /** Gives a client's certified read to a replica. A replica that is down never replies. */
  read(self: ReplicaId, read: ClientRead): void {
    if (this.serves(self)) this.step(self, ({ reads }) => reads.open(read));
  }

  /** Makes a call as an event of a replica. */
  step(self: ReplicaId, call: (replica: Replica) => void): void {
    this.world.host(self).act((driven) => (driven as WatchedReplica).own(() => call(this.replica(self))));
  }

  /** The client with this address; undefined if there is none. */
  clientAt(address: number): Digest | undefined {
    const index = address - this.faults.n;
    const correct = this.clients[index] ?? this.callers.get(address);
    return (correct ?? this.byzantineClients[index - this.clients.length])?.key;
  }

  /** A replica's status after its last event. */
  status(self: ReplicaId): ReplicaStatus {
    return this.replica(self).status();
  }

  /** A replica's use of memory and log, from its own status and from its machine. */
  holdings(self: ReplicaId): Holdings {
    const { disk, timersRunning } = this.world.host(self);
    const status = this.status(self);
    const records = status.instances.map(({ instance }) => disk.recordsAbove(instance));
    return { ...status, timers: timersRunning, records };
  }

  /**
   * Digests of the proposals for a slot that its disk holds; null if the slot lies below the watermark, or
   * has a proposal of a later view.
   */
  durableProposals(self: ReplicaId, { instance, seq, view }: Ballot): readonly Digest[] | null {
    const low = this.status(self).instances.find((each) => each.instance === instance)?.low ?? 0;
    if (seq <= low) return null;
    const digests: Digest[] = [];
    for (const { message } of this.world.host(self).disk.retained(instance, seq, seq)) {
      if (!(message instanceof Proposal)) continue;
      if (message.view > view) return null;
      digests.push(message.digest);
    }
    return digests;
  }

  /** The options that a replica of a cluster with administrators has in addition. */
  protected epochOptions(self: ReplicaId, _service: Service): Partial<ReplicaOptions> {
    const { administrators } = this.world.trust;
    if (administrators === undefined) return {};
    // An intruder's replica demands no approvals, so that it proposes readmissions that correct replicas must refuse.
    const threshold = intrudersIn(this.plan.decisions).has(self) ? 0 : administrators.threshold;
    return { epoch: { number: 0, slotsBefore: 0, administrators: { keys: administrators.keys, threshold } } };
  }

  protected create(self: ReplicaId, outbox: Outbox, identities?: Identities): Driven {
    const ordering = watchedOrdering(this.protocol.ordering, this.#markers, this.told, (orderer) => {
      this.partitioned = orderer.routing.partitioned;
      if (this.faulty.has(self) || this.censors.has(self))
        censorBatches(orderer, (batch) => this.censors.get(self)?.(batch) ?? batch);
    });
    const service = this.played?.createService(this) ?? new WatchedStore({ pageCount: PAGES });
    const noted = service instanceof WatchedStore ? service.noted : [];
    const onCall = this.plan.applications === true ? this.work.observerOf(self, service) : undefined;
    const replica = this.createMember({
      ...this.#partsOf(self, outbox, identities, service),
      ordering,
      onCall,
    });
    const inner = this.#tellingRestore(self, replica);
    return watchedReplica(inner, {
      stepping: (cause) => this.told.stepping(self, cause),
      stepped: () => {
        for (const command of noted.splice(0)) this.told.ranLeaseCommand(self, command);
        this.told.stepped(self);
      },
      threw: (error) => this.#onThrow(self, error),
    });
  }

  /**
   * Starts a second machine with a faulty replica's id and the real code. No observer sees it, and it stops
   * if it throws.
   */
  twin(self: ReplicaId, subsystem: ThreshSign, tap: HostTap): ReplicaHost {
    const { engine } = this.world;
    const create: CreateDriven = (_self, outbox, identities) => {
      const service = this.played?.createService(this) ?? new KeyValue({ pageCount: PAGES });
      const inner = this.createReplica(this.#partsOf(self, outbox, identities, service));
      const nothing = (): void => {};
      const threw = (): void => engine.after(0, () => (twin.alive ? twin.crash() : undefined));
      return watchedReplica(inner, { stepping: nothing, stepped: nothing, threw });
    };
    const twin = this.world.twin(self, { create, tap, subsystem });
    return twin;
  }

  #partsOf(
    self: ReplicaId,
    outbox: Outbox,
    identities: Identities | undefined,
    service: Service,
  ): ReplicaParts<Service> {
    const known = this.#readmits ? { identities } : {};
    const clocks = this.clocks.of(this.world, self, (millis) => this.told.readClock(self, millis));
    const time = { hostKeys: this.clockKeys, ...clocks };
    const explainsFailures = this.played !== undefined;
    return {
      self,
      outbox,
      explainsFailures,
      ...known,
      ...time,
      ...this.epochOptions(self, service),
      service,
    };
  }

  #tellingRestore(self: ReplicaId, replica: Replica): Driven {
    const restore = replica.restore.bind(replica);
    replica.restore = (checkpoint) => {
      this.told.resumedFrom(self, checkpoint.seq);
      restore(checkpoint);
    };
    return replica;
  }

  /**
   * A correct replica must never throw. A replica that has lost its memory may notice that, and then stops.
   */
  #onThrow(self: ReplicaId, error: unknown): void {
    if (!this.faulty.has(self)) {
      const text = errorStack(error);
      throw new Violation("no crash", `replica ${self} threw: ${text}`);
    }
    this.#halted.add(self);
    this.world.engine.after(0, () => void this.crash(self));
  }

  #perform(host: ReplicaHost, effect: Effect): readonly Effect[] {
    if (this.#markers.isMarker(effect)) return [effect];
    this.told.asked(host.self, effect);
    return this.interfered(host, effect);
  }

  #leave(host: ReplicaHost, effect: Effect): void {
    if (this.#markers.redeem(effect)) return;
    this.told.left(host.self, effect);
    if (effect.type === "reply") this.told.replied(host.self, effect.reply);
    for (const depart of this.departures) depart(host, effect);
  }

  #createClients(): readonly SessionClient[] {
    return this.plan.homes.map((coordinator, number) =>
      createClient(this, { number, key: this.nextClientKey(coordinator), coordinator }),
    );
  }
}
