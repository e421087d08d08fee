import type { Effect } from "../../effects/effects.ts";
import { type Outbox, Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import { type ReplicaId, ROOT } from "../../kernel/ids.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import { Milestones } from "../../wire/peers/milestones.ts";
import type { PartContext } from "./part-context.ts";

/** What the driver knows about the stored data that a replica starts from. */
export interface MemoryOrigin {
  /** Whether the data of earlier runs is known to be lost, entirely or in its newest part. */
  readonly lost: boolean;
}

/**
 * Keeps a replica that was started on an old copy of its data from contradicting messages that it signed
 * after the copy was made. A replica that signs raises its *milestone*, a counter that it persists and sends
 * to its peers.
 *
 * After a start, this class holds back all signatures until f + 1 peers report no later milestone of this
 * replica than the replica knows. If f + 1 peers report a later one, the replica never signs. If fewer than f
 * + 1 peers run, peers that form a quorum with this replica suffice after one status period, so a cluster can
 * start with f replicas down. A replica that knows that its data is lost adopts the milestone that f + 1
 * peers confirm.
 */
export class RollbackDetection {
  readonly #self: ReplicaId;
  readonly #faults: FaultModel;
  readonly #outbox: Outbox;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  /**
   * Whether data of earlier runs is lost and peers may still know a later milestone. The flag is persisted.
   */
  #isDataLost: boolean;
  /** The newest known milestone of each replica. */
  readonly #newestMilestones: number[];
  /** For each peer, the newest milestone of this replica that the peer has reported. */
  readonly #reportedByPeer = new Map<ReplicaId, number>();
  /** The `certify` effects held back until signing is safe; null once they are released. */
  #withheldEffects: Effect[] | null = [];
  #isOldCopy = false;
  /** Whether this replica has signed anything since it started. */
  #hasSignedSinceStart = false;
  /** Whether this replica has signed anything since it last raised its milestone. */
  #hasSignedSinceMilestone = false;
  /** Whether the milestones or the `#isDataLost` flag have changes that are not persisted yet. */
  #isDirty = false;
  /** Whether enough peers for a quorum had agreed one status period ago. */
  #hadQuorum = false;

  constructor(
    { self, faults, outbox }: Pick<PartContext, "self" | "faults" | "outbox">,
    origin: MemoryOrigin,
  ) {
    this.#self = self;
    this.#faults = faults;
    this.#outbox = outbox;
    this.#port = new Port(outbox, ROOT);
    this.#isDataLost = origin.lost;
    this.#newestMilestones = Array.from({ length: faults.n }, () => 0);
  }

  /**
   * Whether signatures are held back, because too few peers have confirmed that this replica's data is
   * current.
   */
  get withholds(): boolean {
    return this.#withheldEffects !== null;
  }

  /** Passes a `certify` effect to the outbox, at once or when signing is safe. */
  certify(effect: Effect): void {
    if (this.#withheldEffects !== null) return void this.#withheldEffects.push(effect);
    if (!this.#hasSignedSinceStart) this.#announceFirstSignature();
    this.#hasSignedSinceMilestone = true;
    this.#outbox.push(effect);
  }

  /** Restores the milestones from this replica's log. */
  recover({ asks, newest }: Milestones): void {
    this.#isDataLost ||= asks;
    for (const [replica, milestone] of newest.entries()) this.#recordMilestone(replica, milestone);
    this.#isDirty = false;
  }

  /** Starts the check after recovery. Nothing is written to the log before this call. */
  start(): void {
    if (this.#isDataLost) this.#save();
    this.#evaluateReports();
    this.announce();
  }

  announce(): void {
    this.#port.broadcast(this.#milestonesMessage(this.#withheldEffects !== null));
  }

  /**
   * Called once per status period. Raises the milestone if needed, and allows signing once a quorum has
   * agreed for a whole period.
   */
  renew(): void {
    if (this.#hasSignedSinceMilestone) this.#setMilestone();
    if (this.#isDirty) this.#save();
    const hasQuorum = this.#confirmingPeers() >= this.#faults.quorumBeside(1);
    if (hasQuorum && this.#hadQuorum && !this.#isOldCopy) this.#releaseWithheldEffects();
    this.#hadQuorum = hasQuorum;
  }

  onMilestones(from: ReplicaId, { asks, newest }: Milestones): void {
    if (newest.length !== this.#faults.n) return this.#port.report(from, Misbehaviour.BadValue);
    this.#recordMilestone(from, newest[from] ?? 0);
    this.#reportedByPeer.set(from, newest[this.#self] ?? 0);
    this.#evaluateReports();
    if (asks) this.#port.send(from, this.#milestonesMessage(false));
  }

  #evaluateReports(): void {
    const { n, oneCorrect, available } = this.#faults;
    const confirmed = this.#laterReports().sort((a, b) => b - a)[oneCorrect - 1];
    if (confirmed !== undefined && !this.#isDataLost) return this.#refuse();
    if (confirmed !== undefined) this.#recordMilestone(this.#self, confirmed);
    // Counting this replica, all but f replicas know no later milestone, so f + 1 peers can never report one.
    if (this.#isDataLost && this.#reportedByPeer.size - this.#laterReports().length + 1 >= available) {
      this.#isDataLost = false;
      this.#isDirty = true;
    }
    if (this.#confirmingPeers() >= Math.min(oneCorrect, n - 1)) this.#releaseWithheldEffects();
  }

  /** The milestones of this replica, as reported by peers, that are later than its own newest milestone. */
  #laterReports(): number[] {
    const own = this.#newestMilestones[this.#self] ?? 0;
    return [...this.#reportedByPeer.values()].filter((milestone) => milestone > own);
  }

  /** Number of peers whose reports allow this replica to sign. */
  #confirmingPeers(): number {
    return this.#reportedByPeer.size - (this.#isDataLost ? 0 : this.#laterReports().length);
  }

  #refuse(): void {
    if (this.#isOldCopy) return;
    this.#isOldCopy = true;
    this.#withheldEffects ??= [];
    this.#port.report(this.#self, Misbehaviour.OldMemory);
  }

  #releaseWithheldEffects(): void {
    const withheld = this.#withheldEffects ?? [];
    this.#withheldEffects = null;
    for (const effect of withheld) this.certify(effect);
  }

  /** Persists and broadcasts a new milestone, so that peers learn of this run before its first signature. */
  #announceFirstSignature(): void {
    this.#hasSignedSinceStart = true;
    this.#setMilestone();
    this.#save();
    this.announce();
  }

  #setMilestone(): void {
    this.#hasSignedSinceMilestone = false;
    this.#recordMilestone(this.#self, (this.#newestMilestones[this.#self] ?? 0) + 1);
  }

  #recordMilestone(replica: ReplicaId, milestone: number): void {
    if (milestone <= (this.#newestMilestones[replica] ?? 0)) return;
    this.#newestMilestones[replica] = milestone;
    this.#isDirty = true;
  }

  /** Persists the milestones before any later message is sent. */
  #save(): void {
    this.#isDirty = false;
    this.#port.persist(0, this.#milestonesMessage(this.#isDataLost));
  }

  #milestonesMessage(asks: boolean): Milestones {
    return new Milestones({ asks, newest: [...this.#newestMilestones] });
  }
}
