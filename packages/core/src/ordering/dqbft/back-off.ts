import type { Port } from "../../effects/port.ts";
import type { Micros, TimerId } from "../../kernel/ids.ts";

const DOUBLINGS_MAX = 10;

/**
 * Exponential back-off (dqbft.md 6). Each `start` begins a pause and doubles the length of the next pause.
 * After a pause, each period without a call of `disturb` halves the number of doublings.
 */
export class BackOff {
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  readonly #timer: TimerId;
  readonly #delay: Micros;
  #doublings = 0;
  /**
   * After a pause come periods of probation, in which `#doublings` (the doublings) decays. At 0 the timer
   * rests.
   */
  #phase: "rest" | "pause" | "probation" = "rest";
  #wasDisturbedInPeriod = false;

  constructor(port: Port, timer: TimerId, delay: Micros) {
    this.#port = port;
    this.#timer = timer;
    this.#delay = delay;
  }

  /** Whether a pause is running. */
  get running(): boolean {
    return this.#phase === "pause";
  }

  /** Begins a pause, after the rate-limited action has happened. */
  start(): void {
    this.#phase = "pause";
    this.#startTimer();
    this.#doublings += 1;
  }

  /** Records a disturbance, so that the current period of probation does not shorten the next pause. */
  disturb(): void {
    this.#wasDisturbedInPeriod = true;
  }

  /** Ends the pause or a period of probation. An undisturbed period halves the number of doublings. */
  onTimer(): void {
    if (this.#phase === "rest") return;
    if (this.#phase === "probation" && !this.#wasDisturbedInPeriod)
      this.#doublings = Math.floor(this.#doublings / 2);
    this.#phase = this.#doublings === 0 ? "rest" : "probation";
    if (this.#doublings > 0) this.#startTimer();
  }

  #startTimer(): void {
    this.#wasDisturbedInPeriod = false;
    this.#port.setTimer(this.#timer, this.#delay * 2 ** Math.min(this.#doublings, DOUBLINGS_MAX));
  }
}
