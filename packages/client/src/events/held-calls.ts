import type { Timing } from "@destiny/system/time/running-time";
import { DeadlineError } from "../client-errors.ts";

interface Limits {
  readonly deadlineMillis: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Holds a connection's calls back while an earlier stream asks for the newest event, so that the stream gets
 * the events of those calls. The calls keep their order, deadlines and signals.
 */
export class HeldCalls {
  readonly #timing: Timing;
  /** The reads and the calls behind them, in the order in which they began. */
  readonly #queue = new Set<Promise<unknown> | (() => void)>();

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /** Holds later calls until the read settles. */
  behind<T>(read: Promise<T>): Promise<T> {
    this.#queue.add(read);
    return read.finally(() => {
      this.#queue.delete(read);
      for (const next of this.#queue) {
        if (typeof next !== "function") return;
        next();
      }
    });
  }

  /** `send` must refuse a call whose signal has aborted. */
  run<Given extends Limits, T>(given: Given, send: (given: Given) => Promise<T>): Promise<T> {
    const { deadlineMillis, signal } = given;
    if (this.#queue.size === 0 || signal?.aborted === true) return send(given);
    const end = this.#timing.runningMillis() + deadlineMillis;
    const sendNow = async (): Promise<T> =>
      send({ ...given, deadlineMillis: Math.max(1, Math.floor(end - this.#timing.runningMillis())) });
    // Node warns when one signal has more than ten listeners.
    const own = signal && AbortSignal.any([signal]);
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#queue.delete(release);
        timer.stop();
        own?.removeEventListener("abort", release);
      };
      const release = (): void => {
        leave();
        resolve(sendNow());
      };
      const timer = new this.#timing.Countdown(deadlineMillis, () => {
        leave();
        reject(new DeadlineError("too few replicas answered in time", false));
      });
      own?.addEventListener("abort", release);
      this.#queue.add(release);
    });
  }
}
