import { multiplierAfter } from "../../kernel/doublings.ts";
import type { SequenceNumber } from "../../kernel/ids.ts";

/** The back-off multiplier for the timeouts of one instance (dqbft.md 8). */
export class Patience {
  readonly #n: number;
  readonly #period: number;
  #viewChanges = 0;
  /** The decided slot at the last complaint, or at the last reduction of the multiplier. */
  #periodStart: SequenceNumber = 0;
  #calmTicks = 0;

  /**
   * The multiplier grows with the instance's view changes. One view change stops counting after every
   * `period` slots that are decided without a complaint.
   */
  constructor(n: number, period: number) {
    this.#n = n;
    this.#period = period;
  }

  get multiplier(): number {
    return multiplierAfter(this.#viewChanges, this.#n);
  }

  /** Counts one more view change of the instance, which may raise the multiplier. */
  grow(): void {
    this.#viewChanges += 1;
    this.#calmTicks = 0;
  }

  /** Called when a wait has used half of its timeout, so that a shorter timeout would have expired. */
  disturb(): void {
    this.#calmTicks = 0;
  }

  /**
   * Counts a tick. One view change stops counting after a whole undisturbed timeout, which is `ticks` times
   * the multiplier.
   */
  tick(ticks: number): void {
    if (this.#viewChanges === 0) return;
    this.#calmTicks += 1;
    if (this.#calmTicks < ticks * this.multiplier) return;
    this.#calmTicks = 0;
    this.#viewChanges -= 1;
  }

  /** Resets the multiplier. Called when the instance returns to its original primary. */
  reset(): void {
    this.#viewChanges = 0;
  }

  /**
   * Records that the slots up to `decided` are decided. `complaint` is true while any complaint is unexpired.
   */
  progress(decided: SequenceNumber, complaint: boolean): void {
    if (complaint || this.#viewChanges === 0) {
      this.#periodStart = decided;
      return;
    }
    while (decided - this.#periodStart >= this.#period && this.#viewChanges > 0) {
      this.#periodStart += this.#period;
      this.#viewChanges -= 1;
    }
  }
}
