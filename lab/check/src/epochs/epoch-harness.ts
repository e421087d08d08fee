import type { Effect } from "@destiny/core/effects/effects";
import type { Outbox } from "@destiny/core/effects/port";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import type { Driven } from "@destiny/core/replica/machine/driven";
import { Learner } from "@destiny/core/replica/machine/learner";
import type { RunStart } from "@destiny/core/replica/machine/machine-ports";
import { learnerRoleOf } from "@destiny/core/replica/machine/machine-steps";
import type { ReplicaOptions } from "@destiny/core/replica/replica";
import type { Identities } from "@destiny/core/replica/state/members/membership";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import type { Epoch } from "@destiny/core/wire/members/handover";
import type { ApprovedReconfiguration, Reconfiguration } from "@destiny/core/wire/members/reconfiguration";
import type { Message } from "@destiny/core/wire/peers/messages";
import { approvalStatement, lastingOf } from "@destiny/core/wire/statement";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { EpochKeys } from "@destiny/simulator/trust/signers";
import { FIRST_BOOT } from "@destiny/simulator/trust/signers";
import { valueHash } from "@destiny/simulator/trust/value-hash";
import { Harness, type HarnessOptions } from "../harness/harness.ts";
import { watchedReplica } from "../harness/watched-replica.ts";
import { Handovers } from "../oracles/handovers.ts";
import { ModelEpoch } from "../oracles/model/model-epoch.ts";
import { type Oracles, setUpOracles } from "../oracles/oracles.ts";
import type { Tally } from "../run/tally.ts";
import { type Description, descriptionOf, memberIn } from "./description.ts";
import type { HostedMachine } from "./hosted-machine.ts";

export interface EpochHarnessOptions extends HarnessOptions {
  readonly cluster: {
    readonly boots: EpochKeys["boots"];
    readonly tally: Tally;
    machine(number: number): HostedMachine;
  };
  readonly epoch: Epoch;
  readonly description: Description;
  /** The digest of the tree with which the epoch begins; null for the first epoch. */
  readonly firstState: Digest | null;
  readonly previous: EpochHarness | undefined;
}

/**
 * The harness of one epoch of a changing cluster. Its positions and guests' ids are taken by machines that
 * outlive the epoch.
 */
export class EpochHarness extends Harness {
  readonly epoch: Epoch;
  readonly description: Description;
  readonly firstState: Digest | null;
  readonly model: ModelEpoch;
  readonly oracles: Oracles;
  readonly handovers: Handovers;
  /** By id: the members, the leavers, and the joiners that have come. */
  readonly machines: Map<ReplicaId, HostedMachine> = new Map();
  /** The ids from n on that leavers have. A member with new keys leaves such an id unused. */
  readonly leavers: number;
  readonly #cluster: EpochHarnessOptions["cluster"];
  /** By id: how the machine's newest run began. */
  readonly #starts = new Map<ReplicaId, RunStart>();
  #joiners = 0;

