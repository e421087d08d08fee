import { QUEUE_MICROS } from "@destiny/core/kernel/flow";
import type { Micros } from "@destiny/core/kernel/ids";

/** With 8 requests in flight, a burst begins with 256 calls. */
const CALLS = { least: 8, first: 32, most: 512 };

/**
 * Limits the calls of a bundle that needs a budget. Replicas do not count a function's own computing as work, so
 * only the time of the replies shows that a bundle keeps other clients waiting.
 */
export class BundleCount {
  max: number = CALLS.first;
  #leastLatency: Micros = QUEUE_MICROS.client;

  onReply(calls: number, latency: Micros): void {
    this.#leastLatency = Math.min(this.#leastLatency, latency);
    const delay = latency - this.#leastLatency;
    if (delay > QUEUE_MICROS.client) this.max = Math.max(CALLS.least, this.max / 2);
    else if (calls >= this.max && delay < QUEUE_MICROS.coordinator)
      this.max = Math.min(CALLS.most, 2 * this.max);
    // The next burst may call another function.
    else if (4 * calls < this.max) this.max = Math.max(CALLS.first, this.max / 2);
  }
}
