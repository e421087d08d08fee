import type { Micros } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import { MILLIS } from "../ranking/durations.ts";

/** The escalating steps that a session takes while its oldest request has no reply. */
export const RetryStep = {
  /** The request was sent to the coordinator once. */
  Wait: 0,
  /** The coordinator was asked about the request. */
  Resend: 1,
  /**
   * The request or its digest was sent to every replica. A replica that has the reply sends that reply; one
   * that holds the request checks that the request gets ordered.
   */
  Broadcast: 2,
  /** This step and each later step request assignment to the next coordinator. */
  Reassign: 3,
} as const;

/**
 * Giving up costs a second copy of the requests in flight, so a client waits this much longer for each of
 * their bytes.
 */
const PATIENCE_MICROS_PER_BYTE = 200;

/**
 * Times the retry steps. The first two steps last `retryMicros` each, the first longer if replies take
 * longer; then the delay doubles, up to `retryMaxMicros`. The timer runs only while a request is in flight,
 * and only a reply resets the steps, so the waiting times of submissions with short deadlines add up.
 */
export class RetrySchedule {
  readonly #retryMicros: Micros;
  readonly #retryMaxMicros: Micros;
  /** Lengthens the first step. */
  readonly #graceMicros: () => Micros;
  /** Only this class changes the step. */
  step = 0;
  #firstMicros: Micros;
  /** The time from which claims of progress no longer count; infinity before the first such claim. */
  #patientUntil: Micros = Number.POSITIVE_INFINITY;
  #remainingMicros: Micros;
  #nextStepAt: Micros = Number.POSITIVE_INFINITY;

  constructor(retryMicros: Micros, retryMaxMicros: Micros, graceMicros: () => Micros = () => 0) {
    this.#graceMicros = graceMicros;
    this.#retryMicros = retryMicros;
    this.#retryMaxMicros = retryMaxMicros;
    this.#remainingMicros = retryMicros;
    this.#firstMicros = retryMicros;
  }

  /** The time of the next step; infinity while no request is in flight. */
  get at(): Micros {
    return this.#nextStepAt + this.#grace;
  }

  get #grace(): Micros {
    return this.step === RetryStep.Wait ? this.#graceMicros() : 0;
  }

  /** Runs the timer while a request is in flight, and pauses the timer otherwise. */
  run(underWay: boolean, now: Micros): void {
    if (underWay && this.#nextStepAt === Number.POSITIVE_INFINITY)
      this.#nextStepAt = now + this.#remainingMicros;
    if (underWay || this.#nextStepAt === Number.POSITIVE_INFINITY) return;
    this.#remainingMicros = Math.max(0, this.at - now) - this.#grace;
    this.#nextStepAt = Number.POSITIVE_INFINITY;
  }

  /** Moves to the next step, or to step `least` if that is later. Returns the new step. */
  advance(now: Micros, least = 0): number {
    this.step = Math.max(this.step + 1, least);
    this.#restartTimer(now);
    return this.step;
  }

  /** Restarts the timer of the current step. */
  again(now: Micros): void {
    this.#restartTimer(now);
  }

  /**
   * Waits longer for a coordinator that claims progress, and returns false if its claims no longer count.
   * Between two replies they count for one to three times `retryMaxMicros`, depending on the bytes in flight.
   */
  postpone(now: Micros, bytes: number): boolean {
    if (this.step === RetryStep.Wait) return false;
    const extra = Math.min(bytes * PATIENCE_MICROS_PER_BYTE, 2 * this.#retryMaxMicros);
    if (this.#patientUntil === Number.POSITIVE_INFINITY)
      this.#patientUntil = now + this.#retryMaxMicros + extra;
    if (now >= this.#patientUntil) return false;
    if (this.step === RetryStep.Resend) this.step = RetryStep.Wait;
    this.#restartTimer(now);
    return true;
  }

  /** Lengthens the running step by the time that these bytes may need on a link whose rate is unknown. */
  allowFor(bytes: number): void {
    this.#nextStepAt += Math.min(bytes * PATIENCE_MICROS_PER_BYTE, this.#retryMaxMicros);
  }

  /** Lets the claims of a new coordinator count. */
  renewPatience(): void {
    this.#patientUntil = Number.POSITIVE_INFINITY;
  }

  /**
   * Returns to the first step. Called when the oldest request has been answered, with the time that replies
   * have recently taken.
   */
  reset(now: Micros, replyMicros: Micros): void {
    this.#firstMicros = Math.max(
      this.#retryMicros,
      Math.min(replyMicros, Math.floor(this.#retryMaxMicros / 2)),
    );
    this.#patientUntil = Number.POSITIVE_INFINITY;
    this.step = RetryStep.Wait;
    this.#restartTimer(now);
  }

  #restartTimer(now: Micros): void {
    const doublings = Math.max(this.step - 1, 0);
    const delay = this.step === RetryStep.Wait ? this.#firstMicros : this.#retryMicros * 2 ** doublings;
    this.#remainingMicros = Math.min(delay, this.#retryMaxMicros);
    if (this.#nextStepAt !== Number.POSITIVE_INFINITY) this.#nextStepAt = now + this.#remainingMicros;
  }
}

/**
 * Number of pauses that postpone the next retry step. After that many, a busy coordinator is treated like a
 * failed one.
 */
const POSTPONING_PAUSES_MAX = 4;

/** Exponential backoff with jitter, used while the coordinator refuses requests as busy. */
export class BusyPause {
  readonly #random: Random;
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
    const half = (Math.min(MILLIS.noise * 2 ** this.#pauseCount, MILLIS.timeout) * 1000) / 2;
    this.#until = now + half + this.#random.below(half);
    this.#pauseCount += 1;
    return this.#pauseCount <= POSTPONING_PAUSES_MAX;
  }

  /** Ends the current pause. */
  end(): void {
    this.#until = Number.POSITIVE_INFINITY;
  }

  /** Resets the backoff to its shortest pause. Called when a reply has arrived. */
  reset(): void {
    this.#pauseCount = 0;
  }
}
