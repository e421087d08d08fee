import type { Micros } from "../kernel/ids.ts";

const RATE_PERIOD_MICROS: Micros = 1_000_000;
/** A link is saturated once its bulk has been late for this much longer than it has not. */
const SATURATED_MICROS: Micros = 300_000;
const LATE_MICROS_MAX: Micros = 1_300_000;

/** Measures a link's rate, and whether its bulk is late for most of the time. */
export class LinkLoad {
  #periodStart: Micros;
  #periodBytes = 0;
  #rate = 0;
  /** The time in which bulk was late less the time in which it was not, up to `#lateAt`. */
  #lateBalance: Micros = 0;
  #lateAt: Micros;

  constructor(now: Micros) {
    this.#periodStart = now;
    this.#lateAt = now;
  }

  onAcknowledged(bytes: number, now: Micros): void {
    this.rate(now);
    this.#periodBytes += bytes;
  }

  /** Notes bulk that was acknowledged late, `age` after it was queued. */
  onLate(age: Micros, now: Micros): void {
    const elapsed = now - this.#lateAt;
    const late = Math.min(age, elapsed);
    // The limit on one step keeps a single pause of a process from counting as saturation.
    const balance = Math.max(0, this.#lateBalance - (elapsed - late)) + Math.min(late, SATURATED_MICROS / 2);
    this.#lateBalance = Math.min(balance, LATE_MICROS_MAX);
    this.#lateAt = now;
  }

  /** The acknowledged bytes per second in the last complete period. */
  rate(now: Micros): number {
    const elapsed = now - this.#periodStart;
    if (elapsed < RATE_PERIOD_MICROS) return this.#rate;
    this.#rate = Math.round((this.#periodBytes * 1e6) / elapsed);
    this.#periodStart = now;
    this.#periodBytes = 0;
    return this.#rate;
  }

  isSaturated(now: Micros): boolean {
    return this.#lateBalance - (now - this.#lateAt) > SATURATED_MICROS;
  }
}
