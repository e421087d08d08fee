/** The default time to live of a lock's lease. */
export const LOCK_TTL_MILLIS = 10_000;
/** How often a lock's lease is renewed during its time to live. */
export const RENEWALS_PER_TTL = 4;
/**
 * The agreed time at a renewal may be this far behind the clocks, and the lease then ends so much earlier.
 */
const TOLERANCE_MILLIS = 1000;
const RETRY_MILLIS = 100;
const UNANSWERED_MAX = 2;

/** The clock of a {@link LeaseRenewal} in milliseconds, and its way to the cluster. */
export interface RenewalPort {
  now(): number;
  /** Returns a function that cancels the timer. */
  after(millis: number, callback: () => void): () => void;
  /** Renews the lease once, and resolves to whether that has succeeded. */
  renew(): Promise<boolean>;
  /** Called after {@link LeaseRenewal.safeUntil} has changed. */
  onRenewed?(): void;
}

/** Renews a lease at intervals. A late renewal does not delay the next one, so their delays do not add up. */
export class LeaseRenewal {
  /** The time until which the lease certainly lasts. */
  safeUntil = 0;
  readonly #port: RenewalPort;
  readonly #ttlMillis: number;
  #dueAt: number;
  #unanswered = 0;
  #isStopped = false;
  #cancelTimer: (() => void) | undefined;

  /** `askedAt` is the time before the lease was asked for. */
  constructor(port: RenewalPort, ttlMillis: number, askedAt: number) {
    this.#port = port;
    this.#ttlMillis = ttlMillis;
    this.#dueAt = askedAt + ttlMillis / RENEWALS_PER_TTL;
    this.#extendFrom(askedAt);
    this.#setTimer();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  #extendFrom(askedAt: number): void {
    const lasts = this.#ttlMillis - Math.min(TOLERANCE_MILLIS, this.#ttlMillis / 3);
    this.safeUntil = Math.max(this.safeUntil, askedAt + lasts);
  }

  #setTimer(): void {
    this.#cancelTimer?.();
    if (this.#unanswered >= UNANSWERED_MAX) return;
    const millis = Math.max(0, this.#dueAt - this.#port.now());
    this.#cancelTimer = this.#port.after(millis, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const askedAt = this.#port.now();
    this.#dueAt = askedAt + this.#ttlMillis / RENEWALS_PER_TTL;
    this.#unanswered += 1;
    this.#setTimer();
    const isRenewed = await this.#port.renew();
    this.#unanswered -= 1;
    if (this.#isStopped) return;
    if (isRenewed) {
      this.#extendFrom(askedAt);
      this.#port.onRenewed?.();
    } else this.#dueAt = this.#port.now() + RETRY_MILLIS;
    this.#setTimer();
  }
}
