import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";

/**
 * Collects the replicas' reports of this client's latest executed timestamp, so that a client whose clock is
 * behind can continue from there. A timestamp is trusted only if f + 1 replicas report at least that value,
 * because one faulty replica could otherwise exhaust the client's timestamps.
 */
export class PastTimestamps {
  readonly #faults: FaultModel;
  readonly #patience: Micros;
  readonly #latestByReplica = new Map<ReplicaId, number>();
  #reportsDueAt: Micros = Number.POSITIVE_INFINITY;

  constructor(faults: FaultModel, patience: Micros) {
    this.#patience = patience;
    this.#faults = faults;
  }

  /** Records a replica's report of the client's latest timestamp. */
  record(from: ReplicaId, latest: number): void {
    this.#latestByReplica.set(from, Math.max(latest, this.#latestByReplica.get(from) ?? 0));
  }

  /** The highest timestamp that f + 1 replicas report as passed; 0 until f + 1 replicas have reported. */
  get confirmed(): number {
    const descending = [...this.#latestByReplica.values()].sort((a, b) => b - a);
    return descending[this.#faults.oneCorrect - 1] ?? 0;
  }

  /** Whether a replica reports this timestamp as passed while fewer than f + 1 replicas have reported. */
  #isInDoubt(timestamp: number): boolean {
    if (this.#latestByReplica.size >= this.#faults.oneCorrect) return false;
    for (const latest of this.#latestByReplica.values()) if (latest >= timestamp) return true;
    return false;
  }

  /**
   * The time from which the client may sign. It waits once for further reports while it is unknown whether
   * its clock is behind: a reused timestamp would be refused.
   */
  signsAt({ upcoming }: { readonly upcoming: number }, now: Micros): Micros {
    if (!this.#isInDoubt(upcoming)) return now;
    this.#reportsDueAt = Math.min(this.#reportsDueAt, now + this.#patience);
    return this.#reportsDueAt;
  }
}
