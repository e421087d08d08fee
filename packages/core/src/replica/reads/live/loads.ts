import { Counts } from "../../../kernel/counts.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { LIVE_LIMITS } from "./limits.ts";

/** The work that each caller's live queries wait for, or have had beyond the budget, in whole units. */
export class Loads {
  readonly #byCaller = new Counts<Digest>();
  readonly #byAccount = new Counts<Digest>();
  /** For each account, the number of its callers that have a load. */
  readonly #callers = new Counts<Digest>();
  /** The part of the loads that is work already done. */
  readonly #deficits = new Map<Digest, number>();

  /** Whether a tick would change nothing. */
  get isIdle(): boolean {
    return this.#deficits.size === 0;
  }

  /** Counts work that waits. A negative number takes it back. */
  add(caller: Digest, units: number): void {
    const account = accountOf(caller);
    const before = this.#byCaller.of(caller);
    this.#byCaller.add(caller, units);
    this.#byAccount.add(account, units);
    this.#callers.add(account, Math.sign(before + units) - Math.sign(before));
  }

  /** Counts work that was done. */
  spend(caller: Digest, units: number): void {
    this.add(caller, units);
    this.#deficits.set(caller, (this.#deficits.get(caller) ?? 0) + units);
  }

  /** Divides the budget of one tick equally among the deficits. What a small deficit leaves goes to the others. */
  tick(): void {
    let budget: number = LIVE_LIMITS.unitsPerTick;
    const deficits = [...this.#deficits].sort((a, b) => a[1] - b[1]);
    for (const [index, [caller, deficit]] of deficits.entries()) {
      const refilled = Math.min(deficit, Math.floor(budget / (deficits.length - index)));
      budget -= refilled;
      this.add(caller, -refilled);
      if (refilled === deficit) this.#deficits.delete(caller);
      else this.#deficits.set(caller, deficit - refilled);
    }
  }

  /** The most ticks that a caller's load takes, if accounts take turns and so do the callers of each. */
  ticksOf(caller: Digest): number {
    const units = Math.min(this.#byAccount.total, this.#inAccount(caller) * this.#byAccount.size);
    return units / LIVE_LIMITS.unitsPerTick;
  }

  /** The same within the budget of the caller's account, of which one user gets half. */
  ownTicksOf(caller: Digest): number {
    const ofUser = accountOf(caller) === caller ? 0 : 2 * this.#byCaller.of(caller);
    return Math.max(this.#inAccount(caller), ofUser) / LIVE_LIMITS.keyUnitsPerTick;
  }

  /** The caller whose account has the least load, and within that account the least of its own. */
  lightestOf(readers: Iterable<{ readonly caller: Digest }>): Digest | undefined {
    let lightest: { caller: Digest; ofAccount: number; own: number } | undefined;
    for (const { caller } of readers) {
      const ofAccount = this.#byAccount.of(accountOf(caller));
      if (ofAccount === 0) return caller;
      const own = this.#byCaller.of(caller);
      if (lightest === undefined || (ofAccount - lightest.ofAccount || own - lightest.own) < 0)
        lightest = { caller, ofAccount, own };
    }
    return lightest?.caller;
  }

  /** The work of the caller's account that is done until the caller's own is. */
  #inAccount(caller: Digest): number {
    const account = accountOf(caller);
    return Math.min(this.#byAccount.of(account), this.#byCaller.of(caller) * this.#callers.of(account));
  }
}
