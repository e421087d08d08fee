import type { Micros } from "@destiny/core/kernel/ids";
import type { Countdown, Timing } from "@destiny/system/time/running-time";
import type { SendWindow } from "../requests/send-window.ts";

/**
 * Usual limit on the time for which an operation waits for the reply to an earlier request. A cluster in
 * one data centre answers sooner. A distant cluster gets several requests at once.
 */
export const HOLD_MILLIS = 20;
/**
 * With this many requests in flight, an operation waits for this fraction of the time of a reply. A steady load
 * would otherwise fill the pipeline long before the first reply of a distant cluster, and then stand still.
 */
const LONG_HOLD = { inFlightMin: 4, share: 1 / 9, millisMax: 100 };
/**
 * After this time, operations that still arrive in every turn of the event loop no longer delay a request.
 */
const GATHER_MILLIS = 5;
/** Longest time for which a request waits for the next operations of callers in other processes. */
const RETURN_MILLIS = 2;
/**
 * Callers are awaited after a bundle of this many operations or bytes, until this fraction of its bytes has
 * come.
 */
const RETURN = { operationsMin: 8, bytesMin: 4_096, share: 0.9 };

/**
 * The bytes to await after a bundle's reply. Without that wait, remote callers form two groups with a slot
 * each.
 */
export function returningBytesOf(operations: number, bytes: number): number {
  return operations >= RETURN.operationsMin || bytes >= RETURN.bytesMin ? RETURN.share * bytes : 0;
}

/** How long an operation may wait for further ones, if the lane's last request has left `sinceSent` ago. */
export function holdMillisOf(
  inFlight: number,
  { replyMicros, spacingMicros }: Pick<SendWindow, "replyMicros" | "spacingMicros">,
  sinceSent: Micros,
): number {
  const longest = longestHoldOf(inFlight, replyMicros);
  if (spacingMicros === undefined) return longest;
  return Math.min(longest, Math.max(0, Math.floor((spacingMicros - sinceSent) / 1000)));
}

function longestHoldOf(inFlight: number, replyMicros: Micros): number {
  if (inFlight < LONG_HOLD.inFlightMin) return HOLD_MILLIS;
  const millis = Math.ceil((LONG_HOLD.share * replyMicros) / 1000);
  return Math.min(Math.max(millis, HOLD_MILLIS), LONG_HOLD.millisMax);
}

/**
 * Decides when a lane sends its queued operations. A request costs a signature and usually a slot, however
 * few operations it has. So operations wait while a request is in flight, and the callers that a reply has
 * answered get the time to add their next operations. A single caller never waits.
 */
export class BundlePacer {
  readonly #timing: Omit<Timing, "inBackground">;
  readonly #holdMillis: () => number;
  readonly #send: () => void;
  /** Whether a microtask or a coming turn of the event loop will send. */
  #isScheduled = false;
  #hold: Pick<Countdown, "stop"> | undefined;
  #queuedCount = 0;
  /** The bytes of operations that the answered callers are still expected to queue. */
  #awaitedBytes = 0;
  #returnWait: Pick<Countdown, "stop"> | undefined;

  constructor(
    timing: Omit<Timing, "inBackground">,
    send: () => void,
    holdMillis = (): number => HOLD_MILLIS,
  ) {
    this.#holdMillis = holdMillis;
    this.#timing = timing;
    this.#send = send;
  }

  /**
   * Called when an operation was queued. Unless `mayWait`, the queue is sent as soon as the caller's code has
   * run.
   */
  onQueued(mayWait: boolean, bytes = 0): void {
    this.#queuedCount += 1;
    this.#awaitedBytes -= bytes;
    if (this.#returnWait !== undefined && this.#awaitedBytes <= 0) {
      this.#returnWait.stop();
      this.#returnWait = undefined;
      this.#timing.atEndOfTurn(this.#release);
    }
    if (this.#isScheduled) return;
    if (mayWait) {
      this.#hold ??= new this.#timing.Countdown(this.#holdMillis(), this.#release);
      return;
    }
    this.#markScheduled();
    queueMicrotask(this.#release);
  }

  /**
   * Called when a request has ended and several callers are active. Sends after the first turn of the event
   * loop that adds no operation, and waits {@link RETURN_MILLIS} longer unless operations of `awaitedBytes`
   * have come.
   */
  gather(awaitedBytes: number): void {
    if (this.#isScheduled) return;
    this.#markScheduled();
    this.#awaitedBytes = awaitedBytes;
    const end = this.#timing.runningMillis() + GATHER_MILLIS;
    const awaitTurn = (): void => {
      const before = this.#queuedCount;
      this.#timing.atEndOfTurn(() => {
        if (this.#timing.runningMillis() >= end) this.#release();
        else if (this.#queuedCount > before) awaitTurn();
        else if (this.#awaitedBytes <= 0) this.#release();
        else this.#returnWait = new this.#timing.Countdown(RETURN_MILLIS, this.#release);
      });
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
    this.#returnWait = undefined;
    this.#send();
  };
}
