import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import { covers, eligibleBy, joined, Lead, type Numbers, zeros } from "./eligibility.ts";
import type { PrimeSummary } from "./messages.ts";

/**
 * Keeps the newest summary of each replica, and tracks whether the summaries make batches eligible that the
 * primary has not proposed yet (prime.md 4 and 5).
 */
export class Summaries {
  readonly #faults: FaultModel;
  readonly #newest = new Map<ReplicaId, PrimeSummary>();
  /** The last batch of each coordinator made eligible by this view's proposals or by decided slots. */
  #proposed: Numbers;
  /** Cached result of `isAhead`; null if it must be recomputed. */
  #isAhead: boolean | null = false;
  /** Compares the newest summaries with `#proposed`; null if it must be rebuilt. */
  #lead: Lead | null = null;

  constructor(faults: FaultModel) {
    this.#faults = faults;
    this.#proposed = zeros(faults.n);
  }

  get proposed(): Numbers {
    return this.#proposed;
  }

  /** The newest summaries, sorted by signer. */
  get rows(): readonly PrimeSummary[] {
    return [...this.#newest.values()].sort((a, b) => a.signer - b.signer);
  }

  /** The last batch of each coordinator that would be eligible if the newest summaries were proposed. */
  get eligible(): Numbers {
    return joined(this.#proposed, eligibleBy(this.rows, this.#faults));
  }

  /** Whether the summaries make a batch eligible that no proposal has made eligible yet. */
  get isAhead(): boolean {
    if (this.#isAhead !== null) return this.#isAhead;
    this.#lead ??= new Lead(this.#newest.values(), this.#proposed, this.#faults);
    this.#isAhead = this.#lead.isAhead;
    return this.#isAhead;
  }

  of(replica: ReplicaId): PrimeSummary | undefined {
    return this.#newest.get(replica);
  }

  /** Whether an identical summary is stored, in which case its signature has already been verified. */
  has(summary: PrimeSummary): boolean {
    const held = this.#newest.get(summary.signer);
    if (held === undefined || held === summary) return held === summary;
    const { start, reached, signature } = held;
    return (
      start === summary.start &&
      sameBytes(signature, summary.signature) &&
      covers(reached, summary.reached) &&
      covers(summary.reached, reached)
    );
  }

  /**
   * Stores an authenticated summary unless it reports nothing beyond the stored one, and returns whether it
   * was stored. A replica that lost its log may report lower numbers for some coordinators and higher numbers
   * for others; such a summary is stored.
   */
  add(summary: PrimeSummary): boolean {
    const held = this.#newest.get(summary.signer);
    const isOld = held !== undefined && summary.start <= held.start && covers(held.reached, summary.reached);
    if (isOld) return false;
    this.#newest.set(summary.signer, summary);
    this.#lead?.replace(held, summary);
    this.#isAhead = null;
    return true;
  }

  /** Records the batches made eligible by a proposal of the current view or by a decided slot. */
  onProposed(eligible: Numbers): void {
    if (covers(this.#proposed, eligible)) return;
    this.#proposed = joined(this.#proposed, eligible);
    this.#isAhead = null;
    this.#lead = null;
  }

  /** Called on entering a view: forgets the proposals that were not decided. */
  restart(decided: Numbers): void {
    this.#proposed = decided;
    this.#isAhead = null;
    this.#lead = null;
  }
}
