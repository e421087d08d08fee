import type { Micros } from "@destiny/core/kernel/ids";
import type { SessionPort } from "../requests/session-port.ts";

/**
 * Adds up the time for which a session waits, so that calls with short deadlines together count as one long wait.
 * It leaves out the time in which the clock of the client's line stands.
 */
export class Stopwatch {
  readonly #port: Pick<SessionPort, "stoodMicros">;
  #elapsed: Micros = 0;
  /** The part of `#elapsed` in which the line's clock has stood. */
  #excused: Micros = 0;
  /** Infinity while the stopwatch stands. */
  #since: Micros = Number.POSITIVE_INFINITY;
  #stoodBefore: Micros = 0;

  constructor(port: Pick<SessionPort, "stoodMicros">) {
    this.#port = port;
  }

  run(isRunning: boolean, now: Micros): void {
    const stood = this.#stood();
    if (this.#since !== Number.POSITIVE_INFINITY) this.#excused += stood - this.#stoodBefore;
    this.#elapsed += Math.max(0, now - this.#since);
    this.#since = isRunning ? now : Number.POSITIVE_INFINITY;
    this.#stoodBefore = stood;
  }

  /** The stopwatch then stands until the next {@link run}. */
  reset(): void {
    this.#elapsed = 0;
    this.#excused = 0;
    this.#since = Number.POSITIVE_INFINITY;
  }

  /** Counts the whole wait so far, whatever has arrived meanwhile. */
  excuseNothing(): void {
    this.#excused = 0;
    this.#stoodBefore = this.#stood();
  }

  /** When the stopwatch reaches this time at the earliest; infinity while it stands. */
  reaches(micros: Micros): Micros {
    if (this.#since === Number.POSITIVE_INFINITY) return this.#since;
    const excused = this.#excused + this.#stood() - this.#stoodBefore;
    return Math.ceil(this.#since + micros - this.#elapsed + excused);
  }

  #stood(): Micros {
    return this.#port.stoodMicros?.() ?? 0;
  }
}
