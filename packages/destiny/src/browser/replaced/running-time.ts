/**
 * As in `system/time/running-time`, but real time. Browsers wake the timers of a hidden tab once a minute,
 * which that clock would take for a stopped process: no timeout would end.
 */
export function runningMillis(): number {
  return performance.now();
}

/** As in `system/time/running-time`: calls back once, after so much real time. */
export class Countdown {
  readonly #timer: ReturnType<typeof setTimeout>;

  constructor(millis: number, callback: () => void) {
    this.#timer = setTimeout(callback, Math.ceil(millis));
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}

/** Uses no timer, because browsers delay the timers of a hidden page by a second or more. */
function atEndOfTurn(callback: () => void): void {
  queueMicrotask(callback);
}

const inBackground = (millis: number, callback: () => void): Countdown => new Countdown(millis, callback);

/** The clock and the timers of the page. */
export const REAL_TIMING: object = { runningMillis, atEndOfTurn, inBackground, Countdown };
