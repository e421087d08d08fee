import { DelayAccount } from "../../../kernel/delay-account.ts";
import type { Micros, ReplicaId, SequenceNumber } from "../../../kernel/ids.ts";
import type { Transit } from "../../../kernel/transit.ts";
import type { Parameters } from "../../../parameters.ts";
import type { TimedWait } from "../../orderer.ts";

/** A step may take this many round trips. */
const ROUND_TRIPS = 1.25;
/** A step may always take the pull delay divided by this number. */
const STEPS_PER_PULL = 3;
/** A step may also take this many times the O-primary's batching delay. */
const BATCH_DELAYS = 4;
/** Delays lead to a complaint when they add up to this many suspicion delays. One wait counts for at most one. */
const SUSPICION_DELAYS = 1.25;
/** While execution has a backlog, each entry may take long, and a step this many times the least allowed time. */
const BACKLOG_FACTOR = 8;
const DOUBLINGS_MAX = 6;
/** After this many consecutive punctual waits, one doubling is undone. */
const WAITS_TO_FORGIVE = 1024;

export interface OrderDelaysOptions {
  readonly transit: Pick<Transit, "links" | "roundTrip" | "stepDelay" | "timeFor" | "fullMicros" | "survey">;
  readonly parameters: Pick<Parameters, "pullDelay" | "suspicionDelay" | "orderBatchDelay">;
  readonly order: { readonly primary: ReplicaId };
  /** Whether the order would now be late under any O-primary. */
  readonly isExcused: () => boolean;
  /** Whether execution has a backlog, such as a large deletion. */
  readonly hasBacklog: () => boolean;
  readonly complain: () => void;
}

/**
 * Lets a backup add up the delays in the three steps that the O-primary (the primary of the ordering instance)
 * can prolong (dqbft.md 8). Each step takes at most one round trip under a correct O-primary.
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

  constructor(options: OrderDelaysOptions) {
    this.#options = options;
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

  /** Called when the ordering instance enters a view. */
  onOrderView(): void {
    for (const step of [this.decision, this.proof, ...this.#references.values()]) step.onOrderView();
  }
}

/** Times one slot at a time. */
class Step implements TimedWait {
  readonly #options: OrderDelaysOptions;
  readonly #account: DelayAccount;
  readonly #leastAllowed: Micros;
  /** The slot that is being timed; 0 if there is none. */
  #seq: SequenceNumber = 0;
  #since: Micros = 0;
  #fullMicrosBefore: Micros = 0;
  #bytes = 0;
  /** A view change after a complaint doubles the allowed time, so that views stop changing if that is no help. */
  #doublings = 0;
  #hasComplained = false;
  #punctualWaits = 0;

  constructor(options: OrderDelaysOptions) {
    const { suspicionDelay, pullDelay, orderBatchDelay } = options.parameters;
    this.#options = options;
    this.#account = new DelayAccount(SUSPICION_DELAYS * suspicionDelay);
    this.#leastAllowed = Math.max(pullDelay / STEPS_PER_PULL, BATCH_DELAYS * orderBatchDelay);
  }

  begin(seq: SequenceNumber, bytes: number): void {
    if (this.#seq > 0) return;
    this.#seq = seq;
    this.#bytes = bytes;
    this.#fullMicrosBefore = this.#options.transit.fullMicros;
    this.#since = this.#options.transit.links.now();
  }

  end(seq: SequenceNumber): void {
    if (seq === this.#seq) this.endUpTo(seq);
  }

  endUpTo(seq: SequenceNumber): void {
    if (this.#seq === 0 || seq < this.#seq) return;
    this.#seq = 0;
    const { transit, parameters, isExcused, complain } = this.#options;
    const now = transit.links.now();
    if (now - this.#since > this.#leastAllowed) transit.survey();
    // While links are full, a quicker order would not raise the throughput.
    const waited = now - this.#since - (transit.fullMicros - this.#fullMicrosBefore);
    if (!this.#isLate(waited)) return this.#onPunctual();
    if (isExcused()) return;

    this.#punctualWaits = 0;
    this.#hasComplained = this.#account.charge(now - Math.min(waited, parameters.suspicionDelay), now);
    if (this.#hasComplained) complain();
  }

  onOrderView(): void {
    if (this.#hasComplained) this.#doublings = Math.min(DOUBLINGS_MAX, this.#doublings + 1);
    this.#hasComplained = false;
    this.#seq = 0;
    this.#account.clear(this.#options.transit.links.now());
  }

  #isLate(waited: Micros): boolean {
    if (waited <= this.#leastAllowed) return false;
    const { transit, order, hasBacklog } = this.#options;
    const least = this.#leastAllowed * (hasBacklog() ? BACKLOG_FACTOR : 1);
    const usual = transit.roundTrip;
    // The O-primary may be farther away than most peers, but it can also feign that.
    const roundTrip = Math.max(usual, Math.min(2 * usual, transit.links.of(order.primary).roundTrip));
    const added = transit.stepDelay + transit.timeFor(this.#bytes);
    const allowed = Math.max(least, ROUND_TRIPS * roundTrip) + added;
    return waited > allowed * 2 ** this.#doublings;
  }

  #onPunctual(): void {
    this.#punctualWaits = (this.#punctualWaits + 1) % WAITS_TO_FORGIVE;
    if (this.#punctualWaits === 0) this.#doublings = Math.max(0, this.#doublings - 1);
  }
}
