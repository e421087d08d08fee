import { multiplierAfter } from "../../kernel/doublings.ts";
import type { SequenceNumber } from "../../kernel/ids.ts";

/** The back-off multiplier for the timeouts of one instance (dqbft.md 8). */
export class Patience {
  readonly #n: number;
  readonly #period: number;
  #changes = 0;
  /** The decided slot at the last complaint, or at the last reduction of the multiplier. */
  #mark: SequenceNumber = 0;

  /** After `period` decided slots without complaint one view change is forgiven. */
  constructor(n: number, period: number) {
    this.#n = n;
    this.#period = period;
  }

  get multiplier(): number {
    return multiplierAfter(this.#changes, this.#n);
  }

  /** The instance has changed its view. */
  grow(): void {
    this.#changes += 1;
  }

  /** Resets the multiplier when the instance returns to its home. */
  reset(): void {
    this.#changes = 0;
  }

  /** Records that slots up to `decided` are decided. `complaint` says whether any complaint is live. */
  progress(decided: SequenceNumber, complaint: boolean): void {
    if (complaint || this.#changes === 0) {
      this.#mark = decided;
      return;
    }
    while (decided - this.#mark >= this.#period && this.#changes > 0) {
      this.#mark += this.#period;
      this.#changes -= 1;
    }
  }
}
