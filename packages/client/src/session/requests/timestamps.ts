import { CLOCK_TIMESTAMP_MAX, COUNTER_MAX, TICKS_PER_MILLI } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";

export { TICKS_PER_MILLI };

const FIRST_LEAP_TICKS = 1024;
const LEAP_TICKS_MAX = 2 ** 32;

/**
 * Generates a client's timestamps and nonces, which increase strictly, also across restarts, without stored
 * state. They follow the wall clock in ticks of 1/64 ms. A restarted client can repeat old values only if the
 * previous process was further ahead of the clock than the restart took, or if the clock was set back.
 * Replicas then report the latest used timestamp ({@link pass}). If too few report it,
 * the client skips ahead with {@link leap}. The clock counts until the year 2100, and 48 bits last beyond
 * that.
 */
export class Timestamps {
  readonly #nowMillis: () => number;
  #lastTimestamp = 0;
  #leapTicks = FIRST_LEAP_TICKS;
  /**
   * Ticks that are added to the clock, if the cluster has seen timestamps of this key that are ahead of the
   * clock.
   */
  #offset = 0;

  /** `nowMillis` is the wall clock, in milliseconds since 1970. */
  constructor(nowMillis: () => number = Date.now) {
    this.#nowMillis = nowMillis;
  }

  /**
   * The value that {@link next} would return now: the clock, or the last timestamp plus one if that is
   * higher.
   */
  get upcoming(): number {
    return Math.max(this.#clockTicks(), this.#lastTimestamp + 1);
  }

  /** Whether all timestamps are used up. */
  get exhausted(): boolean {
    return this.#lastTimestamp >= COUNTER_MAX;
  }

  next(): number {
    this.#lastTimestamp = this.upcoming;
    invariant(this.#lastTimestamp <= COUNTER_MAX, "a client with no timestamps left signs nothing");
    return this.#lastTimestamp;
  }

  /**
   * Marks all timestamps up to this one as used. If the clock is behind this timestamp, the clock is shifted
   * forward permanently. Merely counting on would be too slow: replicas refuse timestamps below a floor,
   * which rises as they forget old clients.
   */
  pass(timestamp: number): void {
    if (timestamp > this.upcoming) this.#offset += timestamp - this.#clockTicks();
    this.#lastTimestamp = Math.max(this.#lastTimestamp, timestamp);
  }

  /**
   * Skips timestamps, because the cluster has seen later ones of this key and has not said which. The first
   * skip is 16 ms of ticks; each further skip is four times as long, up to 18 hours.
   */
  leap(): void {
    const leapt = Math.min(
      Math.max(this.#lastTimestamp, this.#clockTicks()) + this.#leapTicks,
      COUNTER_MAX - LEAP_TICKS_MAX,
    );
    this.#lastTimestamp = Math.max(this.#lastTimestamp, leapt);
    this.#leapTicks = Math.min(this.#leapTicks * 4, LEAP_TICKS_MAX);
  }

  /** Resets the leap size, because the cluster accepted a timestamp. */
  accepted(): void {
    this.#leapTicks = FIRST_LEAP_TICKS;
  }

  #clockTicks(): number {
    return Math.min(Math.floor(this.#nowMillis() * TICKS_PER_MILLI) + this.#offset, CLOCK_TIMESTAMP_MAX);
  }
}
