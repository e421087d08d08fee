import { QUEUE_MICROS, RATE_MICROS, RateMeter } from "../kernel/flow.ts";
import type { Micros } from "../kernel/ids.ts";

/** Measures a link's rate, and whether its bulk is late for most of the time. */
export class LinkLoad {
  readonly #meter: RateMeter;
  /** The time in which bulk was late less the time in which it was not, up to `#lateAt`. */
  #lateBalance: Micros = 0;
  #lateAt: Micros;

  constructor(now: Micros) {
    this.#meter = new RateMeter(now);
    this.#lateAt = now;
  }

  onAcknowledged(bytes: number, now: Micros): void {
    this.rate(now);
    this.#meter.add(bytes, now);
  }

  /** Notes bulk that was acknowledged late, `age` after it was queued. */
  onLate(age: Micros, now: Micros): void {
    const elapsed = now - this.#lateAt;
    const late = Math.min(age, elapsed);
    // The limit on one step keeps a single pause of a process from counting as saturation.
    const balance =
      Math.max(0, this.#lateBalance - (elapsed - late)) + Math.min(late, QUEUE_MICROS.coordinator / 2);
    this.#lateBalance = Math.min(balance, QUEUE_MICROS.coordinator + RATE_MICROS);
    this.#lateAt = now;
  }

  /** The acknowledged bytes per second in the last complete period. */
  rate(now: Micros): number {
    this.#meter.add(0, now);
    return this.#meter.rate;
  }

  /** Whether bulk has been late for longer than a coordinator's batches may wait. */
  isSaturated(now: Micros): boolean {
    return this.#lateBalance - (now - this.#lateAt) > QUEUE_MICROS.coordinator;
  }
}
