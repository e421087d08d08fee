import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";

/** A dissemination instance (D-instance) is slow if its latency exceeds the median by this factor. */
const FACTOR = 8;
/** Weight of the newest sample in the moving average. */
const WEIGHT = 1 / 8;

/**
 * Detects dissemination instances (D-instances) that decide much later than the others, so that their slots
 * are ordered only when decided (dqbft.md 4.2, H35). No clock is used: a slot's latency is the number of
 * slots that all D-instances decide between the arrival of its header and its decision.
 */
export class LagDetector {
  readonly #n: number;
  /**
   * The value of `#logicalClock` at the arrival of each undecided header. At most one window per D-instance.
   */
  readonly #seenAt: (Map<SequenceNumber, number> | null)[];
  readonly #averageLatencies: Float64Array;
  /** The logical clock: the number of slots that all D-instances together have decided at this replica. */
  #logicalClock = 0;
  #threshold: number;
  #nextUpdateAt: number;

  constructor(n: number) {
    this.#n = n;
    this.#seenAt = new Array<null>(n).fill(null);
    this.#averageLatencies = new Float64Array(n);
    this.#threshold = this.#thresholdMin;
    this.#nextUpdateAt = n;
  }

  onHeader(instance: ReplicaId, seq: SequenceNumber): void {
    const seen = this.#seenAt[instance] ?? new Map<SequenceNumber, number>();
    this.#seenAt[instance] = seen;
    if (!seen.has(seq)) seen.set(seq, this.#logicalClock);
  }

  onDecided(instance: ReplicaId, seq: SequenceNumber): void {
    this.#logicalClock += 1;
    const seen = this.#seenAt[instance];
    const at = seen?.get(seq);
    if (at !== undefined) {
      seen?.delete(seq);
      const average = this.#averageLatencies[instance] ?? 0;
      this.#averageLatencies[instance] = average + (this.#logicalClock - at - average) * WEIGHT;
    }
    if (this.#logicalClock >= this.#nextUpdateAt) this.#updateThreshold();
  }

  /** Forgets the headers up to `low`, or by default all headers of the D-instance. */
  forget(instance: ReplicaId, low: SequenceNumber = Number.POSITIVE_INFINITY): void {
    const seen = this.#seenAt[instance];
    for (const seq of seen?.keys() ?? []) if (seq <= low) seen?.delete(seq);
  }

  isSlow(instance: ReplicaId): boolean {
    if ((this.#averageLatencies[instance] ?? 0) > this.#threshold) return true;
    // A map keeps the order of insertion, so its first entry is the oldest undecided header.
    const oldest = this.#seenAt[instance]?.values().next();
    return oldest?.done === false && this.#logicalClock - oldest.value > this.#threshold;
  }

  #updateThreshold(): void {
    this.#nextUpdateAt = this.#logicalClock + this.#n;
    const sorted = [...this.#averageLatencies].sort((a, b) => a - b);
    const median = sorted[sorted.length >> 1] ?? 0;
    this.#threshold = Math.max(this.#thresholdMin, FACTOR * median);
  }

  /** The lower bound of the threshold. Smaller latencies are not significant. */
  get #thresholdMin(): number {
    return FACTOR * this.#n;
  }
}
