import { performance } from "node:perf_hooks";

/** One event in so many is timed. The number is a prime, so that each of a slot's few events has its turn. */
export const TIMED_EVERY = 17;

/**
 * Times a sample of frequent, short events, for which two readings of the clock would be a large part of the
 * work.
 */
export class SampledTimer {
  #untimedLeft = 0;

  /**
   * The start of an event, for {@link secondsSince}; null if the event is not timed. The first event is
   * timed.
   */
  start(): number | null {
    const isTimed = this.#untimedLeft === 0;
    this.#untimedLeft = (isTimed ? TIMED_EVERY : this.#untimedLeft) - 1;
    return isTimed ? performance.now() : null;
  }
}

/**
 * The duration of an event that began at `startMillis`, by `performance.now()`; null if the event is not
 * timed.
 */
export function secondsSince(startMillis: number | null): number | null {
  return startMillis === null ? null : (performance.now() - startMillis) / 1_000;
}
