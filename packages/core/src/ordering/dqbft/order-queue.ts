import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import type { Evidence, Proposal } from "../../wire/messages.ts";
import type { Assignments } from "./assignments.ts";
import { isPessimistic } from "./gate.ts";
import type { Entry } from "./order-value.ts";

/** The next proposal of the ordering instance: its entries, and one item of evidence per reference. */
export interface OrderProposal {
  readonly entries: readonly Entry[];
  readonly evidence: readonly Evidence[];
}

export interface OrderQueueLimits {
  readonly n: number;
  readonly entriesMax: number;
  readonly referencesPerInstanceMax: number;
  readonly assignmentsMax: number;
  readonly optimisticMax: number;
  readonly ordering: "optimistic" | "pessimistic";
}

/** The state of the dissemination instances (D-instances), as the queue needs it. */
export interface Disseminators {
  /** The D-instance's first slot that has not been ordered yet. */
  next(instance: ReplicaId): SequenceNumber;
  /** The header of the slot's proposal in the D-instance's current view, if this replica has it. */
  header(instance: ReplicaId, seq: SequenceNumber): Proposal | null | undefined;
  /** The proof that the slot is decided, if this replica has it. */
  certificate(instance: ReplicaId, seq: SequenceNumber): Evidence | null;
  /** The highest slot that this replica knows to exist. No later slot has a header or a certificate. */
  known(instance: ReplicaId): SequenceNumber;
  /** Every slot up to this one is decided here. */
  decided(instance: ReplicaId): SequenceNumber;
  /** Whether the D-instance decides much later than the others (dqbft.md H35). */
  isSlow(instance: ReplicaId): boolean;
}

/**
 * Selects the entries that the primary of the ordering instance proposes next (dqbft.md 4.2). The D-instances
 * take turns, and the primary's own D-instance has no priority.
 */
export class OrderQueue {
  readonly #limits: OrderQueueLimits;
  readonly #disseminators: Disseminators;
  readonly #assignments: Assignments;
  #nextInstance: ReplicaId = 0;

  constructor(limits: OrderQueueLimits, disseminators: Disseminators, assignments: Assignments) {
    this.#limits = limits;
    this.#disseminators = disseminators;
    this.#assignments = assignments;
  }

  /** How many entries could be proposed now, counted up to the size of one O-value. */
  available(): number {
    let count = Math.min(this.#assignments.waiting, this.#limits.assignmentsMax);
    for (let instance = 0; instance < this.#limits.n && count < this.#limits.entriesMax; instance += 1) {
      count += this.#orderableCount(instance);
    }
    return Math.min(count, this.#limits.entriesMax);
  }

  /**
   * Builds the next proposal: first reassignment requests, then references to the slots that may be ordered.
   */
  take(): OrderProposal {
    const { n, entriesMax, assignmentsMax } = this.#limits;
    const moves = this.#assignments.take(Math.min(assignmentsMax, entriesMax));
    const entries: Entry[] = moves.map((request) => ({ type: "assign", request }));
    const evidence: Evidence[] = [];
    for (let visited = 0; visited < n && entries.length < entriesMax; visited += 1) {
      const instance = this.#nextInstance;
      this.#nextInstance = (this.#nextInstance + 1) % n;
      const room = Math.min(this.#orderableCount(instance), entriesMax - entries.length);
      const first = this.#disseminators.next(instance);
      for (let seq = first; seq < first + room; seq += 1) {
        entries.push({ type: "reference", instance, seq });
        evidence.push(
          present(this.#evidence(instance, seq), "a reference that may be ordered must have evidence"),
        );
      }
    }
    return { entries, evidence };
  }

  /** The number of this D-instance's slots that may be ordered now, at most `referencesPerInstanceMax`. */
  #orderableCount(instance: ReplicaId): number {
    const first = this.#disseminators.next(instance);
    const countMax = Math.min(
      this.#limits.referencesPerInstanceMax,
      this.#disseminators.known(instance) - first + 1,
    );
    let count = 0;
    while (count < countMax && this.#evidence(instance, first + count) !== null) count += 1;
    return count;
  }

  /**
   * The evidence for a reference, or null if the slot may not be ordered yet. The proposal's header suffices
   * if the slot is not on probation after a view change, is at most `optimisticMax` slots beyond the
   * D-instance's decided prefix, and the D-instance is not slow. Otherwise the commit certificate is needed.
   * Backups always accept a certificate.
   */
  #evidence(instance: ReplicaId, seq: SequenceNumber): Evidence | null {
    const header = this.#disseminators.header(instance, seq);
    if (header && !isPessimistic(header) && this.#mayOrderOptimistically(instance, seq)) {
      return { instance, message: header };
    }
    return this.#disseminators.certificate(instance, seq);
  }

  #mayOrderOptimistically(instance: ReplicaId, seq: SequenceNumber): boolean {
    if (this.#limits.ordering === "pessimistic") return false;
    const ahead = seq - this.#disseminators.decided(instance);
    return ahead <= this.#limits.optimisticMax && !this.#disseminators.isSlow(instance);
  }
}
