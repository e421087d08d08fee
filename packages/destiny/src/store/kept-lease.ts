import { DestinyError } from "../errors.ts";
import type { StoreCalls } from "./store-calls.ts";

/** The agreed time at a renewal may be this far behind the clocks, and the lease then ends so much earlier. */
const TOLERANCE_MILLIS = 1000;
const RENEWALS_PER_TTL = 3;
const RETRY_MILLIS = 100;

/** Renews the lease of a lock, and aborts its signal as soon as the lease may have ended. */
export class KeptLease {
  readonly id: number;
  readonly #store: StoreCalls;
  readonly #ttlMillis: number;
  readonly #ended = new AbortController();
  #renewal: ReturnType<typeof setTimeout> | undefined;
  #deadline: ReturnType<typeof setTimeout> | undefined;
  #revoked: Promise<void> | undefined;

  /** `askedAt` is the value of `performance.now()` before the lease was asked for. */
  constructor(store: StoreCalls, id: number, ttlMillis: number, askedAt: number) {
    this.#store = store;
    this.id = id;
    this.#ttlMillis = ttlMillis;
    this.#renewed(askedAt);
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Stops the renewals and aborts the signal. Only the first reason counts. */
  lose(reason: string, cause?: unknown): void {
    clearTimeout(this.#renewal);
    clearTimeout(this.#deadline);
    this.#ended.abort(
      new DestinyError("LOCK_LOST", `this client no longer holds the lock: ${reason}`, { cause }),
    );
  }

  /** Revokes the lease, once. After a loss a failure does not matter, because the lease expires by itself. */
  revoke(): Promise<void> {
    const wasLost = this.signal.aborted;
    this.lose("the lock was released");
    this.#revoked ??= this.#store.revokeLease(this.id, { timeoutMillis: this.#ttlMillis }).then(
      () => undefined,
      (error: unknown) => (wasLost || hasCode(error, "LEASE_NOT_FOUND") ? undefined : Promise.reject(error)),
    );
    return this.#revoked;
  }

  #renewed(askedAt: number): void {
    const period = this.#ttlMillis / RENEWALS_PER_TTL;
    const passed = performance.now() - askedAt;
    const safeMillis = this.#ttlMillis - Math.min(TOLERANCE_MILLIS, period) - passed;
    clearTimeout(this.#deadline);
    this.#deadline = setTimeout(
      () => this.lose("the lease was not renewed in time"),
      Math.max(0, safeMillis),
    );
    this.#renewal = setTimeout(() => void this.#renew(), Math.max(0, period - passed));
  }

  async #renew(): Promise<void> {
    const askedAt = performance.now();
    try {
      await this.#store.keepAlive(this.id, { signal: this.signal });
      if (!this.signal.aborted) this.#renewed(askedAt);
    } catch (error) {
      if (hasCode(error, "LEASE_NOT_FOUND")) this.lose("the lease has ended", error);
      else if (hasCode(error, "CLOSED")) this.lose("the connection was closed", error);
      else if (!this.signal.aborted) this.#renewal = setTimeout(() => void this.#renew(), RETRY_MILLIS);
    }
  }
}

export function hasCode(error: unknown, code: DestinyError["code"]): boolean {
  return error instanceof DestinyError && error.code === code;
}
