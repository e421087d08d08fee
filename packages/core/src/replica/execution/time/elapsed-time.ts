import type { CountedReading } from "./agreement.ts";
import { withinRange } from "./local-clock.ts";

/**
 * The replicated time by which leases expire: the agreed clock minus the agreed offset, which is the sum of
 * the clocks' steps (docs/design.md#leases). It equals the agreed time until the clocks step, and it never
 * goes back.
 */
export class ElapsedTime {
  /** The value when the current round began. Batches may have passed the round's readings since then. */
  atRoundStart = 0;
  readonly #toleranceMillis: number;
  #now = 0;
  #offset = 0;

  constructor(toleranceMillis: number) {
    this.#toleranceMillis = toleranceMillis;
  }

  get now(): number {
    return this.#now;
  }

  get offset(): number {
    return this.#offset;
  }

  /**
   * Whether a value is so far behind that the clocks must have been set back. Correct clocks may differ by
   * the tolerance, and a faulty replica can lower the agreed clock by the tolerance again.
   */
  isSetBack(elapsed: number, since: number = this.#now): boolean {
    return elapsed < since - 2 * this.#toleranceMillis;
  }

  /** Applies the result of a round. */
  advance({ clock, offset }: CountedReading): void {
    // Replicas that were down while their clocks were set back report no step. The elapsed time then continues from its present value.
    this.#offset = this.isSetBack(clock - offset, this.atRoundStart) ? clock - this.#now : offset;
    this.follow(clock);
  }

  /** Advances to a clock without changing the offset. */
  follow(clock: number): void {
    this.#now = Math.max(this.#now, withinRange(clock - this.#offset));
  }

  load(now: number, offset: number): void {
    this.#now = now;
    this.atRoundStart = now;
    this.#offset = offset;
  }
}
