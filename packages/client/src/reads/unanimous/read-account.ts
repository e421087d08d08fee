import { TokenBucket } from "@destiny/core/kernel/token-bucket";
import { MILLIS, RETRY_MILLIS } from "../../ranking/durations.ts";

/**
 * Counts the time that reads without a slot save or lose against ordered reads. After an overdraft, reads are
 * ordered until a probe beside them is faster. A member that is slow or lies thus costs a bounded time,
 * at ever longer intervals. All times are in milliseconds.
 */
export class ReadAccount {
  /** Whether reads try to do without a slot. */
  isOpen = true;
  /** Reads may lose this much time against ordered reads before the client orders them all. */
  #credit = new TokenBucket(MILLIS.prompt);
  #orderedMillis: number | undefined;
  /** An ordered read is measured once bundles have taken this much longer in all. */
  #untilMeasurement = MILLIS.recovery;
  #pause = 0;
  #openedAt = 0;
  #probeAt = 0;

  /** A read waits for its vouches twice as long as an ordered read takes, within bounds. */
  get patience(): number {
    return Math.min(Math.max(2 * (this.#orderedMillis ?? RETRY_MILLIS), MILLIS.prompt / 2), RETRY_MILLIS);
  }

  onOrdered(millis: number): void {
    const sample = Math.min(millis, RETRY_MILLIS);
    this.#orderedMillis = ((this.#orderedMillis ?? sample) + sample) / 2;
    this.#untilMeasurement = MILLIS.memory;
  }

  /** Counts a bundle or a probe. `share` is the part of its queries that needs no slot. */
  onAnswered(millis: number, share: number, now: number): void {
    const saved = share * (this.#orderedMillis ?? millis) - millis;
    this.#untilMeasurement -= millis;
    if (this.isOpen) {
      if (saved >= 0) this.#credit.refill(saved);
      else this.#credit.spend(-saved);
      if (this.#credit.tokens < 0) this.#close(now);
    } else if (share > 0 && saved >= 0 && now >= this.#openedAt) {
      this.isOpen = true;
      this.#credit = new TokenBucket(MILLIS.prompt);
      this.#openedAt = now;
    }
  }

  /** The pause before the first probe doubles with each overdraft, and halves with each calm stretch. */
  #close(now: number): void {
    const doublings = 1 - Math.floor((now - this.#openedAt) / MILLIS.recovery);
    this.isOpen = false;
    this.#pause = Math.min(Math.max(this.#pause * 2 ** doublings, MILLIS.patience), MILLIS.horizon / 2);
    this.#probeAt = now + this.#pause;
    this.#openedAt = this.#probeAt;
  }

  /** Whether the caller must send a probe now. */
  takeProbe(now: number): boolean {
    if (now < this.#probeAt) return false;
    this.#probeAt = now + MILLIS.patience;
    return true;
  }

  /** Whether the caller must measure an ordered operation now. */
  takeMeasurement(): boolean {
    if (this.#untilMeasurement > 0) return false;
    this.#untilMeasurement = MILLIS.memory;
    return true;
  }
}
