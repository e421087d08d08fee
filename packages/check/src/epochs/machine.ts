import type { EpochNews } from "@destiny/core/effects/effects";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { errorStack } from "@destiny/core/kernel/thrown";
import { holdsState, type LearnerRole } from "@destiny/core/replica/epochs/learner";
import type { ApprovedChange } from "@destiny/core/wire/change";
import type { Handover } from "@destiny/core/wire/handover";
import { readyFields } from "@destiny/core/wire/ready";
import { Request } from "@destiny/core/wire/request";
import { lastingOf, requestStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { SimulatedDisk } from "@destiny/simulator/disk/disk";
import type { Engine } from "@destiny/simulator/engine/engine";
import type { MemberKeys } from "@destiny/simulator/trust/signers";
import { bootEpochOf } from "@destiny/simulator/trust/trust";
import { createDisk } from "../harness/create-disk.ts";
import { Violation } from "../oracles/violation.ts";
import type { Sabotage, Step } from "../plan/epoch-decisions.ts";
import type { Plan } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";
import { descriptionOf, memberIn } from "./description.ts";
import type { EpochHarness } from "./epoch-harness.ts";
import type { HostedMachine } from "./hosted-machine.ts";

/** What a machine needs of its cluster. */
interface MachineCluster {
  readonly engine: Engine;
  readonly plan: Plan;
  readonly tally: Tally;
  readonly epochs: readonly EpochHarness[];
  readonly faulty: ReadonlySet<number>;
  machine(number: number): Machine;
  keyOf(name: MemberKeys["name"]): Digest;
  fetchHandovers(epoch: number): readonly Handover[];
  adopts(ended: EpochHarness, given: Handover): boolean;
  onStep(machine: Machine, step: Step, epoch: number): void;
}

/** A machine with its disk and its keys. It goes from epoch to epoch by the steps of every driver (docs/adr/epochs.md). */
export class Machine implements HostedMachine {
  readonly number: number;
  readonly disk: SimulatedDisk;
  /** By the name of the keys. */
  readonly signers: Map<MemberKeys["name"], ThreshSign> = new Map();
  /** The handovers in the machine's folder. Their number is the machine's epoch. */
  handovers: readonly Handover[] = [];
  /** The change that the running replica has last told of. */
  pending: ApprovedChange | null = null;
  sabotage: Sabotage | null = null;
  /** The epoch in which the disk was last lost. */
  wipedIn: number | null = null;
  isAsleep = false;
  /** Whether the machine has exited for good, and was destroyed. */
  isGone = false;
  readonly #cluster: MachineCluster;
  #isUp = false;
  /** What the running replica or learner has said and done. An object lasts as long as one of them. */
  #run: { said: Digest | null; isCaughtUp: boolean } | null = null;

  constructor(number: number, cluster: MachineCluster) {
    this.number = number;
    this.#cluster = cluster;
    this.disk = createDisk(cluster.plan, cluster.engine, number);
  }

  /** Whether the machine's process runs. It may be waiting, with neither a replica nor a learner. */
  get isUp(): boolean {
    return this.#isUp;
  }

  get harness(): EpochHarness {
    return present(this.#cluster.epochs[this.handovers.length], "an epoch whose handover was adopted");
  }

  /** The machine's id in its epoch; undefined if it is neither a member nor a guest. */
  get id(): ReplicaId | undefined {
    return this.harness.idOf(this);
  }

  start(): void {
    if (this.#isUp || this.isAsleep || this.isGone) return;
    this.#isUp = true;
    this.#enter();
  }

  /** Returns whether the machine was up. */
  crash(kept = 0): boolean {
    const { id, isUp } = this;
    if (id !== undefined) this.harness.crash(id, kept);
    this.onCrashed();
    return isUp;
  }

  onCrashed(): void {
    this.#isUp = false;
    this.#run = null;
    this.pending = null;
  }

  /** Does what a driver does from time to time: fetches handovers, joins, and says that the machine is ready. */
  tick(): void {
    if (!this.#isUp) return;
    const fetched = this.#staysBehind ? [] : this.#cluster.fetchHandovers(this.handovers.length);
    if (fetched.length > 0) return this.#save(fetched);
    if (this.#run !== null) return this.#sayReady(this.#run);
    if (this.id !== undefined || this.harness.changeNaming(this) === undefined) return;
    this.harness.invite(this);
    this.#enter();
  }

  onNews(news: EpochNews): void {
    const run = this.#run;
    if (news.type === "change") this.pending = news.pending;
    // Like the node's driver, the machine handles the news only after the current event has ended.
    else this.#cluster.engine.after(0, () => run !== null && run === this.#run && this.#act(news, run));
  }

  /** A correct machine never stops by itself. */
  onThrow(error: unknown): void {
    const text = errorStack(error);
    if (!this.#cluster.faulty.has(this.number))
      throw new Violation("no crash", `machine ${this.number} threw: ${text}`);
    this.isGone = true;
    this.#cluster.engine.after(0, () => void this.crash());
  }

  get #staysBehind(): boolean {
    const isTraitor = this.sabotage === "votes on" || this.sabotage === "claims Ready falsely";
    return isTraitor && this.id !== undefined;
  }

  #act(news: EpochNews, run: { isCaughtUp: boolean }): void {
    const { harness } = this;
    if (news.type === "handover") {
      if (!this.#cluster.adopts(harness, news.handover))
        return this.onThrow(new Error("its own handover is invalid"));
      if (this.#survives("handover combined", 1) && !this.#staysBehind) this.#save([news.handover]);
    } else if (news.type === "leave") {
      if (!this.#cluster.faulty.has(this.number)) harness.handovers.exited();
      this.#cluster.tally.add("leavers");
      this.#exit();
    } else this.#onCaughtUp(run);
  }

  #onCaughtUp(run: { isCaughtUp: boolean }): void {
    const isMember = (this.id ?? 0) < this.harness.faults.n;
    this.#cluster.tally.add(isMember ? "learners that were members" : "learners that joined");
    if (!this.#survives("state fetched", isMember ? 0 : 1)) return;
    run.isCaughtUp = true;
    if (!isMember) return;
    this.#stop();
    this.#enter();
  }

  #save(handovers: readonly Handover[]): void {
    if (handovers.length > 1 && this.id !== undefined) this.#cluster.tally.add("sleepers");
    this.#stop();
    this.handovers = [...this.handovers, ...handovers];
    if (this.#survives("handover saved")) this.#enter();
  }

  #stop(): void {
    const { id } = this;
    if (id !== undefined) this.harness.stop(id);
    this.#run = null;
    this.pending = null;
  }

  #exit(): void {
    this.crash();
    this.disk.wipe();
    this.isGone = true;
  }

  /** Starts the epoch of the last saved handover. Every step can be repeated. */
  #enter(): void {
    const { harness, id, disk } = this;
    if (id === undefined) return this.#wasMember ? this.#exit() : undefined;
    if (disk.epoch < harness.epoch.number) {
      disk.beginEpoch(harness.epoch.number);
      if (!this.#survives("store in next epoch")) return;
    }
    if (id < harness.faults.n && !this.#advanceSigner(id)) return;
    try {
      const role = this.#roleAt(id);
      this.#run = { said: null, isCaughtUp: false };
      harness.launch(id, role);
    } catch (error) {
      if (error instanceof Violation) throw error;
      this.onThrow(error);
    }
  }

  get #wasMember(): boolean {
    const earlier = this.#cluster.epochs.slice(0, this.handovers.length);
    return earlier.some(({ description }) =>
      description.members.some(({ machine }) => machine === this.number),
    );
  }

  /** Returns false if the machine has crashed, or if its signer is in a later epoch than its folder. */
  #advanceSigner(id: ReplicaId): boolean {
    const { harness } = this;
    const host = harness.world.host(id);
    const { name, bootEpoch } = present(harness.description.members[id], "a member");
    const signer = this.signers.get(name) ?? host.subsystem;
    this.signers.set(name, signer);
    const outcome = signer.advance({
      epoch: harness.epoch.number,
      replica: id,
      instances: harness.faults.n + 1,
    });
    if (outcome === "refused") return false;
    host.bring(signer);
    if (bootEpochOf(signer) !== bootEpoch && !harness.faulty.has(id)) harness.strangers.add(id);
    return outcome === "repeated" || this.#survives("signer in next epoch");
  }

  #roleAt(id: ReplicaId): LearnerRole | null {
    const { faults, leavers, firstState } = this.harness;
    if (id >= faults.n) return id < faults.n + leavers ? "leaving" : "joining";
    return holdsState(this.disk.loadCheckpoint(), { firstState, hash: digestOf }, this.disk.nodes)
      ? null
      : "member";
  }

  #sayReady(run: { said: Digest | null; isCaughtUp: boolean }): void {
    const { harness, id = 0 } = this;
    const isJoining = id >= harness.faults.n + harness.leavers;
    const approved = (isJoining ? harness.changeNaming(this) : this.pending) ?? null;
    if (approved === null || run.said === approved.digest) return;
    const { change, digest } = approved;
    const { trust } = harness.world;
    const hostKey = this.#cluster.keyOf(memberIn(change, this.number)?.name ?? "nobody");
    if (!change.required.includes(hostKey)) return;
    const isReady = (run.isCaughtUp || !isJoining) && this.#canRun(approved);
    if (!isReady && this.sabotage !== "claims Ready falsely") return;
    run.said = digest;
    if (this.sabotage === "withholds Ready") return this.#cluster.tally.fault("withheld Ready");
    const request = Request.create(readyFields(hostKey, { ...change, change: digest }), digestOf, (signed) =>
      trust.clientSigner(hostKey)(requestStatement(lastingOf(trust.preamble), signed)),
    );
    harness.world.host(id).act((driven) => driven.sayReady?.(request));
    this.#survives("Ready sent", 1);
  }

  /** Whether the description names the signer that runs here, and all required machines are up. */
  #canRun({ change }: ApprovedChange): boolean {
    const { name, bootEpoch } = present(memberIn(change, this.number), "a required member");
    const signer = this.signers.get(name);
    if (signer !== undefined && bootEpochOf(signer) !== bootEpoch) return false;
    const cluster = this.#cluster;
    const required = descriptionOf(change).members.filter((each) =>
      change.required.includes(cluster.keyOf(each.name)),
    );
    return required.every(({ machine }) => cluster.machine(machine).isUp);
  }

  /** Reaches a step on the way to the machine's epoch, or to the one so many `ahead`. Returns whether the machine is still up. */
  #survives(step: Step, ahead = 0): boolean {
    this.#cluster.onStep(this, step, this.handovers.length + ahead);
    return this.#isUp;
  }
}
