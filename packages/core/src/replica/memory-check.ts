import type { Effect } from "../effects/effects.ts";
import { type Outbox, Port } from "../effects/port.ts";
import type { FaultModel } from "../kernel/fault-model.ts";
import { hasFeature } from "../kernel/features.ts";
import { type ReplicaId, ROOT } from "../kernel/ids.ts";
import { Misbehaviour } from "../kernel/misbehaviour.ts";
import type { Parameters } from "../parameters.ts";
import { Milestones } from "../wire/milestones.ts";

/** What the driver knows about the stored data that a replica starts from. */
export interface MemoryOrigin {
  /** Whether the data of earlier runs is known to be lost, entirely or in its newest part. */
  readonly lost: boolean;
}

export interface MemoryCheckOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly parameters: Parameters;
  readonly outbox: Outbox;
  readonly origin: MemoryOrigin;
}

/** Later versions send `Milestones` with every `Status`. A peer that sends this many statuses and no milestones runs version 0.1.0. */
const STATUSES_WITHOUT_MILESTONES = 2;

/**
 * Keeps a replica that was started on an old copy of its data from contradicting messages that it signed
 * after the copy was made. A replica that signs raises its *milestone*, a counter that it persists and sends
 * to its peers.
 *
 * After a start, this outbox holds back all signatures until f + 1 peers report no later milestone of this
 * replica than the replica knows. If f + 1 peers report a later one, the replica never signs. If fewer than f
 * + 1 peers run, peers that form a quorum with this replica suffice after one status period, so a cluster can
 * start with f replicas down. A replica that knows that its data is lost adopts the milestone that f + 1
 * peers confirm.
 *
 * Version 0.1.0 keeps no milestones. In a cluster that this version can join, such a peer counts as a peer
 * that remembers nothing. A faulty peer gains nothing by posing as that version, because it can also claim to
 * remember nothing.
 */
export class MemoryCheck implements Outbox {
  readonly #self: ReplicaId;
  readonly #faults: FaultModel;
  readonly #outbox: Outbox;
  readonly #port: Port;
  /**
   * Whether data of earlier runs is lost and peers may still know a later milestone. The flag is persisted.
   */
  #lost: boolean;
  /** The newest known milestone of each replica. */
  readonly #newest: number[];
  /** For each peer, the newest milestone of this replica that the peer has reported. */
  readonly #heard = new Map<ReplicaId, number>();
  /**
   * The number of statuses from each peer that has sent no milestones. Null if every peer must send
   * milestones.
   */
  readonly #statuses: Map<ReplicaId, number> | null;
  /** The `certify` effects held back until signing is safe; null once they are released. */
  #withheld: Effect[] | null = [];
  #isOld = false;
  /** Whether this replica has signed anything since it started. */
  #hasSigned = false;
  /** Whether this replica has signed anything since it last raised its milestone. */
  #signed = false;
  /** Whether the milestones or the `#lost` flag have changes that are not persisted yet. */
  #changed = false;
  /** Whether enough peers for a quorum had agreed one status period ago. */
  #couldDecide = false;

  constructor({ self, faults, parameters, outbox, origin }: MemoryCheckOptions) {
    this.#self = self;
    this.#faults = faults;
    this.#outbox = outbox;
    this.#port = new Port(outbox, ROOT);
    this.#lost = origin.lost;
    this.#newest = Array.from({ length: faults.n }, () => 0);
    this.#statuses = hasFeature(parameters, "milestones") ? null : new Map();
  }

  /**
   * Whether signatures are held back, because too few peers have confirmed that this replica's data is
   * current.
   */
  get withholds(): boolean {
    return this.#withheld !== null;
  }

