import type { Digest } from "@destiny/core/kernel/ids";

/** The limits of docs/reference/limits.md, in units of work. */
const IDENTITY_MAX = 40_000;
const TOTAL_MAX = 120_000;
const REPAID_PER_ENTRY = 4_000;
const ALONE_ROUNDS = 4;
const ALONE_DIVISOR = 3;

/**
 * The token buckets and the round robin of identities, restated from docs/design.md#work-limits. No
 * operation of a plan takes a whole turn, and only requests of thousands of commands use one up.
 */
export class ModelWorkLimiter {
  /** The identities that wait for a turn, the next one first. */
  readonly waiting: Set<Digest> = new Set();
  readonly #deficits = new Map<Digest, number>();
  #total = 0;
  #turnLeft = Number.POSITIVE_INFINITY;
  /** The identity whose request has run last, and the rounds since a request of another one. */
  #latest: Digest | null = null;
  #roundsAlone = 0;

  /** Whether a deficit has reached half of its limit, which begins a round. */
  get wantsRound(): boolean {
    return [...this.#deficits.values()].some((deficit) => deficit >= IDENTITY_MAX / 2);
  }

  /** Begins or continues a request. Returns the work after which the request begins no further operation. */
  begin(identity: Digest): number {
    if (identity !== this.#latest) this.#roundsAlone = 0;
    this.#latest = identity;
    return this.waiting.has(identity) ? 0 : this.#divisor * this.#roomOf(identity);
  }

  /** Counts the work of the request that has begun last. */
  charge(identity: Digest, work: number): void {
    const beyond = Math.max(0, work - TOTAL_MAX);
    const units = Math.ceil((work - beyond) / this.#divisor + beyond);
    this.#deficits.set(identity, (this.#deficits.get(identity) ?? 0) + units);
    this.#total += Math.min(units, IDENTITY_MAX);
    this.#turnLeft -= units;
  }

  refill(hasRoundEnded: boolean): void {
    const units = hasRoundEnded ? IDENTITY_MAX : REPAID_PER_ENTRY;
    this.#total = hasRoundEnded ? 0 : Math.max(0, this.#total - units);
    if (hasRoundEnded) this.#roundsAlone += 1;
    for (const [identity, deficit] of this.#deficits)
      this.#deficits.set(identity, Math.max(0, deficit - units));
  }

  /** Divides the available work equally. `run` adds an identity that has more to do to {@link waiting} again. */
  serveRoundRobin(run: (identity: Digest) => void): void {
    const share = Math.ceil((TOTAL_MAX - this.#total) / this.waiting.size);
    for (const identity of [...this.waiting]) {
      this.#turnLeft = share;
      if (this.#roomOf(identity) <= 0) continue;
      this.waiting.delete(identity);
      run(identity);
    }
    this.#turnLeft = Number.POSITIVE_INFINITY;
  }

  get #divisor(): number {
    return this.#roundsAlone >= ALONE_ROUNDS ? ALONE_DIVISOR : 1;
  }

  #roomOf(identity: Digest): number {
    const own = IDENTITY_MAX - (this.#deficits.get(identity) ?? 0);
    return Math.min(own, TOTAL_MAX - this.#total, this.#turnLeft);
  }
}
