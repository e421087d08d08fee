import { QUEUE_MICROS } from "../kernel/flow.ts";
import type { Micros, TimerId } from "../kernel/ids.ts";
import type { Transit } from "../kernel/transit.ts";
import type { Port } from "./port.ts";

type Distance = Pick<Transit, "isLimitedByDistance" | "links" | "idleRoundTrip">;

/** Without queues, a proposal completes within this many round trips. */
const ROUND_TRIPS = 4;
/** Proposals that are not full are apart by this share of the time that the oldest one in flight has queued. */
const SPACING = 0.75;
/** The least pause before a proposal that came too soon is considered again. The batching delay may be 0. */
const RECHECK_MICROS: Micros = 5_000;

/** The state of a proposer's queue, as passed to {@link BatchPacer.ready}. */
export interface Waiting {
  /** Number of items that could be proposed now. */
  readonly count: number;
  /** Whether the waiting items fill a proposal. */
  readonly full: boolean;
  /** Whether no earlier proposal is still in flight. */
  readonly idle: boolean;
  /**
   * Whether the proposer must not propose now for another reason, such as a slow disk. The timer then keeps
   * restarting.
   */
  readonly held?: boolean;
  /** Whether many clients wait for credits. Their requests arrive one by one, so they are collected for longer. */
  readonly isCrowd?: boolean;
}

/**
 * Decides when a proposer stops collecting items and proposes. The proposer proposes when the items fill a
 * proposal, when the delay has expired, or when no proposal is in flight and the queue has reached a target
 * length. The target is the number of items in the proposals that just completed plus the number that were
 * queued at that moment.
 *
 * A single client is therefore served at once. Many clients, whose next commands arrive at about the same
 * time, share one proposal, which saves signatures.
 *
 * On long links, a proposal in flight does not mean that the replicas are busy. While they are not, an item
 * does not wait for such a proposal if that is older than the delay. While proposals wait in queues,
 * further small ones would only add votes to these queues, so they become rarer.
 */
export class BatchPacer {
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  readonly #timer: TimerId;
  readonly #delay: Micros;
  readonly #transit: Distance | undefined;
  #proposedAt: Micros = 0;
  /** When the proposals in flight were made, oldest first. */
  readonly #times: Micros[] = [];
  /** Number of items proposed since the proposer was last idle. */
  #inFlight = 0;
  /** The queue length at which an idle proposer proposes without waiting for the delay. */
  #targetLength = 1;
  #isTimerSet = false;
  #hasDelayPassed = false;

  constructor(port: Port, timer: TimerId, delay: Micros, transit?: Distance) {
    this.#transit = transit;
    this.#port = port;
    this.#timer = timer;
    this.#delay = delay;
  }

  /**
   * Returns whether to propose now. If not, and items are waiting, ensures that the timer is running. Call
   * this method after every event.
   */
  ready(waiting: Waiting): boolean {
    if (waiting.idle && this.#inFlight > 0) {
      this.#targetLength = this.#inFlight + waiting.count;
      this.#inFlight = 0;
      this.#times.length = 0;
    }
    if (waiting.count === 0) return false;
    const isTime =
      waiting.full ||
      this.#hasDelayPassed ||
      (waiting.idle ? waiting.count >= this.#targetLength : this.#maySkipDelay);
    const isTooSoon = isTime && this.#isTooSoon(waiting);
    if (isTime && waiting.held !== true && !isTooSoon) return true;
    if (!this.#isTimerSet) {
      this.#isTimerSet = true;
      this.#port.setTimer(this.#timer, Math.max(this.#delay, isTooSoon ? RECHECK_MICROS : 0));
    }
    return false;
  }

  #isTooSoon({ full, isCrowd }: Waiting): boolean {
    const transit = this.#transit;
    const oldest = this.#times[0];
    if (full || !transit?.idleRoundTrip || (oldest === undefined && !isCrowd)) return false;
    const now = transit.links.now();
    const queued = now - (oldest ?? now) - ROUND_TRIPS * transit.idleRoundTrip - QUEUE_MICROS.link;
    return now - this.#proposedAt < Math.max(SPACING * queued, isCrowd ? QUEUE_MICROS.coordinator : 0);
  }

  /** Records that the oldest proposal has completed, or all except the newest `left`. */
  onCompleted(left: number = this.#times.length - 1): void {
    while (this.#times.length > Math.max(0, left)) this.#times.shift();
  }

  get #maySkipDelay(): boolean {
    const transit = this.#transit;
    return transit?.isLimitedByDistance === true && transit.links.now() - this.#proposedAt >= this.#delay;
  }

  /** Records a proposal of `count` items and cancels the timer. */
  proposed(count: number): void {
    this.#inFlight += count;
    this.#proposedAt = this.#transit?.links.now() ?? 0;
    if (count > 0) this.#times.push(this.#proposedAt);
    this.#targetLength = Math.max(1, count);
    this.#hasDelayPassed = false;
    if (this.#isTimerSet) this.#port.cancelTimer(this.#timer);
    this.#isTimerSet = false;
  }

  /** Handles the expiry of the pacer's timer. */
  onTimer(): void {
    this.#isTimerSet = false;
    this.#hasDelayPassed = true;
  }
}
