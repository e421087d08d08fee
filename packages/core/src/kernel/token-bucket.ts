/**
 * A token bucket without a clock: its owner says when it is refilled. It begins full. It may be overdrawn, because
 * the cost of work is often known only afterwards.
 */
export class TokenBucket {
  readonly #capacity: number;
  #tokens: number;

  constructor(capacity: number) {
    this.#capacity = capacity;
    this.#tokens = capacity;
  }

  /** Negative while the bucket is overdrawn. */
  get tokens(): number {
    return this.#tokens;
  }

  get hasTokens(): boolean {
    return this.#tokens > 0;
  }

  get isFull(): boolean {
    return this.#tokens >= this.#capacity;
  }

  spend(tokens: number): void {
    this.#tokens -= tokens;
  }

  /** Adds tokens, by default as many as the bucket holds. An overdraft is paid first, and a surplus is lost. */
  refill(tokens: number = this.#capacity): void {
    this.#tokens = Math.min(this.#tokens + tokens, this.#capacity);
  }
}

/** A {@link TokenBucket} for each party. Full buckets take no memory. */
export class TokenBuckets<Party> {
  readonly #capacity: number;
  readonly #buckets = new Map<Party, TokenBucket>();

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Whether a refill would change nothing. */
  get isFull(): boolean {
    return this.#buckets.size === 0;
  }

  hasTokens(party: Party): boolean {
    return this.#buckets.get(party)?.hasTokens ?? this.#capacity > 0;
  }

  spend(party: Party, tokens: number): void {
    if (tokens <= 0) return;
    const bucket = this.#buckets.get(party) ?? new TokenBucket(this.#capacity);
    this.#buckets.set(party, bucket);
    bucket.spend(tokens);
  }

  /** Refills every bucket. */
  refill(tokens?: number): void {
    for (const [party, bucket] of this.#buckets) {
      bucket.refill(tokens);
      if (bucket.isFull) this.#buckets.delete(party);
    }
  }
}
