import type { Micros } from "@destiny/core/kernel/ids";
import type { Timing } from "@destiny/system/time/running-time";

/**
 * A lane is busy after so many requests of at most `bytes`, each within `gapMillis` of the lane's last request
 * or reply. Slower replies may come from distant replicas, which certify changes without being asked.
 */
const BUSY = { requests: 8, bytes: 16_384, gapMillis: 15, replyMicros: 60_000 };

/**
 * Lets one caller at a time add a query behind the operations of a busy lane's next request. The query then
 * sees their effects, and shares their slot and proof.
 */
export class LastPlace {
  readonly #timing: Timing;
  #requests = 0;
  #activeAt = Number.NEGATIVE_INFINITY;
  #end: ((isOffered: boolean) => void) | undefined;

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /**
   * Calls `add` just before the next request is made, and resolves with its result. Resolves with null if the
   * lane is not busy, or sends nothing soon. `add` must queue its operation at once, and must not throw.
   */
  take<Result>(add: () => Promise<Result>): Promise<Result | null> {
    const millis = Math.ceil(this.#activeAt + BUSY.gapMillis - this.#timing.runningMillis());
    if (this.#requests < BUSY.requests || millis <= 0 || this.#end !== undefined)
      return Promise.resolve(null);
    return new Promise((resolve) => {
      const timer = new this.#timing.Countdown(millis, () => this.#end?.(false));
      this.#end = (isOffered) => {
        this.#end = undefined;
        timer.stop();
        resolve(isOffered ? add() : null);
      };
    });
  }

  /** Called before the lane sends its waiting operations, which have this size. */
  beforeSend(bytes: number, inFlight: number, replyMicros: Micros): void {
    const now = this.#timing.runningMillis();
    const suits = bytes <= BUSY.bytes && replyMicros <= BUSY.replyMicros;
    const follows = inFlight > 0 || now - this.#activeAt <= BUSY.gapMillis;
    this.#requests = suits && follows ? this.#requests + 1 : 0;
    this.#activeAt = now;
    this.#end?.(suits);
  }

  onReply(): void {
    this.#activeAt = this.#timing.runningMillis();
  }
}
