import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Key } from "@destiny/core/ordering/suspicion/stopwatches";
import type { Turn } from "./turns.ts";

/** Maximum number of times that the period of doubt about a replica is doubled. */
const DOUBLINGS_MAX = 10;

/** The exclusion of a suspected replica from the set of leaders. */
interface Doubt {
  /** The first turn in which the replica may lead again. */
  readonly until: Turn;
  /**
   * How many exclusions the replica has had. Each one lasts twice as long as the one before, up to a limit.
   */
  readonly times: number;
}

/**
 * Tracks the replicas that this replica doubts as leaders: any that stalled an epoch, or were not among the
 * leaders of a new epoch. A doubt lasts for a number of turns that doubles with each recurrence
 * (mirbft.md 5).
 */
export class SuspectedLeaders {
  readonly #self: ReplicaId;
  readonly #f: number;
  readonly #silentPeers: ReadonlySet<ReplicaId>;
  /** Replicas that were not lagging according to their last status message. */
  readonly #upToDate = new Set<ReplicaId>();
  /** The doubts by replica, ordered from the least to the most recently renewed. */
  readonly #doubtByReplica = new Map<ReplicaId, Doubt>();
  /** The overdue slot or client request, and the replica responsible for it. */
  #overdue: { readonly replica: ReplicaId; readonly key: Key } | null = null;

  /** `f` is the number of tolerated faults. `silent` holds the replicas not heard from lately. */
  constructor(self: ReplicaId, f: number, silent: ReadonlySet<ReplicaId>) {
    this.#self = self;
    this.#f = f;
    this.#silentPeers = silent;
    this.#upToDate.add(self);
  }

  has(replica: ReplicaId, turn: Turn): boolean {
    if (replica === this.#self) return false;
    return this.#silentPeers.has(replica) || (this.#doubtByReplica.get(replica)?.until ?? 0) > turn;
  }

  /**
   * Whether a replica should be excluded from a new epoch's leaders: it is silent, or among the f most
   * recently doubted. The limit is needed because doubts expire by turns, so doubts about correct replicas
   * would never expire while a faulty leader keeps the turn from ending.
   */
  isLeftOut(replica: ReplicaId, turn: Turn): boolean {
    if (replica === this.#self) return false;
    if (this.#silentPeers.has(replica)) return true;
    const doubted = [...this.#doubtByReplica.keys()].filter((each) => this.has(each, turn));
    return doubted.slice(-this.#f).includes(replica);
  }

  /** Whether a replica is fit to lead: up to date, not silent and not doubted. */
  isWell(replica: ReplicaId, turn: Turn): boolean {
    return this.#upToDate.has(replica) && !this.has(replica, turn);
  }

  /** Records whether a peer's status message shows it to be up to date. */
  onStatus(from: ReplicaId, isUpToDate: boolean): void {
    if (isUpToDate) this.#upToDate.add(from);
    else this.#upToDate.delete(from);
  }

  add(replica: ReplicaId, turn: Turn): void {
    // The replica counts as up to date again only after its next status message.
    if (replica !== this.#self) this.#upToDate.delete(replica);
    const { until, times } = this.#doubtByReplica.get(replica) ?? { until: 0, times: 0 };
    const longer = { until: turn + 2 ** Math.min(times + 1, DOUBLINGS_MAX), times: times + 1 };
    this.#doubtByReplica.delete(replica);
    this.#doubtByReplica.set(replica, until > turn ? { until, times } : longer);
  }

  /** Records the replica responsible for a slot or request that has used up half of its time-out. */
  onLate(replica: ReplicaId, key: Key): void {
    this.#overdue = { replica, key };
  }

  /** Clears the overdue slot or request once it has completed. */
  onDone(key: Key): void {
    if (this.#overdue?.key === key) this.#overdue = null;
  }

  /** Called when the epoch ends: doubts the replica responsible for the overdue slot or request, if any. */
  onLeft(turn: Turn): void {
    if (this.#overdue !== null) this.add(this.#overdue.replica, turn);
    this.#overdue = null;
  }
}
