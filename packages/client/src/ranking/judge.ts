import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { BUSY_MILLIS, doubled } from "./durations.ts";
import type { Ranking } from "./ranking.ts";

const NEVER = Number.POSITIVE_INFINITY;
/** One time is clearly longer than another if it exceeds that time by this factor. */
const MARGIN = 1.25;
/** The cost of a request that does not depend on its size, expressed in bytes. */
const FIXED_BYTES = 4_096;

/** Whether to try another coordinator, to return to the one with this id, or to stay. */
type Verdict = "leave" | ReplicaId | null;

/**
 * Charges the coordinator for the time by which its replies are later than the cluster's have been. Only the
 * client's own measurements count, and a coordinator's replies never raise what is expected of it outside a
 * trial (docs/design.md#slow-replicas).
 */
export class Judge {
  readonly #ranking: Ranking;
  /** Latencies are averaged over this time. */
  readonly #periodMicros: Micros;
  /** The mean latency and the mean bytes in flight of the best period. */
  #best = { latency: NEVER, bytes: 0 };
  /** The sums of the present period. */
  #period = { since: NEVER, count: 0, latency: 0, bytes: 0 };
  /** A mean of the last latencies, each weighted by its length, so that rare long waits show. */
  readonly #recent = { latency: 0, weight: 0, at: 0 };
  /** The coordinator with which the present one is compared; null outside a trial. */
  #former: { readonly replica: ReplicaId; readonly latency: Micros } | null = null;
  #tolerated = { latency: 0, until: 0, cases: 0 };
  /** A coordinator may be slow from the start. It is compared when calls have waited this much longer. */
  #untilDoubt: Micros;
  #leftAt: Micros = Number.NEGATIVE_INFINITY;

  constructor(ranking: Ranking) {
    this.#ranking = ranking;
    this.#periodMicros = ranking.durations.timeout / 2;
    this.#untilDoubt = ranking.durations.recovery;
  }

  /** The coordinator's recent latency. */
  get latency(): Micros {
    return this.#recent.latency;
  }

  /** Takes a reply to a request that was sent at `sentAt` among these bytes in flight. */
  answered(coordinator: ReplicaId, sentAt: Micros, bytes: number, now: Micros): Verdict {
    if (sentAt < this.#leftAt) return null;
    const expected = this.#expected(bytes, now);
    this.#measure(now - sentAt, bytes, now);
    if (this.#former !== null) return this.#compare(coordinator, this.#former, now);
    const isLate = now - sentAt > MARGIN * expected + BUSY_MILLIS * 1000;
    const isSlow = isLate && this.#ranking.charge(coordinator, sentAt + expected, now);
    return isSlow || this.#untilDoubt <= 0 ? "leave" : null;
  }

  /** Called when the client leaves a slow coordinator. An overdue call gives no latency for a trial. */
  onLeft(replica: ReplicaId, isOverdue: boolean, now: Micros): void {
    if (!isOverdue) this.#former = { replica, latency: this.latency };
    this.#ranking.avoid(replica, "slow", now);
    this.#leftAt = now;
    this.#recent.weight = 0;
  }

  /** Ends a trial without a result, because the client moves for another reason. */
  cancelTrial(): void {
    this.#former = null;
  }

  /** Accepts the recent latency as the cluster's own, for a time that doubles with each case. */
  tolerate(coordinator: ReplicaId, now: Micros): void {
    const { cases } = this.#tolerated;
    const until = now + doubled(this.#ranking.durations.horizon, cases);
    this.#tolerated = { latency: this.latency, until, cases: cases + 1 };
    this.#untilDoubt = NEVER;
    this.#ranking.pardon(coordinator, now);
  }

  #compare(tried: ReplicaId, former: { replica: ReplicaId; latency: Micros }, now: Micros): Verdict {
    if (now - this.#leftAt < this.#ranking.durations.recovery) return null;
    const isFaster = MARGIN * this.latency < former.latency;
    this.#former = null;
    this.tolerate(isFaster ? tried : former.replica, now);
    if (isFaster) return null;
    this.#ranking.demote(tried, now);
    return former.replica;
  }

  #expected(bytes: number, now: Micros): Micros {
    return Math.max(this.#bestFor(bytes), now < this.#tolerated.until ? this.#tolerated.latency : 0);
  }

  /** More bytes in flight may take longer in proportion. */
  #bestFor(bytes: number): Micros {
    const cost = bytes + FIXED_BYTES;
    const measured = this.#best.latency * Math.max(1, cost / (this.#best.bytes + FIXED_BYTES));
    return Math.min(measured, (this.#ranking.durations.prompt * cost) / FIXED_BYTES);
  }

  #measure(latency: Micros, bytes: number, now: Micros): void {
    const recent = this.#recent;
    const sums = this.#period;
    const period = this.#periodMicros;
    recent.weight = (recent.weight * period) / (period + now - recent.at) + latency + 1;
    recent.latency += ((latency - recent.latency) * (latency + 1)) / recent.weight;
    recent.at = now;

    sums.since = Math.min(sums.since, now);
    sums.count += 1;
    sums.latency += latency;
    sums.bytes += bytes;
    if (now - sums.since < period) return;
    const means = { latency: sums.latency / sums.count, bytes: sums.bytes / sums.count };
    const isQuick = means.latency <= 2 * BUSY_MILLIS * 1000;
    if (isQuick && this.#untilDoubt > 0) this.#untilDoubt = NEVER;
    this.#untilDoubt -= Math.min(sums.latency, now - sums.since);
    if (this.#former !== null || means.latency < this.#bestFor(means.bytes)) this.#best = means;
    this.#period = { since: now, count: 0, latency: 0, bytes: 0 };
  }
}
