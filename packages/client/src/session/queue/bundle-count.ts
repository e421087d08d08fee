import type { Micros } from "@destiny/core/kernel/ids";

/** With 8 requests in flight, a burst begins with 256 calls. */
const CALLS = { least: 8, first: 32, most: 512 };
/** By how much a reply may be later than the quickest for the count to grow, and for it to stay. */
const DELAY_MICROS = { grows: 250_000, stays: 700_000 };

/**
 * Limits the calls of a bundle that needs a budget. Replicas do not count a function's own computing as work, so
 * only the time of the replies shows that a bundle keeps other clients waiting.
 */
export class BundleCount {
  max: number = CALLS.first;
  #leastLatency: Micros = DELAY_MICROS.stays;

  onReply(calls: number, latency: Micros): void {
    this.#leastLatency = Math.min(this.#leastLatency, latency);
    const delay = latency - this.#leastLatency;
    if (delay > DELAY_MICROS.stays) this.max = Math.max(CALLS.least, this.max / 2);
    else if (calls >= this.max && delay < DELAY_MICROS.grows) this.max = Math.min(CALLS.most, 2 * this.max);
    // The next burst may call another function.
    else if (4 * calls < this.max) this.max = Math.max(CALLS.first, this.max / 2);
  }
}
