import { setTimeout as sleep } from "node:timers/promises";
import type { Digest } from "@destiny/core/kernel/ids";
import { accountOf } from "@destiny/core/wire/clients/user-id";

/** The time that the service's `mayDownload` may take in each period. */
const DECISION_MILLIS = { period: 1_000, perCaller: 100, perAccount: 150, total: 300 } as const;

/** Limits the time of decisions about downloads, which run outside the order and its turns. */
export class DecisionBudget {
  readonly #usedBy = new Map<Digest, number>();
  #used = 0;
  #periodEnd = 0;

  /** Decides in this period or the next. Undefined if neither has time left for the caller. */
  async run<T>(caller: Digest, decide: () => T): Promise<T | undefined> {
    if (!this.#hasTime(caller)) await sleep(this.#periodEnd - performance.now() + 2);
    if (!this.#hasTime(caller)) return undefined;
    const start = performance.now();
    const result = decide();
    const millis = performance.now() - start;
    for (const id of new Set([caller, accountOf(caller)]))
      this.#usedBy.set(id, (this.#usedBy.get(id) ?? 0) + millis);
    this.#used += millis;
    // A decision may take longer than a period.
    if (millis > DECISION_MILLIS.total) this.#periodEnd = performance.now() + DECISION_MILLIS.period;
    return result;
  }

  #hasTime(caller: Digest): boolean {
    if (performance.now() >= this.#periodEnd) {
      this.#periodEnd = performance.now() + DECISION_MILLIS.period;
      this.#usedBy.clear();
      this.#used = 0;
    }
    const { perCaller, perAccount, total } = DECISION_MILLIS;
    const usedBy = (id: Digest): number => this.#usedBy.get(id) ?? 0;
    return this.#used < total && usedBy(caller) < perCaller && usedBy(accountOf(caller)) < perAccount;
  }
}
