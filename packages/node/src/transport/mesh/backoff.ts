/** Exponential backoff with jitter. The delay doubles from a minimum to a maximum; attempts are unlimited. */
export class Backoff {
  readonly #minMillis: number;
  readonly #maxMillis: number;
  readonly #random: () => number;
  #failures = 0;

  /** `random` gives numbers from 0 to 1, as `Math.random` does. */
  constructor(minMillis: number, maxMillis: number, random: () => number = Math.random) {
    this.#minMillis = minMillis;
    this.#maxMillis = maxMillis;
    this.#random = random;
  }

  /**
   * Returns the milliseconds until the next attempt: a random 50 to 100% of the current backoff, so that
   * replicas do not all redial at the same moment.
   */
  next(): number {
    const span = Math.min(this.#maxMillis, this.#minMillis * 2 ** Math.min(this.#failures, 30));
    this.#failures += 1;
    return span * (0.5 + this.#random() / 2);
  }

  /** Returns to the minimum delay. Called after a connection has lasted for a while. */
  reset(): void {
    this.#failures = 0;
  }
}
