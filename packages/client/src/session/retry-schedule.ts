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
  #left: Micros;
  #at: Micros = Number.POSITIVE_INFINITY;

  constructor(retryMicros: Micros, retryMaxMicros: Micros) {
    this.#retryMicros = retryMicros;
    this.#retryMaxMicros = retryMaxMicros;
    this.#left = retryMicros;
  }

  get step(): number {
    return this.#step;
  }

  /** The time of the next step; infinity while no request is in flight. */
  get at(): Micros {
    return this.#at;
  }

  /** Runs the timer while a request is in flight, and pauses the timer otherwise. */
  run(underWay: boolean, now: Micros): void {
    if (underWay && this.#at === Number.POSITIVE_INFINITY) this.#at = now + this.#left;
    if (underWay || this.#at === Number.POSITIVE_INFINITY) return;
    this.#left = Math.max(0, this.#at - now);
    this.#at = Number.POSITIVE_INFINITY;
  }

  /** Moves to the next step, or to step `least` if that is later. Returns the new step. */
  advance(now: Micros, least = 0): number {
    this.#step = Math.max(this.#step + 1, least);
    this.#wait(now);
    return this.#step;
  }

  /** Restarts the timer of the current step. */
  again(now: Micros): void {
    this.#wait(now);
  }

  /** Returns to the first step. Called when the oldest request has been answered. */
  reset(now: Micros): void {
    this.#step = RetryStep.Wait;
    this.#wait(now);
  }

  #wait(now: Micros): void {
    const doublings = Math.min(Math.max(this.#step - 1, 0), DOUBLINGS_MAX);
    this.#left = Math.min(this.#retryMicros * 2 ** doublings, this.#retryMaxMicros);
    if (this.#at !== Number.POSITIVE_INFINITY) this.#at = now + this.#left;
  }
}

const FIRST_MICROS = 20_000;
const MAX_MICROS = 2_000_000;
/**
 * Number of pauses that postpone the next retry step. After that many, a busy coordinator is treated like a
 * failed one.
 */
const PATIENCE = 4;

/** Exponential backoff with jitter, used while the coordinator refuses requests as busy. */
export class BusyPause {
  readonly #random: Random;
  #span: Micros = FIRST_MICROS;
  #pauses = 0;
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
    this.#until = now + Math.ceil(this.#span * (0.5 + this.#random.below(512) / 1024));
    this.#span = Math.min(this.#span * 2, MAX_MICROS);
    this.#pauses += 1;
    return this.#pauses <= PATIENCE;
  }

  /** Ends the current pause. */
  end(): void {
    this.#until = Number.POSITIVE_INFINITY;
  }

  /** Resets the backoff to its shortest pause. Called when a reply has arrived. */
  reset(): void {
    this.#span = FIRST_MICROS;
    this.#pauses = 0;
  }
}
