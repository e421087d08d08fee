import type { OrderPosition } from "../../base/order-position.ts";
import { planRead, type ReadPlan, type ReadReason } from "../../base/read-plan.ts";
import type { PollSource } from "../unanimous/polls.ts";
import { encodeRunBarrier } from "../unanimous/run-barrier.ts";

/** The longest time for which reads wait for a poll alone, however long the last ordered barrier took. */
export const PATIENCE_MILLIS_MAX = 250;
/** When polls have taken this long in all, the duration of an ordered barrier is measured again. */
export const POLLING_MILLIS_MAX = 1_000;

/** Takes the position of a barrier, or the error with which the barrier's operation has failed. */
export type OnOrdered = (result: OrderPosition | Error) => void;
/** The same, with the reason for which the barrier was polled or ordered. */
export type OnFound = (result: OrderPosition | Error, reason: ReadReason) => void;

export interface BarrierFinderOptions {
  /** Submits an operation as a client of the cluster, and calls `done` later with the verified position. */
  readonly submit: (operation: Uint8Array, done: OnOrdered) => void;
  /** The running replica, if any. It has no polls if its driver gives it no `runId`. */
  readonly source: () => { readonly polls?: PollSource | undefined } | null;
  /** A monotonic clock in milliseconds. Only speed depends on it. */
  readonly now: () => number;
  /** Calls `expire` later, unless the returned function is called first. */
  readonly setTimer: (millis: number, expire: () => void) => () => void;
}

/** The search for one barrier. */
interface Search {
  readonly polls: PollSource | undefined;
  readonly found: OnFound;
  readonly ended: () => void;
  isFound: boolean;
  isOrdering: boolean;
}

/**
 * Finds barriers by a poll or by an ordered operation, whichever is faster (docs/design.md#reads). At
 * first both start together. If the poll wins, later polls run alone for as long as that operation took. A
 * poll that needs longer gets an operation beside it, and from then on both start together again. A faulty
 * member can therefore delay a read by no more than the duration of one ordered barrier.
 */
export class BarrierFinder {
  readonly #options: BarrierFinderOptions;
  /** How long a poll runs alone. */
  #patienceMillis = 0;
  /** What is left of {@link POLLING_MILLIS_MAX}; 0 after a poll that was too slow. */
  #pollingMillisLeft = 0;

  constructor(options: BarrierFinderOptions) {
    this.#options = options;
  }

  /** The way that the next barrier is expected to take. */
  plan(): ReadPlan {
    const runIds = this.#options.source()?.polls?.awaitedRuns();
    return planRead({
      unsupported: runIds === undefined,
      restart: runIds !== undefined && runIds.length > 0,
      "member-late": this.#pollingMillisLeft <= 0,
    });
  }

  /**
   * Calls `found` with a barrier, and then `ended` when no operation is in flight. Call it again only after
   * that.
   */
  find(found: OnFound, ended: () => void): void {
    const polls = this.#options.source()?.polls;
    const search: Search = { polls, found, ended, isFound: false, isOrdering: false };
    if (polls !== undefined && this.plan().way === "members") this.#pollAlone(search, polls);
    else this.#race(search);
  }

  #pollAlone(search: Search, polls: PollSource): void {
    const { now, setTimer } = this.#options;
    const started = now();
    const cancelTimer = setTimer(this.#patienceMillis, () => this.#order(search));
    polls.start((position) => {
      if (search.isOrdering) return finish(search, position);
      cancelTimer();
      this.#pollingMillisLeft -= now() - started;
      finish(search, position);
      search.ended();
    });
  }

  #race(search: Search): void {
    const { now } = this.#options;
    const started = now();
    this.#order(search, () => {
      this.#patienceMillis = Math.min(now() - started, PATIENCE_MILLIS_MAX);
      this.#pollingMillisLeft = POLLING_MILLIS_MAX;
    });
    search.polls?.start((position) => finish(search, position));
  }

  /** Submits the operation. Calls `onOvertaken` with its reply if the poll has ended before. */
  #order(search: Search, onOvertaken?: () => void): void {
    search.isOrdering = true;
    this.#pollingMillisLeft = 0;
    const { reason } = this.plan();
    this.#options.submit(encodeRunBarrier(search.polls?.awaitedRuns() ?? []), (result) => {
      if (search.isFound && !(result instanceof Error)) onOvertaken?.();
      finish(search, result, reason);
      search.ended();
    });
  }
}

function finish(search: Search, result: OrderPosition | Error, reason: ReadReason = "present"): void {
  if (search.isFound) return;
  search.isFound = true;
  search.found(result, reason);
}
