import { DOUBLINGS } from "../../../kernel/doublings.ts";
import type { Micros, ReplicaId, SequenceNumber } from "../../../kernel/ids.ts";
import type { Transit } from "../../../kernel/transit.ts";
import type { Parameters } from "../../../parameters.ts";
import type { TimedWait } from "../../orderer.ts";
import type { Judge } from "./judge.ts";

/** Each exchange of a step may take this many round trips. */
const ROUND_TRIPS = 1.25;
/** A busy machine may delay a step this many times: at the sender, at the O-primary and here. */
const MACHINES = 3;

export interface OrderDelaysOptions {
  readonly transit: Transit;
  readonly judge: Judge;
  readonly parameters: Pick<Parameters, "statusPeriod" | "orderBatchDelay">;
  readonly order: { readonly primary: ReplicaId };
  /** Whether the order would now be late under any O-primary. */
  readonly isExcused: () => boolean;
  /** Whether execution has a backlog, such as a large deletion. */
  readonly hasBacklog: () => boolean;
}

/**
 * Lets a backup charge the O-primary (the primary of the ordering instance) for the three steps that it
 * can prolong (dqbft.md 8).
 */
export class OrderDelays {
  /** From an accepted proposal of the ordering instance to its decision. */
  readonly decision: Step;
  /**
   * From the execution of an own batch to its proof. An O-primary that serves only f replicas late is seen by
   * the others in this step alone.
   */
  readonly proof: Step;
  readonly #options: OrderDelaysOptions;
  readonly #references = new Map<ReplicaId, Step>();
  #primary: ReplicaId;

  constructor(options: OrderDelaysOptions) {
    this.#options = options;
    this.#primary = options.order.primary;
    this.decision = new Step(options);
    this.proof = new Step(options);
  }

  /**
   * From the decision of a coordinator's batch to the proposal of its reference. A faulty coordinator can keep
   * its batches from the O-primary, so each coordinator has a step of its own.
   */
  reference(coordinator: ReplicaId): Step {
    const step = this.#references.get(coordinator) ?? new Step(this.#options);
    this.#references.set(coordinator, step);
    return step;
  }

  /**
   * Charges the status period if batches wait far longer for the O-primary's link than for the others. That
   * O-primary would hold the cluster to the rate of its link.
   */
  onStatus(from: ReplicaId): void {
    const { transit, judge, order, parameters, isExcused } = this.#options;
    if (from !== order.primary || isExcused()) return;
    // A full uplink is shared unevenly, so a long queue then says nothing about the peer's link.
    if (transit.isFarSlower(from) && !transit.links.areSaturated)
      judge.charge(from, "order", parameters.statusPeriod);
  }

  /**
   * Called when the ordering instance enters a view. If late steps have ended the last view, those that were
   * charged most get twice the time, so that views stop changing if that is no help.
   */
  onOrderView(): void {
    const { judge, order } = this.#options;
    const steps = [this.decision, this.proof, ...this.#references.values()];
    const wasSlow = judge.forgive(this.#primary);
    const most = Math.max(...steps.map(({ charged }) => charged));
    for (const step of steps) step.restart(wasSlow && step.charged > most / 2);
    judge.forgive(order.primary);
    this.#primary = order.primary;
  }
}

/** Times one slot at a time. */
class Step implements TimedWait {
  /** The sum of the recent late waits in this view. */
  charged: Micros = 0;
  readonly #options: OrderDelaysOptions;
  /** The slot that is being timed; 0 if there is none. */
  #seq: SequenceNumber = 0;
  #since: Micros = 0;
  #fullMicrosBefore: Micros = 0;
  #bytes = 0;
  #balanceBefore: Micros = 0;
  #doublings = 0;
  #punctualSince: Micros = 0;

  constructor(options: OrderDelaysOptions) {
    this.#options = options;
  }

  begin(seq: SequenceNumber, bytes: number): void {
    if (this.#seq > 0) return;
    this.#seq = seq;
    this.#bytes = bytes;
    const { transit, judge, order } = this.#options;
    this.#fullMicrosBefore = transit.fullMicros;
    this.#since = transit.links.now();
    this.#balanceBefore = judge.balanceOf(order.primary, this.#since);
  }

  end(seq: SequenceNumber): void {
    if (seq === this.#seq) this.endUpTo(seq);
  }

  /** `exchanges` is the number of round trips that the step may have needed under a correct O-primary. */
  endUpTo(seq: SequenceNumber, exchanges = 1): void {
    if (this.#seq === 0 || seq < this.#seq) return;
    this.#seq = 0;
    const { transit, judge, order, isExcused } = this.#options;
    const now = transit.links.now();
    if (now - this.#since <= MACHINES * transit.durations.noise) return this.#onPunctual(now);
    transit.survey();
    // While links are full, a quicker order would not raise the throughput.
    const full = transit.fullMicros - this.#fullMicrosBefore;
    const waited = now - this.#since - full - transit.longEntries.explained(this.#since, now);
    const allowed = this.#allowedFor(exchanges);
    if (waited <= (this.#doublings > 0 ? allowed / 2 : allowed)) return this.#onPunctual(now);
    this.#punctualSince = now;
    if (waited <= allowed || isExcused()) return;

    this.charged += waited;
    judge.noteWait(order.primary, waited);
    judge.charge(order.primary, "order", waited, this.#balanceBefore);
  }

  /** Abandons the present wait. */
  restart(getsMoreTime: boolean): void {
    if (getsMoreTime) this.#doublings = Math.min(DOUBLINGS, this.#doublings + 1);
    this.#seq = 0;
    this.charged = 0;
  }

  #allowedFor(exchanges: number): Micros {
    const { transit, order, parameters, hasBacklog } = this.#options;
    const { noise, patience } = transit.durations;
    // While execution has a backlog, each entry may take long.
    const least = MACHINES * (hasBacklog() ? patience : noise);
    const usual = transit.roundTrip;
    // The O-primary may be farther away than most peers, but it can also feign that.
    const roundTrip = Math.max(
      exchanges * usual,
      Math.min(2 * usual, transit.links.of(order.primary).roundTrip),
    );
    const added = parameters.orderBatchDelay + transit.stepDelay + transit.timeFor(this.#bytes);
    return (Math.max(least, ROUND_TRIPS * roundTrip) + added) * 2 ** this.#doublings;
  }

  /** Undoes the last doubling if no wait has needed it for a long time. */
  #onPunctual(now: Micros): void {
    if (now - this.#punctualSince < this.#options.transit.durations.horizon) return;
    this.#punctualSince = now;
    this.#doublings = Math.max(0, this.#doublings - 1);
    this.charged = 0;
  }
}