  push(effect: Effect): void {
    if (effect.type !== "certify") return this.#outbox.push(effect);
    if (this.#withheld !== null) return void this.#withheld.push(effect);
    if (!this.#hasSigned) this.#announceLife();
    this.#signed = true;
    this.#outbox.push(effect);
  }

  /** Restores the milestones from this replica's log. */
  recover({ asks, newest }: Milestones): void {
    this.#lost ||= asks;
    for (const [replica, milestone] of newest.entries()) this.#learn(replica, milestone);
    this.#changed = false;
  }

  /** Starts the check after recovery. Nothing is written to the log before this call. */
  start(): void {
    if (this.#lost) this.#save();
    this.#judge();
    this.announce();
  }

  announce(): void {
    this.#port.broadcast(this.#message(this.#withheld !== null));
  }

  /**
   * Called once per status period. Raises the milestone if needed, and allows signing once a quorum has
   * agreed for a whole period.
   */
  renew(): void {
    if (this.#signed) this.#setMilestone();
    if (this.#changed) this.#save();
    const canDecide = this.#agreeing() >= this.#faults.quorumBeside(1);
    if (canDecide && this.#couldDecide && !this.#isOld) this.#release();
    this.#couldDecide = canDecide;
  }

  /** Counts the statuses of peers that have sent no milestones. */
  onStatus(from: ReplicaId): void {
    if (this.#statuses === null || this.#withheld === null || this.#heard.has(from)) return;
    this.#statuses.set(from, (this.#statuses.get(from) ?? 0) + 1);
    this.#judge();
  }

  onMilestones(from: ReplicaId, { asks, newest }: Milestones): void {
    if (newest.length !== this.#faults.n) return this.#port.report(from, Misbehaviour.BadValue);
    this.#learn(from, newest[from] ?? 0);
    this.#statuses?.delete(from);
    this.#heard.set(from, newest[this.#self] ?? 0);
    this.#judge();
    if (asks) this.#port.send(from, this.#message(false));
  }

  #judge(): void {
    const { n, oneCorrect, available } = this.#faults;
    const vouched = this.#unknown().sort((a, b) => b - a)[oneCorrect - 1];
    if (vouched !== undefined && !this.#lost) return this.#refuse();
    if (vouched !== undefined) this.#learn(this.#self, vouched);
    // Counting this replica, all but f replicas know no later milestone, so f + 1 peers can never report one.
    if (this.#lost && this.#heard.size - this.#unknown().length + 1 >= available) {
      this.#lost = false;
      this.#changed = true;
    }
    if (this.#agreeing() >= Math.min(oneCorrect, n - 1)) this.#release();
  }

  /** The milestones of this replica, as reported by peers, that are later than its own newest milestone. */
  #unknown(): number[] {
    const own = this.#newest[this.#self] ?? 0;
    return [...this.#heard.values()].filter((milestone) => milestone > own);
  }

  /** Number of peers whose reports allow this replica to sign. */
  #agreeing(): number {
    const counts = [...(this.#statuses?.values() ?? [])];
    const withoutMilestones = counts.filter((count) => count >= STATUSES_WITHOUT_MILESTONES).length;
    return withoutMilestones + this.#heard.size - (this.#lost ? 0 : this.#unknown().length);
  }

  #refuse(): void {
    if (this.#isOld) return;
    this.#isOld = true;
    this.#withheld ??= [];
    this.#port.report(this.#self, Misbehaviour.OldMemory);
  }

  #release(): void {
    const withheld = this.#withheld ?? [];
    this.#withheld = null;
    for (const effect of withheld) this.push(effect);
  }

  /** Persists and broadcasts a new milestone, so that peers learn of this run before its first signature. */
  #announceLife(): void {
    this.#hasSigned = true;
    this.#setMilestone();
    this.#save();
    this.announce();
  }

  #setMilestone(): void {
    this.#signed = false;
    this.#learn(this.#self, (this.#newest[this.#self] ?? 0) + 1);
  }

  #learn(replica: ReplicaId, milestone: number): void {
    if (milestone <= (this.#newest[replica] ?? 0)) return;
    this.#newest[replica] = milestone;
    this.#changed = true;
  }

  /** Persists the milestones before any later message is sent. */
  #save(): void {
    this.#changed = false;
    this.#port.persist(0, this.#message(this.#lost));
  }

  #message(asks: boolean): Milestones {
    return new Milestones(asks, [...this.#newest]);
  }
}
