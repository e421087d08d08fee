import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";

/**
 * Collects the replicas' reports of this client's latest executed timestamp, so that a client whose clock is
 * behind can continue from there. A timestamp is trusted only if f + 1 replicas report at least that value,
 * because one faulty replica could otherwise exhaust the client's timestamps.
 */
export class PastTimestamps {
  readonly #faults: FaultModel;
  readonly #said = new Map<ReplicaId, number>();
  #askedUntil: Micros = Number.POSITIVE_INFINITY;

  constructor(faults: FaultModel) {
    this.#faults = faults;
  }

  hear(from: ReplicaId, latest: number): void {
    this.#said.set(from, Math.max(latest, this.#said.get(from) ?? 0));
  }

  /** The highest timestamp that f + 1 replicas report as passed; 0 until f + 1 replicas have reported. */
  get sure(): number {
    const descending = [...this.#said.values()].sort((a, b) => b - a);
    return descending[this.#faults.oneCorrect - 1] ?? 0;
  }

  /** Whether a replica reports this timestamp as passed while fewer than f + 1 replicas have reported. */
  doubts(timestamp: number): boolean {
    if (this.#said.size >= this.#faults.oneCorrect) return false;
    for (const latest of this.#said.values()) if (latest >= timestamp) return true;
    return false;
  }

  /** Returns the deadline for further reports, which is `span` after the first call. */
  patience(now: Micros, span: Micros): Micros {
    if (this.#askedUntil === Number.POSITIVE_INFINITY) this.#askedUntil = now + span;
    return this.#askedUntil;
  }
}