  constructor(options: EpochHarnessOptions) {
    super(options);
    const { cluster, epoch, description, firstState, previous } = options;
    this.#cluster = cluster;
    this.epoch = epoch;
    this.description = description;
    this.firstState = firstState;
    this.isUpgraded = previous?.isUpgraded === true || description.conversion === "succeeds";
    this.leavers = this.#seat(previous?.description);
    this.model = this.#createModel();
    const bootEpochs = description.members.map(({ bootEpoch }) => bootEpoch);
    this.oracles = setUpOracles(this, { epoch: this.model, bootEpochs, previous: previous?.oracles });
    const { faulty, model, world, faults } = this;
    const disk = (self: ReplicaId) => world.host(self).disk;
    this.handovers = new Handovers({ n: faults.n, leavers: this.leavers, faulty, model, firstState, disk });
    this.departures.push(({ self }, effect) => this.#onDeparture(self, effect));
    world.guestNetwork.drop(({ from, to }) => !this.#areLinked(Math.min(from, to), Math.max(from, to)));
    // The simulator passes every message to a replica. A node first asks whether the replica admits the message.
    world.guestNetwork.drop(
      ({ from, to, instance, content }) =>
        this.serves(to) && !this.replica(to).admits(from, instance, content as Message),
    );
  }

  /** The id of a machine in this epoch; undefined if it is neither a member nor a guest. */
  idOf(machine: HostedMachine): ReplicaId | undefined {
    for (const [id, each] of this.machines) if (each === machine) return id;
    return undefined;
  }

  /** The pending change of a running member that names this machine. */
  changeNaming({ number }: HostedMachine): ApprovedReconfiguration | undefined {
    const changes = [...this.machines].flatMap(([id, { pending }]) => (this.serves(id) && pending) || []);
    const naming = changes.filter(({ change }) => memberIn(change, number) !== undefined);
    return naming.sort((a, b) => b.change.serial - a.change.serial)[0];
  }

  /** Makes a machine a guest that joins. */
  invite(machine: HostedMachine): void {
    this.#addGuest(this.faults.n + this.leavers + this.#joiners, machine);
    this.#joiners += 1;
  }

  /** Starts a `Replica` or a `Learner`, as the role says. */
  launch(self: ReplicaId, start: RunStart): void {
    this.#starts.set(self, start);
    if (start.role === "member") super.restart(self);
    else this.world.host(self).start();
  }

  /** Ends what runs under this id in an orderly way, so that all its writes become durable. */
  stop(self: ReplicaId): void {
    super.crash(self, Number.POSITIVE_INFINITY);
  }

  /** Starts the machine, in whichever epoch it then is. */
  override restart(self: ReplicaId): void {
    this.machines.get(self)?.start();
  }

  override crash(self: ReplicaId, kept = 0): boolean {
    if (!super.crash(self, kept)) return false;
    this.#machine(self).onCrashed();
    return true;
  }

  override serves(self: ReplicaId): boolean {
    return self < this.faults.n && super.serves(self) && this.#starts.get(self)?.role === "member";
  }

  override renew(self: ReplicaId): ThreshSign {
    const former = super.renew(self);
    this.#machine(self).signers.set(this.#nameOf(self), this.world.host(self).subsystem);
    return former;
  }

  override lost(self: ReplicaId): number {
    return (this.#cluster.boots.get(this.#nameOf(self)) ?? FIRST_BOOT) - FIRST_BOOT;
  }

  /** Changes need the host keys. With them, replicas also read their clocks, such as to trim after a raise. */
  override get clockKeys(): readonly Digest[] {
    return this.allHostKeys;
  }

  protected override epochOptions(self: ReplicaId, service: Service): Partial<ReplicaOptions> {
    return {
      epoch: this.epoch,
      clientPolicy: { type: "anyone", clientsMax: this.parameters.clientsMax, removed: this.model.removed },
      leavers: this.leavers,
      keptBytesMax: this.plan.keptBytesMax,
      memory: this.#starts.get(self)?.memory,
      convert: (change) => this.#convert(change, (body) => void service.apply(body), service),
      ...this.played?.optionsOf?.(this.epoch.number, self),
    };
  }

  protected override create(self: ReplicaId, outbox: Outbox, identities?: Identities): Driven {
    const { role, memory } = present(this.#starts.get(self), "a run that was launched");
    if (role === "member") return super.create(self, outbox, identities);
    const { faults, parameters, firstState, leavers } = this;
    const common = { self, role: learnerRoleOf(role), faults, parameters, outbox, firstState, leavers };
    return watchedReplica(new Learner({ ...common, hash: valueHash, memory }), {
      stepping: (cause) => this.told.stepping(self, cause),
      stepped: () => {},
      threw: (error) => this.#machine(self).onThrow(error),
    });
  }

  /** Seats the members and the leavers, and returns the number of the leavers. */
  #seat(before: Description | undefined): number {
    const { members } = this.description;
    for (const [self, { machine }] of members.entries())
      this.machines.set(self, this.#cluster.machine(machine));
    const leavers = before?.members.filter(({ name }) => !members.some((each) => each.name === name)) ?? [];
    for (const [index, { machine: number }] of leavers.entries()) {
      const machine = this.#cluster.machine(number);
      if (this.idOf(machine) === undefined) this.#addGuest(members.length + index, machine);
    }
    return leavers.length;
  }

  #addGuest(id: ReplicaId, machine: HostedMachine): void {
    this.machines.set(id, machine);
    this.world.addGuest(id, machine.disk);
  }

  /** A member accepts a joiner's link only while its own pending change names the joiner. */
  #areLinked(member: ReplicaId, guest: ReplicaId): boolean {
    if (guest < this.faults.n + this.leavers) return true;
    const change = this.serves(member) ? this.#machine(member).pending?.change : undefined;
    return change !== undefined && memberIn(change, this.machines.get(guest)?.number ?? -1) !== undefined;
  }

  #createModel(): ModelEpoch {
    const { trust } = this.world;
    const caller = { client: "", time: null };
    const run = (body: Uint8Array): void =>
      void this.oracles.model.store.execute(encodeOperation(OperationKind.Command, body), caller);
    return new ModelEpoch({
      epoch: this.epoch,
      removed: this.description.removed,
      tally: this.#cluster.tally,
      isSigned: ({ key, signature }, change) =>
        Buffer.compare(
          trust.clientSigner(key)(approvalStatement(lastingOf(trust.preamble), change)),
          signature,
        ) === 0,
      convert: (change) => this.#convert(change, run),
    });
  }

  /**
   * A conversion changes a key that clients read. With applications it changes nothing, as the model would
   * count an event. A played service has its own conversion.
   */
  #convert(change: Reconfiguration, run: (body: Uint8Array) => void, service?: Service): boolean {
    const { conversion } = descriptionOf(change);
    if (conversion === "succeeds" && this.plan.applications !== true && this.played === undefined)
      run(encodePut("version", Uint8Array.of(change.epoch)));
    if (conversion === "succeeds" && !this.isUpgraded) this.played?.upgrade?.(service, this);
    return conversion !== "fails";
  }

  #onDeparture(self: ReplicaId, effect: Effect): void {
    if (effect.type === "epoch") this.#machine(self).onNews(effect.news);
  }

  #nameOf(self: ReplicaId): string | number {
    return present(this.description.members[self], "a member").name;
  }

  #machine(self: ReplicaId): HostedMachine {
    return present(this.machines.get(self), "a member or a guest");
  }
}
