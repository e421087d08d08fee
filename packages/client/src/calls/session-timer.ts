import type { Micros } from "@destiny/core/kernel/ids";
import type { Countdown, Timing } from "@destiny/system/time/running-time";

/** The clock and the one timer of a client's session. */
export class SessionTimer {
  readonly #timing: Timing;
  readonly #tick: (now: Micros) => void;
  #countdown: Pick<Countdown, "stop"> | undefined;
  #dueAt: Micros = Number.POSITIVE_INFINITY;

  constructor(timing: Timing, tick: (now: Micros) => void) {
    this.#timing = timing;
    this.#tick = tick;
  }

  /** The clock for deadlines and retries. It counts only the time in which this process runs. */
  now(): Micros {
    return this.#timing.runningMillis() * 1000;
  }

  /** Sets the timer. A timer that is due earlier is kept, because early ticks are harmless. */
  wake(at: Micros): void {
    if (this.#dueAt <= at) return;
    this.stop();
    this.#dueAt = at;
    const millis = Math.max(0, Math.ceil((at - this.now()) / 1000));
    this.#countdown = new this.#timing.Countdown(millis, () => {
      this.#dueAt = Number.POSITIVE_INFINITY;
      this.#tick(this.now());
    });
  }

  stop(): void {
    this.#countdown?.stop();
  }
}
