import { setTimeout as sleep } from "node:timers/promises";
import type { Digest } from "@destiny/core/kernel/ids";

/** The time that the service's `mayDownload` may take in each period. */
const DECISION_MILLIS = { period: 1_000, perKey: 100, total: 300 } as const;

/** Limits the time of decisions about downloads, which run outside the order and its turns. */
export class DecisionBudget {
  readonly #usedByKey = new Map<Digest, number>();
  #used = 0;
  #periodEnd = 0;

  /** Decides in this period or the next. Undefined if neither has time left for the key. */
  async run<T>(key: Digest, decide: () => T): Promise<T | undefined> {
    if (!this.#hasTime(key)) await sleep(this.#periodEnd - performance.now() + 2);
    if (!this.#hasTime(key)) return undefined;
    const start = performance.now();
    const result = decide();
    const millis = performance.now() - start;
    this.#usedByKey.set(key, (this.#usedByKey.get(key) ?? 0) + millis);
    this.#used += millis;
    // A decision may take longer than a period.
    if (millis > DECISION_MILLIS.total) this.#periodEnd = performance.now() + DECISION_MILLIS.period;
    return result;
  }

  #hasTime(key: Digest): boolean {
    if (performance.now() >= this.#periodEnd) {
      this.#periodEnd = performance.now() + DECISION_MILLIS.period;
      this.#usedByKey.clear();
      this.#used = 0;
    }
    return this.#used < DECISION_MILLIS.total && (this.#usedByKey.get(key) ?? 0) < DECISION_MILLIS.perKey;
  }
}
