import { HEARTBEAT_MILLIS } from "@destiny/core/wire/clients/relayed";
import type { Countdown, Timing } from "@destiny/system/time/running-time";

/** The gateway is probed when a heartbeat is late by this time. */
const LATE_MILLIS = 1_000;
/** Further silence after which the gateway counts as failed. */
const GIVE_UP_MILLIS = 3_000;

/**
 * Notices that a gateway has gone silent. It takes two timers in a row, so a page that was suspended has time
 * to read what arrived meanwhile.
 */
export class SilenceWatch {
  /** The time between two heartbeats. A change counts from the next call of {@link heard}. */
  heartbeatMillis: number = HEARTBEAT_MILLIS;
  readonly #probe: () => void;
  readonly #giveUp: (silentMillis: number) => void;
  readonly #patienceMillis: () => number;
  readonly #line: Timing;
  #timer: Pick<Countdown, "stop"> | undefined;
  #stopped = false;

  constructor(
    probe: () => void,
    giveUp: (silentMillis: number) => void,
    patienceMillis: () => number,
    line: Timing,
  ) {
    this.#line = line;
    this.#patienceMillis = patienceMillis;
    this.#probe = probe;
    this.#giveUp = giveUp;
    this.heard();
  }

  /** The gateway has shown that it runs. */
  heard(): void {
    if (this.#stopped) return;
    this.#timer?.stop();
    const probeMillis = this.heartbeatMillis + LATE_MILLIS + this.#patienceMillis();
    this.#timer = this.#line.inBackground(probeMillis, () => {
      this.#timer = this.#line.inBackground(GIVE_UP_MILLIS, () => this.#giveUp(probeMillis + GIVE_UP_MILLIS));
      this.#probe();
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.stop();
  }
}
