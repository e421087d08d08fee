import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/client-link";
import { Judge } from "../ranking/judge.ts";
import type { Ranking } from "../ranking/ranking.ts";
import type { Coordination } from "./coordination.ts";
import { Gathering } from "./gathering.ts";
import type { Links } from "./links.ts";
import type { SessionOptions } from "./session-port.ts";
import type { Submissions } from "./submissions.ts";

/** A call through a coordinator at another site takes up to this many round trips to that site. */
const DISTANT_ROUND_TRIPS = 4;
const NEVER = Number.POSITIVE_INFINITY;

interface ChoiceOptions extends Pick<SessionOptions, "faults" | "leavesSlow" | "followsAdvice"> {
  /** A byte that differs among clients. */
  readonly seed: number;
  readonly ranking: Ranking;
  readonly submissions: Pick<Submissions, "hasShortCall" | "hasLongInFlight" | "window">;
  readonly graceMicros?: (() => Micros) | undefined;
}

/**
 * Decides when a client leaves a working coordinator: for a replica given to `prefer`, on the verdict of the
 * {@link Judge}, or on the coordinator's advice. The client returns once neither reason holds.
 */
export class CoordinatorChoice {
  /**
   * Whether the last preference came from the coordinator, which then stops proposing the client's requests.
   */
  isAdvisedMove = false;
  /** Whether the last preference is due to an overdue call, so that the move must not wait for replies. */
  isOverdueMove = false;
  /** When {@link waiting} must be called again. */
  overdueAt: Micros = NEVER;
  /** Until when the links stay open for a trial of another coordinator. */
  keepsLinksUntil: Micros = 0;
  readonly #coordination: Coordination;
  readonly #links: Links;
  readonly #options: ChoiceOptions;
  readonly #ranking: Ranking;
  readonly #judge: Judge;
  readonly #gathering: Gathering;
  /** When each replica last reported that its links are full. */
  readonly #congestedAt = new Map<ReplicaId, Micros>();
  /** Until when full links excuse late replies. */
  #excusedUntil: Micros = Number.NEGATIVE_INFINITY;
  /** Until when a client that leaves waits for its links to the other replicas. */
  #dialsUntil: Micros = 0;
  #preferredReplica: ReplicaId | null = null;
  /** Whether the client has had advice, and has not gathered since. */
  #isSpread = false;
  #followedAt: Micros = Number.NEGATIVE_INFINITY;
  #answeredAt: Micros = 0;

  constructor(coordination: Coordination, links: Links, options: ChoiceOptions) {
    this.#coordination = coordination;
    this.#links = links;
    this.#options = options;
    this.#ranking = options.ranking;
    this.#judge = new Judge(options.ranking, options.graceMicros);
    this.#gathering = new Gathering(options.seed);
  }

  /**
   * Whether a change of coordinator is pending or being prepared, so that links to other replicas must stay
   * open.
   */
  isChoosing(now: Micros): boolean {
    return this.#preferredReplica !== null || now < this.keepsLinksUntil;
  }

  /** Moves to this replica as soon as neither advice nor a verdict keeps the client away from it. */
  prefer(replica: ReplicaId, now: Micros): void {
    const mustWait = this.#isSpread || this.#ranking.isAvoided(replica, "slow", now);
    this.#ranking.home = mustWait ? replica : null;
    if (mustWait) return;
    this.#judge.cancelTrial();
    this.#aimAt(replica);
  }

