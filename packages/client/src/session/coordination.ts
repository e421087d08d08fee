import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { AssignRequest } from "@destiny/core/wire/messages";
import type { Ranking } from "../ranking/ranking.ts";

/**
 * Maximum number of redirects followed between two replies. Further hints are ignored, so that a redirect
 * loop cannot hold up the retry steps.
 */
const REDIRECTS_MAX = 3;

/**
 * Tracks which replica a client believes to be its coordinator. A wrong belief affects latency, never safety.
 */
export class Coordination {
  readonly #faults: FaultModel;
  readonly #ranking: Ranking;
  /** For each replica, the coordinator that this replica last named for the client. */
  readonly #coordinatorHints = new Map<ReplicaId, ReplicaId>();
  /** For each replica, the coordinators that it last reported as away. */
  readonly #awayReports = new Map<ReplicaId, ReadonlySet<ReplicaId>>();
  #coordinator: ReplicaId | null = null;
  #reassignment: AssignRequest | null = null;
  /** The number of redirects that were followed since the last reply. */
  #redirects = 0;
  /** The number of assignment requests since the last reply. */
  #attempts = 0;
  /** Whether the pending assignment request leaves a coordinator that still works. */
  #isVoluntaryMove = false;
  /** For each replica, whether it has reported that clients may choose their coordinator. */
  readonly #choices = new Map<ReplicaId, boolean>();

  constructor(faults: FaultModel, ranking: Ranking) {
    this.#ranking = ranking;
    this.#faults = faults;
  }

  /** The replica that the client believes to be its coordinator; null until a replica has named one. */
  get coordinator(): ReplicaId | null {
    return this.#coordinator;
  }

  /** The pending assignment request, kept for resending until a reply arrives. */
  get reassignment(): AssignRequest | null {
    return this.#reassignment;
  }

  /**
   * Handles a replica's hint that `named` is our coordinator, and returns true if the coordinator changed.
   * The first hint is followed at once, and so is a hint from the current coordinator, which could refuse to
   * serve us anyway. Other hints need f + 1 replicas that agree. Hints are not followed while an assignment
   * request is pending, because replicas that have not executed that request still name the old coordinator.
   */
  hint(from: ReplicaId, named: ReplicaId): boolean {
    this.#coordinatorHints.set(from, named);
    if (named === this.#coordinator || this.#reassignment !== null || this.#redirects >= REDIRECTS_MAX)
      return false;
    const isTrusted = this.#coordinator === null || from === this.#coordinator;
    if (!isTrusted && this.#countHintsFor(named) < this.#faults.oneCorrect) return false;
    if (this.#coordinator !== null) this.#redirects += 1;
    this.#coordinator = named;
    this.#coordinatorHints.clear();
    return true;
  }

  /**
   * Records which coordinators a replica reports as away, which means that they propose no commands at
   * present (dqbft.md H25).
   */
  hintAway(from: ReplicaId, away: readonly ReplicaId[]): void {
    this.#awayReports.set(from, new Set(away));
  }

  /** Whether f + 1 replicas report that this coordinator is away. */
  isAway(replica: ReplicaId): boolean {
    let count = 0;
    for (const away of this.#awayReports.values()) if (away.has(replica)) count += 1;
    return count >= this.#faults.oneCorrect;
  }

  /** Records whether a replica lets clients choose their coordinator. Protocols with one proposer do not. */
  hintChoice(from: ReplicaId, assigns: boolean): void {
    this.#choices.set(from, assigns);
  }

  /** Whether f + 1 replicas have reported that clients cannot choose their coordinator. */
  get hasNoChoice(): boolean {
    return [...this.#choices.values()].filter((assigns) => !assigns).length >= this.#faults.oneCorrect;
  }

  /**
   * Whether the client may move to this replica voluntarily: the replica itself reports that clients may
   * choose, and is not away.
   */
  mayChoose(replica: ReplicaId): boolean {
    return this.#choices.get(replica) === true && !this.isAway(replica);
  }

  /**
   * Returns the next candidate for coordinator: the best other replica of the ranking that satisfies `may`.
   * Replicas that are not away are preferred, and of equal ones the first behind `after`.
   */
  successor(
    may: (replica: ReplicaId) => boolean,
    after: ReplicaId | null = this.#coordinator,
  ): ReplicaId | undefined {
    const candidates = this.#ranking.besides(this.#coordinator ?? 0, after ?? 0).filter(may);
    return candidates.find((replica) => !this.isAway(replica)) ?? candidates[0];
  }

  /** Whether our coordinator is away and a candidate exists that is not away. */
  mustLeave(may: (replica: ReplicaId) => boolean): boolean {
    if (this.#coordinator === null || !this.isAway(this.#coordinator)) return false;
    const next = this.successor(may);
    return next !== undefined && !this.isAway(next);
  }

  /**
   * Whether n assignment requests were made since the last reply. If so, the cluster may have seen higher
   * nonces from this client.
   */
  get hasTriedAllReplicas(): boolean {
    return this.#attempts >= this.#faults.n;
  }

  /** Records an assignment request and adopts the coordinator that the request names. */
  requestReassignment(reassignment: AssignRequest): void {
    this.#reassignment = reassignment;
    this.#coordinator = reassignment.coordinator;
    this.#attempts += 1;
    this.#isVoluntaryMove = false;
    this.#coordinatorHints.clear();
  }

  /**
   * Like {@link requestReassignment}, but for leaving a coordinator that still works. The old coordinator
   * still answers earlier requests, so those replies do not confirm the assignment.
   */
  moveBy(reassignment: AssignRequest): void {
    this.requestReassignment(reassignment);
    this.#isVoluntaryMove = true;
  }

  /** Resets the failover state, because the request with this timestamp was answered. */
  served(timestamp: number): void {
    const isLate =
      this.#isVoluntaryMove && this.#reassignment !== null && timestamp < this.#reassignment.nonce;
    if (!isLate) this.#reassignment = null;
    this.#redirects = 0;
    this.#attempts = 0;
    this.#awayReports.clear();
  }

  #countHintsFor(named: ReplicaId): number {
    let count = 0;
    for (const each of this.#coordinatorHints.values()) if (each === named) count += 1;
    return count;
  }
}
