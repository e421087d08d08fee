import type { Micros } from "@destiny/core/kernel/ids";

/** Adds up the time for which a session waits, so that calls with short deadlines together count as one long wait. */
export class Stopwatch {
  #elapsed: Micros = 0;
  /** Infinity while the stopwatch stands. */
  #since: Micros = Number.POSITIVE_INFINITY;

  run(isRunning: boolean, now: Micros): void {
    this.#elapsed += Math.max(0, now - this.#since);
    this.#since = isRunning ? now : Number.POSITIVE_INFINITY;
  }

  /** The stopwatch then stands until the next {@link run}. */
  reset(): void {
    this.#elapsed = 0;
    this.#since = Number.POSITIVE_INFINITY;
  }

  /** When the stopwatch reaches this time; infinity while it stands. */
  reaches(micros: Micros): Micros {
    return Math.ceil(this.#since + micros - this.#elapsed);
  }
}
