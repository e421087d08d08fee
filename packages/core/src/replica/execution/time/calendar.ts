import type { TimeZone } from "../../../kernel/time-zones.ts";
import { type Cron, DAY, HOUR, matchAfter, parseCron } from "../../../service/interface/cron.ts";

/** The times of a cron expression in a time zone. They decide results, so a change needs a feature level. */
export class Calendar {
  readonly #cron: Cron;
  readonly #zone: TimeZone;

  constructor(expression: string, zone: TimeZone) {
    this.#cron = parseCron(expression);
    this.#zone = zone;
  }

  /** The first time after `time`. */
  after(time: number): number {
    // Where the clocks change, a later reading can belong to an earlier time.
    let local = time + Math.min(...this.#offsetsAround(time));
    let first = Number.POSITIVE_INFINITY;
    do {
      local = matchAfter(this.#cron, local);
      first = Math.min(first, ...this.#timesOf(local).filter((each) => each > time));
    } while (local - Math.max(...this.#offsetsAround(local)) < first);
    return first;
  }

  /**
   * The time of the run that follows the one for `at`, which has taken place at `now`. Missed times are made up, but
   * of those that are less than an hour apart only one a day.
   */
  following(at: number, now: number): number {
    const next = this.after(at);
    return next > now || next - at >= HOUR ? next : this.after(Math.min(now, at + DAY - 1));
  }

  /**
   * An expression for every hour follows the clock. Any other names each of its times once: a repeated reading counts
   * the first time, and a skipped one is as much later as the clocks were put forward.
   */
  #timesOf(local: number): readonly number[] {
    const times = this.#zone.instantsOf(local);
    if (this.#cron.hours.length === 24) return times;
    return [times[0] ?? local - this.#zone.offsetAt(local - DAY)];
  }

  #offsetsAround(time: number): number[] {
    return [this.#zone.offsetAt(time - DAY), this.#zone.offsetAt(time + DAY)];
  }
}
