import type { EpochNews } from "@destiny/core/effects/effects";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { type Procedure, runSynchronously } from "@destiny/core/kernel/procedure";
import { errorStack } from "@destiny/core/kernel/thrown";
import type { MachinePorts, Role, RunStart } from "@destiny/core/replica/machine/machine-ports";
import { MachineSteps } from "@destiny/core/replica/machine/machine-steps";
import { Request } from "@destiny/core/wire/clients/request";
import { decodeHandover, encodeHandover, type Handover } from "@destiny/core/wire/members/handover";
import { readyFields } from "@destiny/core/wire/members/ready";
import type { ApprovedReconfiguration } from "@destiny/core/wire/members/reconfiguration";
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
import { OpenDisk } from "./open-disk.ts";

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

/** The life of one `Replica` or one `Learner`. */
interface Run {
  readonly harness: EpochHarness;
  readonly id: ReplicaId;
  readonly role: Role;
  /** The digest of the change for which the machine has sent `Ready`. */
  said: Digest | null;
  isCaughtUp: boolean;
}

/** A simulated machine. It runs the node's {@link MachineSteps}, and a plan may crash it between them. */
export class Machine implements HostedMachine {
  readonly number: number;
  readonly disk: SimulatedDisk;
  /** By the name of the keys. */
  readonly signers: Map<MemberKeys["name"], ThreshSign> = new Map();
  /** The handovers in the machine's folder. Their number is the machine's epoch. */
  handovers: readonly Handover[] = [];
  /** The pending change, as the running replica last reported it. */
  pending: ApprovedReconfiguration | null = null;
  sabotage: Sabotage | null = null;
  /** The name of the keys in the machine's folder; null while the folder has its first keys. */
  rotatedKeys: MemberKeys["name"] | null = null;
  isAsleep = false;
  /** While this is set, the machine applies no handover, and its replica runs on in the ended epoch. */
  delaysHandovers = false;
  /** Whether the machine has exited for good, and was destroyed. */
  isGone = false;
  readonly #cluster: MachineCluster;
  readonly #steps = new MachineSteps(this.#ports());
  #isUp = false;
  #run: Run | null = null;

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
    this.#perform(this.#steps.restart());
  }

  /** Returns whether the machine was up. */
  crash(kept = 0): boolean {
    const { isUp } = this;
    this.#run?.harness.crash(this.#run.id, kept);
    this.onCrashed();
    return isUp;
  }

  onCrashed(): void {
    this.#isUp = false;
    this.#run = null;
    this.pending = null;
  }

  /** Models the node's polling: fetches handovers, joins for a pending change, and sends `Ready`. */
  tick(): void {
    if (!this.#isUp) return;
    const fetched = this.#staysBehind ? [] : this.#cluster.fetchHandovers(this.handovers.length);
    if (fetched.length > 1 && this.id !== undefined) this.#cluster.tally.add("sleepers");
    if (fetched.length > 0) return this.#perform(this.#steps.applyHandovers(fetched.map(encodeHandover)));
    if (this.#run !== null) return this.#sayReady(this.#run);
    if (this.id !== undefined || this.harness.changeNaming(this) === undefined) return;
    this.harness.invite(this);
    this.#perform(this.#steps.restart());
  }

  onNews(news: EpochNews): void {
    const run = this.#run;
    if (run === null) return;
    const afterEvent = (act: () => void): void =>
      this.#cluster.engine.after(0, () => {
        if (run === this.#run && this.#survivesNews(news, run)) act();
      });
    this.#steps.onNews(news, {
      role: run.role,
      onChange: (pending) => {
        this.pending = pending;
      },
      onCaughtUp: () =>
        afterEvent(() => {
          run.isCaughtUp = true;
        }),
      queue: (steps) => afterEvent(() => this.#perform(steps)),
    });
  }

  /** An error of a correct machine is a violation. A faulty machine stops for good. */
  onThrow(error: unknown): void {
    const text = errorStack(error);
    if (!this.#cluster.faulty.has(this.number))
      throw new Violation("no crash", `machine ${this.number} threw: ${text}`);
    this.isGone = true;
    this.#cluster.engine.after(0, () => void this.crash());
  }

  get #staysBehind(): boolean {
    const isTraitor = this.sabotage === "votes on" || this.sabotage === "claims Ready falsely";
    return (isTraitor || this.delaysHandovers) && this.id !== undefined;
  }

  /** Applies the oracles and the plan's faults to news. Returns whether the machine then acts on the news. */
  #survivesNews(news: EpochNews, { harness, role }: Run): boolean {
    if (news.type === "caught-up") {
      const isJoining = role === "joining";
      this.#cluster.tally.add(isJoining ? "learners that joined" : "learners that were members");
      return this.#survives("state fetched", isJoining ? 1 : 0);
    }
    if (news.type !== "handover") return true;
    if (this.#cluster.adopts(harness, news.handover))
      return this.#survives("handover combined", 1) && !this.#staysBehind;
    this.onThrow(new Error("its own handover is invalid"));
    return false;
  }

  #perform(steps: Procedure): void {
    try {
      runSynchronously(steps, () => this.#isUp);
    } catch (error) {
      if (error instanceof Violation) throw error;
      // A faulty machine may be refused because its folder is an old copy. It then waits for handovers.
      const isRefused = error instanceof ConfigurationError && this.#run === null;
      if (!isRefused || !this.#cluster.faulty.has(this.number)) this.onThrow(error);
    }
  }

  #ports(): MachinePorts {
    return {
      currentEpoch: () => this.handovers.length,
      saveHandovers: (handovers) => {
        this.handovers = [...this.handovers, ...handovers.map((bytes) => decodeHandover(bytes, digestOf))];
        this.#survives("handover saved");
        return true;
      },
      areNextKeysInForce: () => this.#namings.at(-1)?.name !== this.#keys,
      promoteNextKeys: () => {
        this.rotatedKeys = present(this.#namings.at(-1), "the next keys").name;
      },
      openDisk: () => new OpenDisk(this, this.harness, (step) => this.#survives(step)),
      closeDisk() {},
      startRun: (start) => this.#startRun(start),
      stopRun: () => {
        this.#run?.harness.stop(this.#run.id);
        this.#run = null;
        this.pending = null;
      },
      loadOwnDescription: () => {
        const invitedFor = this.id === undefined ? null : this.handovers.length + 1;
        return this.#namings.findLast(({ name }) => name === this.#keys)?.epoch ?? invitedFor;
      },
      onUnnamed() {},
      remove: () => this.#remove(),
    };
  }

  /** The known epochs of which the machine is a member, each with the name of the machine's keys there. */
  get #namings(): { readonly epoch: number; readonly name: MemberKeys["name"] }[] {
    const known = this.#cluster.epochs.slice(0, this.handovers.length + 1);
    return known.flatMap(({ description }, epoch) =>
      description.members
        .filter(({ machine }) => machine === this.number)
        .map(({ name }) => ({ epoch, name })),
    );
  }

  get #keys(): MemberKeys["name"] | undefined {
    return this.rotatedKeys ?? this.#namings[0]?.name;
  }

  #startRun(start: RunStart): void {
    const { harness } = this;
    const id = present(this.id, "a member or a guest");
    this.#run = { harness, id, role: start.role, said: null, isCaughtUp: false };
    harness.launch(id, start);
    if (harness.serves(id)) this.disk.confirmSigner(bootEpochOf(harness.world.host(id).subsystem));
  }

  #remove(): void {
    if (this.id !== undefined) {
      if (!this.#cluster.faulty.has(this.number)) this.harness.handovers.exited();
      this.#cluster.tally.add("leavers");
    }
    this.crash();
    this.disk.wipe();
    this.isGone = true;
  }

  #sayReady(run: Run): void {
    const { harness, id } = run;
    const isJoining = run.role === "joining";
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
  #canRun({ change }: ApprovedReconfiguration): boolean {
    const { name, bootEpoch } = present(memberIn(change, this.number), "a required member");
    const signer = this.signers.get(name);
    if (signer !== undefined && bootEpochOf(signer) !== bootEpoch) return false;
    const cluster = this.#cluster;
    const required = descriptionOf(change).members.filter((each) =>
      change.required.includes(cluster.keyOf(each.name)),
    );
    return required.every(({ machine }) => cluster.machine(machine).isUp);
  }

  /**
   * Lets the plan crash machines at a step, and returns whether this machine is still up. The step belongs to
   * the change that begins the machine's epoch, or with `ahead` 1 the next epoch.
   */
  #survives(step: Step, ahead = 0): boolean {
    this.#cluster.onStep(this, step, this.handovers.length + ahead);
    return this.#isUp;
  }
}
