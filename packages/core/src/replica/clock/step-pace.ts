/** The pause before a reading is this share of the time that the previous round took. */
const PAUSE_FRACTION = 0.5;
const PAUSE_MILLIS_MAX = 250;

/**
 * Spaces the readings that only background steps need. Without pauses, the f + 1 fastest replicas would run
 * one step after another, and a slower replica would fall behind for the whole conversion. The pauses are
 * local, and change only when the steps run.
 */
export class StepPace {
  #round = 0;
  /** When the pause before this replica's reading of the round ends; null before the first round. */
  #pauseEnd: number | null = null;

  /**
   * How long this replica should wait before it submits a reading for the round; at most 0 if it should not
   * wait. With `leavesHalf`, a pause is as long as the round before it.
   */
  millisUntilReading(round: number, now: number, leavesHalf = false): number {
    if (round !== this.#round) {
      // The first pause is the longest, because clients connect to a new epoch at that moment.
      const took = this.#pauseEnd === null ? Number.POSITIVE_INFINITY : Math.max(0, now - this.#pauseEnd);
      this.#round = round;
      this.#pauseEnd = now + Math.min(Math.ceil(leavesHalf ? took : took * PAUSE_FRACTION), PAUSE_MILLIS_MAX);
    }
    const wait = (this.#pauseEnd ?? now) - now;
    // A longer wait means that the clock was set back.
    return wait > PAUSE_MILLIS_MAX ? 0 : wait;
  }
}
