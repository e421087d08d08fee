import type { Micros } from "./ids.ts";

/** Each second without a delay forgives this many seconds of delay. */
const FORGIVEN_FRACTION = 0.15;
/** The balance stays below this multiple of the limit, so that a long outage is soon forgiven. */
const BALANCE_MAX = 1.25;

/**
 * Adds up the time for which one party has made another wait. A time-out begins anew with each wait, so a party
 * that stays just below it can delay others all the time. Only time without delays reduces this balance.
 */
export class DelayAccount {
  readonly #limit: Micros;
  #balance: Micros = 0;
  #countedUntil: Micros = 0;

  constructor(limit: Micros) {
    this.#limit = limit;
  }

  /**
   * Counts the delay from `since` to `now`, but no moment twice. Returns whether the limit is reached. With the
   * balance at `since`, a delay counts in full even if a shorter one within it was charged first.
   */
  charge(since: Micros, now: Micros, balanceBefore: Micros = Number.NEGATIVE_INFINITY): boolean {
    const start = Math.max(since, this.#countedUntil);
    const sum = Math.max(this.balanceAt(start) + now - start, balanceBefore + now - since);
    this.#balance = Math.min(BALANCE_MAX * this.#limit, sum);
    this.#countedUntil = now;
    return this.#balance >= this.#limit;
  }

  /** The balance at a time after the last charge. */
  balanceAt(time: Micros): Micros {
    return Math.max(0, this.#balance - FORGIVEN_FRACTION * (time - this.#countedUntil));
  }

  /** Takes back a delay that has turned out to have another cause. */
  refund(micros: Micros): void {
    this.#balance = Math.max(0, this.#balance - micros);
  }

  /** Forgives all delays up to `now`. */
  clear(now: Micros): void {
    this.#balance = 0;
    this.#countedUntil = now;
  }
}
