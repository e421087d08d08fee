/** Silence after which the gateway is probed. It is longer than the time between two heartbeats. */
const PROBE_MILLIS = 2_000;
/** Further silence after which the gateway counts as failed. */
const GIVE_UP_MILLIS = 3_000;

/**
 * Notices that a gateway has gone silent. It takes two timers in a row, so a page that was suspended has time
 * to read what arrived meanwhile.
 */
export class SilenceWatch {
  readonly #probe: () => void;
  readonly #giveUp: (silentMillis: number) => void;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #stopped = false;

  constructor(probe: () => void, giveUp: (silentMillis: number) => void) {
    this.#probe = probe;
    this.#giveUp = giveUp;
    this.heard();
  }

  /** The gateway has shown that it runs. */
  heard(): void {
    if (this.#stopped) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#timer = setTimeout(() => this.#giveUp(PROBE_MILLIS + GIVE_UP_MILLIS), GIVE_UP_MILLIS);
      this.#probe();
    }, PROBE_MILLIS);
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }
}
