import { pause } from "../until.ts";

const EASED_MILLIS = 1_000;

/** The pace of a load. At full speed, a load takes several times as much processor time as the start of a replica beside it. */
export class Pace {
  #easedUntil: Promise<unknown> | undefined;

  /** Until `work` ends, each caller makes only one call in a second. */
  easeDuring<T>(work: Promise<T>): Promise<T> {
    this.#easedUntil = work.catch(() => undefined);
    return work.finally(() => {
      this.#easedUntil = undefined;
    });
  }

  /** Waits for the time of the next call. All callers go on together, so that they share slots. */
  async next(): Promise<void> {
    if (this.#easedUntil !== undefined)
      await Promise.race([this.#easedUntil, pause(EASED_MILLIS - (performance.now() % EASED_MILLIS))]);
  }
}