  /**
   * Takes the advice of a coordinator whose links are the limit. The coordinator names itself if the client
   * should stay.
   */
  advised(replica: ReplicaId, now: Micros): void {
    const { coordinator } = this.#coordination;
    const { faults, followsAdvice = true } = this.#options;
    if (!followsAdvice) return;
    this.#gathering.onAdvice(now);
    this.#isSpread = true;
    this.#ranking.home ??= coordinator;
    if (replica === coordinator || replica >= faults.n || this.#ranking.isAvoided(replica, "slow", now))
      return;
    // Two lying replicas must not pass a client back and forth without serving it.
    if (this.#hasJustFollowed(now) || this.#answeredAt <= this.#followedAt) return;

    this.#followedAt = now;
    this.#judge.cancelTrial();
    this.#aimAt(replica);
    this.isAdvisedMove = true;
  }

  /** Notes a report of full links: advice of the coordinator, or a size for batches from another replica. */
  onNotice(from: ReplicaId, { queue, moveTo }: Notice, now: Micros): void {
    const isOther = from !== (this.#coordination.coordinator ?? from);
    if (moveTo !== undefined || (isOther && (queue?.batchBytes ?? 0) > 0)) this.#congestedAt.set(from, now);
  }

  /** Called when the coordinator reports high load. */
  crowded(now: Micros): void {
    this.#judge.doubt(now);
  }

  /** Takes the start of the oldest open call's wait, or infinity, and leaves if that call is overdue. */
  waiting(since: Micros, bytes: number, now: Micros): void {
    const at = since !== NEVER && this.#options.leavesSlow ? this.#overdueTime(since, bytes, now) : NEVER;
    this.overdueAt = at > now ? at : NEVER;
    if (at > now) return;
    if (this.#leave(true, now)) [this.isOverdueMove, this.overdueAt] = [true, now];
    else if (now < this.#dialsUntil) this.overdueAt = this.#dialsUntil;
  }

  #overdueTime(since: Micros, bytes: number, now: Micros): Micros {
    const { faults, submissions } = this.#options;
    // A short call may be a lock's renewal, which cannot wait for the long requests before it.
    const early = this.#judge.overdueAt(since, bytes, 2 * this.#ranking.durations.timeout);
    if (now < early) return early;
    // One of f + 1 slow coordinators is correct, so the cluster is slow, and further moves would add load.
    const slow = this.#ranking.countSlow(now);
    if (slow > faults.f) return NEVER;
    // Each move sends the long requests again, over links that may be the cause of the wait.
    if (submissions.hasShortCall && (slow < faults.f || !submissions.hasLongInFlight)) return early;
    return this.#areLinksFull(now) ? NEVER : this.#judge.overdueAt(since, bytes);
  }

  /** Records a reply to a request that was sent at `sentAt` among `bytes` in flight, and acts on the verdict. */
  answered(sentAt: Micros, bytes: number, now: Micros): void {
    const { coordinator } = this.#coordination;
    this.#answeredAt = now;
    this.isOverdueMove = false;
    if (this.#isSpread) this.#reviewAdvice(now);
    if (this.#ranking.home !== null) this.prefer(this.#ranking.home, now);
    if (coordinator === null || !this.#options.leavesSlow) return;
    const verdict = this.#judge.answered(coordinator, sentAt, bytes, now);
    if (typeof verdict === "number") this.#aimAt(verdict);
    else if (verdict === "leave" && !this.#isExcused(now)) this.#leave(false, now);
  }

  /** Called when the client leaves a coordinator that is too slow. `isOverdue` if a call has had no reply. */
  onLeft(left: ReplicaId, isOverdue: boolean, now: Micros): void {
    if (!this.#options.leavesSlow) return this.#ranking.demote(left, now);
    this.#judge.onLeft(left, isOverdue, now);
    this.#ranking.home ??= left;
  }

  /** Returns the replica to move to now, or null to stay. Each preference is returned at most once. */
  take(): ReplicaId | null {
    const { coordinator } = this.#coordination;
    const next = this.#preferredReplica;
    if (next === null || coordinator === null || !this.#links.isUp(next)) return null;
    this.#preferredReplica = null;
    return next === coordinator || !this.#coordination.mayChoose(next) ? null : next;
  }

  /**
   * Full links make all coordinators slow. They excuse late replies for two to four horizons, so that clients
   * leave one by one, and then not for one horizon, so that a slow coordinator cannot keep its clients.
   */
  #isExcused(now: Micros): boolean {
    const { horizon } = this.#ranking.durations;
    if (!this.#areLinksFull(now)) return false;
    if (now > this.#excusedUntil + horizon)
      this.#excusedUntil = now + 2 * horizon * (1 + this.#options.seed / 256);
    return now < this.#excusedUntil;
  }

  /** Whether a correct replica has full links. Latencies then vary with the other clients' load. */
  #areLinksFull(now: Micros): boolean {
    const recent = [...this.#congestedAt.values()].filter((at) => now - at < this.#ranking.durations.horizon);
    return recent.length >= this.#options.faults.oneCorrect;
  }

  /** Returns false if no other coordinator can be reached, or none can be faster. */
  #leave(isOverdue: boolean, now: Micros): boolean {
    const { faults, seed, submissions } = this.#options;
    const left = this.#coordination.coordinator;
    if (left === null || this.#coordination.hasNoChoice || !this.#hasHeardAll(now)) return false;
    if (!isOverdue && this.#isBestByDistance(left)) {
      this.#judge.tolerate(left, now);
      return false;
    }
    // Clients stay together at the lowest id, where they share batches, unless links are the limit. Clients
    // that advice has spread would otherwise all return to the full link, and overdue long requests would
    // together fill the next one.
    const mayFillLink = this.#areLinksFull(now) || (isOverdue && submissions.hasLongInFlight);
    const disperses = mayFillLink || (this.#isSpread && this.#ranking.home !== left);
    const may = (replica: ReplicaId): boolean =>
      this.#links.isUp(replica) && this.#coordination.mayChoose(replica);
    const next = this.#coordination.successor(may, disperses ? seed : faults.n - 1);
    if (next === undefined) return false;
    this.onLeft(left, isOverdue, now);
    this.#aimAt(next);
    return true;
  }

  /** Dials all replicas, and returns whether they have had the time to say whether their links are full. */
  #hasHeardAll(now: Micros): boolean {
    const { timeout, recovery } = this.#ranking.durations;
    if (now >= this.keepsLinksUntil) this.#dialsUntil = now + timeout / 2;
    this.keepsLinksUntil = now + recovery;
    this.#links.dialAll();
    return !this.#links.isDialling || now >= this.#dialsUntil;
  }

  /** Whether f + 1 others are linked, so that one is correct, and all of them are too far away to be faster. */
  #isBestByDistance(coordinator: ReplicaId): boolean {
    const ranking = this.#ranking;
    const others = this.#links.up().filter((replica) => replica !== coordinator);
    const isTooFar = (replica: ReplicaId): boolean =>
      ranking.isFarther(replica, ranking.roundTrip(coordinator)) &&
      DISTANT_ROUND_TRIPS * ranking.roundTrip(replica) >= this.#judge.latency;
    return others.length > this.#options.faults.f && others.every(isTooFar);
  }

  #aimAt(replica: ReplicaId): void {
    this.isOverdueMove = false;
    this.isAdvisedMove = false;
    this.#preferredReplica = replica;
    this.#links.dial(replica);
  }

  /** A client follows advice at most once in a timeout, and tries as long to reach the advised replica. */
  #hasJustFollowed(now: Micros): boolean {
    return now - this.#followedAt < this.#ranking.durations.timeout;
  }

  #reviewAdvice(now: Micros): void {
    const { window } = this.#options.submissions;
    if (this.isAdvisedMove && !this.#hasJustFollowed(now)) this.#preferredReplica = null;
    // While replies are this slow, a lower rate is due to the links and not to the caller.
    if (window.replyMicros > this.#ranking.durations.timeout) return;
    this.#isSpread = !this.#gathering.check(window.servedBytes, now);
  }
}
