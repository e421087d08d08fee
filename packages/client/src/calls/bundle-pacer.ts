import type { Countdown, Timing } from "@destiny/system/time/running-time";

/**
 * Longest time for which an operation waits for the reply to an earlier request. A cluster in one data centre
 * answers sooner. A distant cluster gets several requests at once.
 */
export const HOLD_MILLIS = 20;
/** After this time, operations that still arrive in every turn of the event loop no longer delay a request. */
const GATHER_MILLIS = 5;

/**
 * Decides when a bundler sends its queued operations. A request costs a signature and usually a slot, however
 * few operations it has. So operations wait while a request is in flight, and the callers that a reply has
 * answered get the time to add their next operations. A single caller never waits.
 */
export class BundlePacer {
  readonly #timing: Timing;
  readonly #send: () => void;
  /** Whether a microtask or a coming turn of the event loop will send. */
  #isScheduled = false;
  #hold: Pick<Countdown, "stop"> | undefined;
  #queuedCount = 0;

  constructor(timing: Timing, send: () => void) {
    this.#timing = timing;
    this.#send = send;
  }

  /** Called when an operation was queued. Unless `mayWait`, the queue is sent as soon as the caller's code has run. */
  onQueued(mayWait: boolean): void {
    this.#queuedCount += 1;
    if (this.#isScheduled) return;
    if (mayWait) {
      this.#hold ??= new this.#timing.Countdown(HOLD_MILLIS, this.#release);
      return;
    }
    this.#markScheduled();
    queueMicrotask(this.#release);
  }

  /** Called when a request has ended and several callers are active. Sends after the first turn of the event loop that adds no operation. */
  gather(): void {
    if (this.#isScheduled) return;
    this.#markScheduled();
    const end = this.#timing.runningMillis() + GATHER_MILLIS;
    const awaitTurn = (): void => {
      const before = this.#queuedCount;
      this.#timing.atEndOfTurn(() =>
        this.#queuedCount > before && this.#timing.runningMillis() < end ? awaitTurn() : this.#release(),
      );
    };
    // The present turn does not count, because the sockets are not read again before it ends.
    this.#timing.atEndOfTurn(awaitTurn);
  }

  #markScheduled(): void {
    this.#isScheduled = true;
    this.#hold?.stop();
  }

  readonly #release = (): void => {
    this.#isScheduled = false;
    this.#hold = undefined;
    this.#send();
  };
}
