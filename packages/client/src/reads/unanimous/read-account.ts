/** A read waits for its vouches twice as long as an ordered read takes, within these bounds. */
const PATIENCE_MILLIS = { min: 250, max: 1_000 };
/** Reads may lose this much time against ordered reads before the client orders them all. */
const CREDIT_MILLIS = 500;
/** The pause before the first probe doubles with each overdraft, and halves for each `calm` without one. */
const PAUSE_MILLIS = { min: 100, max: 30_000, calm: 10_000 };
const PROBE_MILLIS = 250;
/** An ordered read is measured once bundles have taken this long in all: at first, and since the last one. */
const MEASURE_AFTER_MILLIS = { first: 10_000, next: 30_000 };

/**
 * Counts the time that reads without a slot save or lose against ordered reads. After an overdraft, reads are
 * ordered until a probe beside them is faster. A member that is slow or lies thus costs a bounded time,
 * at ever longer intervals. All times are in milliseconds.
 */
export class ReadAccount {
  /** Whether reads try to do without a slot. */
  isOpen = true;
  #credit = CREDIT_MILLIS;
  #orderedMillis: number | undefined;
  #untilMeasurement = MEASURE_AFTER_MILLIS.first;
  #pause = 0;
  #openedAt = 0;
  #probeAt = 0;

  get patience(): number {
    const { min, max } = PATIENCE_MILLIS;
    return Math.min(Math.max(2 * (this.#orderedMillis ?? max), min), max);
  }

  onOrdered(millis: number): void {
    const sample = Math.min(millis, PATIENCE_MILLIS.max);
    this.#orderedMillis = ((this.#orderedMillis ?? sample) + sample) / 2;
    this.#untilMeasurement = MEASURE_AFTER_MILLIS.next;
  }

  /** Counts a bundle or a probe. `share` is the part of its queries that needs no slot. */
  onAnswered(millis: number, share: number, now: number): void {
    const saved = share * (this.#orderedMillis ?? millis) - millis;
    this.#untilMeasurement -= millis;
    if (this.isOpen) {
      this.#credit = Math.min(this.#credit + saved, CREDIT_MILLIS);
      if (this.#credit < 0) this.#close(now);
    } else if (share > 0 && saved >= 0 && now >= this.#openedAt) {
      this.isOpen = true;
      this.#credit = CREDIT_MILLIS;
      this.#openedAt = now;
    }
  }

  #close(now: number): void {
    if (!this.isOpen) return;
    const { min, max, calm } = PAUSE_MILLIS;
    const doublings = 1 - Math.floor((now - this.#openedAt) / calm);
    this.isOpen = false;
    this.#pause = Math.min(Math.max(this.#pause * 2 ** doublings, min), max);
    this.#probeAt = now + this.#pause;
    this.#openedAt = this.#probeAt;
  }

  /** Whether the caller must send a probe now. */
  takeProbe(now: number): boolean {
    if (now < this.#probeAt) return false;
    this.#probeAt = now + PROBE_MILLIS;
    return true;
  }

  /** Whether the caller must measure an ordered operation now. */
  takeMeasurement(): boolean {
    if (this.#untilMeasurement > 0) return false;
    this.#untilMeasurement = MEASURE_AFTER_MILLIS.next;
    return true;
  }
}
