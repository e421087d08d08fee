import { Counts } from "../../../kernel/counts.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { CREDITS_MIN } from "./credit-pool.ts";

/**
 * Counts the ordered requests that are throttled: they wait for their own account's work limit. They hold no credit, and limit only
 * that account: to as many requests as it executes in a status period.
 */
export class ThrottledRequests {
  readonly #waiting = new Counts<Digest>();
  #executed = new Counts<Digest>();
  #executedBefore = new Counts<Digest>();

  /** `credits` is the number of the account's credits. */
  isAtLimit(account: Digest, credits: number): boolean {
    const waiting = this.#waiting.of(account);
    if (waiting === 0) return false;
    return (
      waiting + credits >= Math.max(CREDITS_MIN, this.#executed.of(account), this.#executedBefore.of(account))
    );
  }

  add(account: Digest, change: 1 | -1): void {
    this.#waiting.add(account, change);
  }

  /** Called when one of these requests has executed. */
  onExecuted(account: Digest): void {
    this.#executed.add(account, 1);
  }

  /** Begins a status period. */
  renew(): void {
    this.#executedBefore = this.#executed;
    this.#executed = new Counts();
  }
}
