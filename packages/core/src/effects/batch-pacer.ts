import type { Micros, TimerId } from "../kernel/ids.ts";
import type { Port } from "./port.ts";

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
}

/** After an attempt to merge groups that the timer has ended, this many occasions for another attempt are passed over. */
const OCCASIONS_AFTER_FAILURE = 8;

/**
 * Decides when a proposer stops collecting items and proposes. The proposer proposes when the items fill a
 * proposal, when the delay has expired, or when no proposal is in flight and the queue has reached a target
 * length. The target is the number of items in the proposals that just completed plus the number that were
 * queued at that moment.
 *
 * A single client is therefore served at once. Many clients, whose next commands arrive at about the same
 * time, share one proposal, which saves signatures.
 *
 * Clients can fall into groups that take turns: the delay of one group expires just before the other group, which was answered last, sends
 * again. With `mergesGroups`, the delay restarts when the last proposal in flight completes, so that both groups share the next proposal.
 * Callers that do not wait for answers gain nothing from the restart, so the restart is rare while it fails.
 */
export class BatchPacer {
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  readonly #timer: TimerId;
  readonly #delay: Micros;
  /** Number of items proposed since the proposer was last idle. */
  #inFlight = 0;
  /** The queue length at which an idle proposer proposes without waiting for the delay. */
  #targetLength = 1;
  #isTimerSet = false;
  #hasDelayPassed = false;
  /** The occasions to merge groups that are still passed over; infinite if groups are never merged. */
  #occasionsToSkip: number;
  #isMerging = false;

  constructor(port: Port, timer: TimerId, delay: Micros, mergesGroups = false) {
    this.#occasionsToSkip = mergesGroups ? 0 : Number.POSITIVE_INFINITY;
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
      if (this.#isTimerSet) this.#tryToMerge();
    }
    if (waiting.count === 0) return false;
    const isTime =
      waiting.full || this.#hasDelayPassed || (waiting.idle && waiting.count >= this.#targetLength);
    if (isTime && waiting.held !== true) return true;
    if (!this.#isTimerSet) {
      this.#isTimerSet = true;
      this.#port.setTimer(this.#timer, this.#delay);
    }
    return false;
  }

  /** Records a proposal of `count` items and cancels the timer. */
  proposed(count: number): void {
    this.#inFlight += count;
    this.#targetLength = Math.max(1, count);
    this.#hasDelayPassed = false;
    this.#isMerging = false;
    if (this.#isTimerSet) this.#port.cancelTimer(this.#timer);
    this.#isTimerSet = false;
  }

  /** Handles the expiry of the pacer's timer. */
  onTimer(): void {
    this.#isTimerSet = false;
    this.#hasDelayPassed = true;
    if (this.#isMerging) this.#occasionsToSkip = OCCASIONS_AFTER_FAILURE;
  }

  #tryToMerge(): void {
    this.#isMerging = this.#occasionsToSkip === 0;
    if (this.#isMerging) this.#port.setTimer(this.#timer, this.#delay);
    else this.#occasionsToSkip -= 1;
  }
}
