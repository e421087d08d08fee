import type { Micros } from "@destiny/core/kernel/ids";
import type { Settlement } from "../session-port.ts";
import { Submission } from "../submission.ts";
import type { Reservation } from "./reservation.ts";

/** What the claims use of a session's submissions. */
interface Queue {
  /** The oldest call that is not signed yet. */
  oldestQueued(): Submission | undefined;
  isUnderWay(): boolean;
  remove(claim: Submission): void;
  settle(call: Submission, settlement: Settlement): void;
}

/** The unanswered claims of a {@link Reservation}, below feature level 5. No call is signed while there are any. */
export class Claims {
  readonly #unanswered = new Set<Submission>();
  readonly #queue: Queue;
  #reservation: Reservation | undefined;

  constructor(queue: Queue) {
    this.#queue = queue;
  }

  /**
   * Claims a new range of timestamps if a call waits for one, and drops the claims if no call waits any
   * longer. Returns the unanswered claims, if there are any.
   */
  update(reservation: Reservation, now: Micros): Iterable<Submission> | undefined {
    this.#reservation = reservation;
    const hasCall = this.#queue.oldestQueued() !== undefined;
    if (!hasCall && this.#unanswered.size > 0) this.drop();
    if (hasCall && !this.#queue.isUnderWay() && !reservation.hasTimestamp(now))
      for (const operations of reservation.claim(now))
        this.#unanswered.add(new Submission(operations, Number.POSITIVE_INFINITY, true));
    return this.#unanswered.size > 0 ? this.#unanswered : undefined;
  }

  /** Gives up the reserved range, if there is one. */
  drop(): void {
    for (const claim of this.#unanswered) this.#queue.remove(claim);
    this.#unanswered.clear();
    this.#reservation?.drop();
  }

  /** A refused claim fails the oldest waiting call, which the cluster would refuse for the same reason. */
  settle(claim: Submission, settlement: Settlement): void {
    if (settlement.ok) return void this.#unanswered.delete(claim);
    this.drop();
    const waiting = this.#queue.oldestQueued();
    if (waiting !== undefined) this.#queue.settle(waiting, settlement);
  }
}
