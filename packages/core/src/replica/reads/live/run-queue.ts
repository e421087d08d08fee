import { FairQueue } from "../../../kernel/fair-queue.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { TokenBucket } from "../../../kernel/token-bucket.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { CallerBudget } from "../../base/read-budget.ts";
import { LIVE_LIMITS } from "./limits.ts";

/** Runs that may begin. Accounts take turns, within budgets of work, and so do the users of an organisation. */
export class RunQueue<Run extends { readonly payer: Digest }> {
  readonly #runs = new FairQueue<Run>();
  readonly #totalBudget = new TokenBucket(LIVE_LIMITS.unitsPerTick);
  readonly #callerBudget = new CallerBudget(LIVE_LIMITS.keyUnitsPerTick);

  /** The work since `take` was called. */
  #sliceUnits = 0;

  /** Whether a tick would change nothing. */
  get isIdle(): boolean {
    return this.#totalBudget.isFull && this.#callerBudget.isFull;
  }

  add(run: Run): void {
    this.#runs.add([accountOf(run.payer), run.payer, run], run);
  }

  remove(run: Run): void {
    this.#runs.delete([accountOf(run.payer), run.payer, run]);
  }

  spend(payer: Digest, units: number): void {
    this.#sliceUnits += units;
    this.#totalBudget.spend(units);
    this.#callerBudget.spend(payer, units);
  }

  tick(): void {
    this.#totalBudget.refill();
    this.#callerBudget.refill();
  }

  /** Removes runs and passes them on, for one slice of work. Returns whether a further slice may have runs. */
  take(onTurn: (run: Run) => void): boolean {
    this.#sliceUnits = 0;
    for (const account of this.#runs.names()) {
      if (!this.#totalBudget.hasTokens) return false;
      if (this.#sliceUnits >= LIVE_LIMITS.unitsAtOnce) return true;
      if (!this.#callerBudget.hasTokens(account)) continue;
      const payer = this.#runs.names(account).find((each) => this.#callerBudget.hasTokens(each));
      const next = payer === undefined ? undefined : this.#runs.take(account, payer);
      if (next !== undefined) onTurn(next[1]);
    }
    return false;
  }
}
