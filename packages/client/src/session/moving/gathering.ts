import { RateMeter, REPORT_MICROS } from "@destiny/core/kernel/flow";
import type { Micros } from "@destiny/core/kernel/ids";
import { doubled, MILLIS } from "../../ranking/durations.ts";

/**
 * Decides when a client that has spread out returns to its first coordinator. The end of advice is not
 * enough, because the spreading itself may have ended the saturation.
 */
export class Gathering {
  readonly #jitter: number;
  /** A client whose rate has not fallen waits for the horizon, and twice as long whenever that was too early. */
  #doublings = 0;
  #advisedAt: Micros = 0;
  #gatheredAt: Micros = Number.NEGATIVE_INFINITY;
  /** A coordinator whose links are saturated gives advice several times in the meter's period. */
  #meter: RateMeter | null = null;
  #servedBytes = 0;
  #peakRate = 0;

  /** `seed` is a byte that differs among clients, so that they return one by one. */
  constructor(seed: number) {
    this.#jitter = 1 + seed / 256;
  }

  /** Called when a coordinator says that links are the limit. */
  onAdvice(now: Micros): void {
    if (now - this.#gatheredAt < MILLIS.horizon * 1000) this.#doublings += 1;
    this.#gatheredAt = Number.NEGATIVE_INFINITY;
    this.#advisedAt = now;
  }

  /** Takes the client's total of served bytes, and returns true when it should gather. */
  check(servedBytes: number, now: Micros): boolean {
    const bytes = this.#meter === null ? 0 : servedBytes - this.#servedBytes;
    this.#servedBytes = servedBytes;
    this.#meter ??= new RateMeter(now, REPORT_MICROS);
    if (!this.#meter.add(bytes, now)) return false;
    const { rate } = this.#meter;
    this.#peakRate = Math.max(this.#peakRate, rate);
    const wait =
      rate <= this.#peakRate / 2
        ? REPORT_MICROS
        : doubled(MILLIS.horizon * 1000, this.#doublings) * this.#jitter;
    if (now - this.#advisedAt < wait) return false;
    this.#meter = null;
    this.#peakRate = 0;
    this.#gatheredAt = now;
    return true;
  }
}
