import type { Micros } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";

/** The escalating steps that a session takes while its oldest request has no reply. */
export const RetryStep = {
  /** The request was sent to the coordinator once. */
  Wait: 0,
  /** The request was sent to the coordinator a second time. */
  Resend: 1,
  /**
   * The request was sent to every replica. A replica that has the reply sends that reply; the others check
   * that the request gets ordered.
   */
  Broadcast: 2,
  /** This step and each later step request assignment to the next coordinator. */
  Reassign: 3,
} as const;

const DOUBLINGS_MAX = 32;

/**
 * Times the retry steps. The first two steps last `retryMicros` each; then the delay doubles, up to
 * `retryMaxMicros`. The timer runs only while a request is in flight, and only a reply resets the steps, so
 * the waiting times of submissions with short deadlines add up.
 */
export class RetrySchedule {
  readonly #retryMicros: Micros;
  readonly #retryMaxMicros: Micros;
  #step = 0;
  #remainingMicros: Micros;
  #nextStepAt: Micros = Number.POSITIVE_INFINITY;

  constructor(retryMicros: Micros, retryMaxMicros: Micros) {
    this.#retryMicros = retryMicros;
    this.#retryMaxMicros = retryMaxMicros;
    this.#remainingMicros = retryMicros;
  }

  get step(): number {
    return this.#step;
  }

  /** The time of the next step; infinity while no request is in flight. */
  get at(): Micros {
    return this.#nextStepAt;
  }

  /** Runs the timer while a request is in flight, and pauses the timer otherwise. */
  run(underWay: boolean, now: Micros): void {
    if (underWay && this.#nextStepAt === Number.POSITIVE_INFINITY)
      this.#nextStepAt = now + this.#remainingMicros;
    if (underWay || this.#nextStepAt === Number.POSITIVE_INFINITY) return;
    this.#remainingMicros = Math.max(0, this.#nextStepAt - now);
    this.#nextStepAt = Number.POSITIVE_INFINITY;
  }

  /** Moves to the next step, or to step `least` if that is later. Returns the new step. */
  advance(now: Micros, least = 0): number {
    this.#step = Math.max(this.#step + 1, least);
    this.#restartTimer(now);
    return this.#step;
  }

  /** Restarts the timer of the current step. */
  again(now: Micros): void {
    this.#restartTimer(now);
  }

  /** Returns to the first step. Called when the oldest request has been answered. */
  reset(now: Micros): void {
    this.#step = RetryStep.Wait;
    this.#restartTimer(now);
  }

  #restartTimer(now: Micros): void {
    const doublings = Math.min(Math.max(this.#step - 1, 0), DOUBLINGS_MAX);
    this.#remainingMicros = Math.min(this.#retryMicros * 2 ** doublings, this.#retryMaxMicros);
    if (this.#nextStepAt !== Number.POSITIVE_INFINITY) this.#nextStepAt = now + this.#remainingMicros;
  }
}

const FIRST_PAUSE_MICROS = 20_000;
const PAUSE_MICROS_MAX = 2_000_000;
/**
 * Number of pauses that postpone the next retry step. After that many, a busy coordinator is treated like a
 * failed one.
 */
const POSTPONING_PAUSES_MAX = 4;

/** Exponential backoff with jitter, used while the coordinator refuses requests as busy. */
export class BusyPause {
  readonly #random: Random;
  #pauseMicros: Micros = FIRST_PAUSE_MICROS;
  #pauseCount = 0;
  #until: Micros = Number.POSITIVE_INFINITY;

  constructor(seed: number) {
    this.#random = new Random(seed);
  }

  /** End of the current pause; infinity if there is no pause. */
  get until(): Micros {
    return this.#until;
  }

  get active(): boolean {
    return this.#until !== Number.POSITIVE_INFINITY;
  }

  /** Starts a pause unless one is active. Returns true if the next retry step should be postponed. */
  begin(now: Micros): boolean {
    if (this.active) return false;
    this.#until = now + Math.ceil(this.#pauseMicros * (0.5 + this.#random.below(512) / 1024));
    this.#pauseMicros = Math.min(this.#pauseMicros * 2, PAUSE_MICROS_MAX);
    this.#pauseCount += 1;
    return this.#pauseCount <= POSTPONING_PAUSES_MAX;
  }

  /** Ends the current pause. */
  end(): void {
    this.#until = Number.POSITIVE_INFINITY;
  }

  /** Resets the backoff to its shortest pause. Called when a reply has arrived. */
  reset(): void {
    this.#pauseMicros = FIRST_PAUSE_MICROS;
    this.#pauseCount = 0;
  }
}
