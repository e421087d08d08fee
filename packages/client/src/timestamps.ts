import { CLOCK_TIMESTAMP_MAX, COUNTER_MAX } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";

/** Timestamps in one millisecond: a client that signs more per second than 64,000 on average runs ahead of its clock. */
export const TICKS_PER_MILLI = 64;

const FIRST_LEAP = 1024;
const LEAP_MAX = 2 ** 32;

/**
 * Timestamps and nonces of one client: strictly increasing, across restarts too, with nothing stored. They start at the
 * wall clock, 1/64 ms to a tick, so a restarted client is ahead of its past self unless that ran ahead of the clock for
 * longer than the restart took, or the clock was set back. Then replicas say which timestamps have passed ({@link pass});
 * older ones only refuse, and {@link leap} catches up. The clock counts until the year 2100, and 48 bits last beyond it.
 */
export class Timestamps {
  readonly #nowMillis: () => number;
  #last = 0;
  #leap = FIRST_LEAP;
  /** Ticks that are added to a clock that is behind the cluster. */
  #offset = 0;

  /** `nowMillis` is the wall clock, in milliseconds since 1970. */
  constructor(nowMillis: () => number = Date.now) {
    this.#nowMillis = nowMillis;
  }

  /** What {@link next} would give now: the clock's, or one more than the last if that is later. */
  get upcoming(): number {
    return Math.max(this.#clock(), this.#last + 1);
  }

  /** Whether there is none left. */
  get exhausted(): boolean {
    return this.#last >= COUNTER_MAX;
  }

  next(): number {
    this.#last = this.upcoming;
    invariant(this.#last <= COUNTER_MAX, "a client with no timestamps left signs nothing");
    return this.#last;
  }

  /** All up to this one have passed. A clock that is behind runs on from there, so that the client table's floor does not overtake it. */
  pass(timestamp: number): void {
    if (timestamp > this.upcoming) this.#offset += timestamp - this.#clock();
    this.#last = Math.max(this.#last, timestamp);
  }

  /** The cluster is ahead of us: skip 16 ms worth of timestamps, then four times as many each time, up to 18 hours. */
  leap(): void {
    const leapt = Math.min(Math.max(this.#last, this.#clock()) + this.#leap, COUNTER_MAX - LEAP_MAX);
    this.#last = Math.max(this.#last, leapt);
    this.#leap = Math.min(this.#leap * 4, LEAP_MAX);
  }

  /** The last one was late enough: the next leap is a small one. */
  accepted(): void {
    this.#leap = FIRST_LEAP;
  }

  #clock(): number {
    return Math.min(Math.floor(this.#nowMillis() * TICKS_PER_MILLI) + this.#offset, CLOCK_TIMESTAMP_MAX);
  }
}
