import { DelayAccount } from "@destiny/core/kernel/delay-account";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { type ClientDurations, clientDurationsOf, doubled } from "./durations.ts";

/**
 * Why a replica is avoided in one role: it was a slow coordinator, it has collected no vouches in time, or its
 * feed of hints has misled or failed. Each role has its own pause, because another replica may be the cause.
 */
export type Fault = "slow" | "unvouched" | "misled" | "failed";

interface Standing {
  /** The time for which the replica has made calls and reads wait longer than necessary. */
  readonly account: DelayAccount;
  /** Higher for a replica that was demoted later; 0 if it never was. */
  demotion: number;
  readonly pauses: Partial<Record<Fault, { readonly cases: number; readonly until: Micros }>>;
}

/**
 * What a client has measured of the replicas of one epoch, and the order in which its session and its readers
 * turn to them (docs/design.md#slow-replicas).
 */
export class Ranking {
  readonly durations: ClientDurations;
  /** The coordinator to which the client will return; null if it has left none. */
  home: ReplicaId | null = null;
  readonly #n: number;
  readonly #roundTrips = new Map<ReplicaId, Micros>();
  readonly #standings = new Map<ReplicaId, Standing>();
  #demotions = 0;

  constructor(n: number, retryMicros: Micros = 0) {
    this.#n = n;
    this.durations = clientDurationsOf(retryMicros);
  }

  /**
   * All replicas except `used`, the best first: near ones, distant ones, and then the demoted ones in the
   * order of their demotions. Equal replicas are in ring order, from the one behind `after`.
   */
  besides(used: ReplicaId, after: ReplicaId = used): ReplicaId[] {
    const ring = Array.from({ length: this.#n }, (_, step) => (after + step + 1) % this.#n);
    const others = ring.filter((replica) => replica !== used);
    const least = Math.min(...others.flatMap((replica) => this.#roundTrips.get(replica) ?? []));
    const demotion = (replica: ReplicaId): number => this.#standings.get(replica)?.demotion ?? 0;
    const distance = (replica: ReplicaId): number => Number(this.isFarther(replica, least));
    return others.sort((a, b) => demotion(a) - demotion(b) || distance(a) - distance(b));
  }

  /**
   * The replica for reads without a slot. Slow writes can send a client to a distant coordinator, and only
   * further writes bring it back. Each read would cost another round trip meanwhile.
   */
  collector(coordinator: ReplicaId, now: Micros): ReplicaId {
    const { home } = this;
    if (home === null || this.isAvoided(home, "unvouched", now)) return coordinator;
    return this.isFarther(coordinator, this.roundTrip(home)) ? home : coordinator;
  }

  /** Takes the latency of a read at another collector than the coordinator; null if that read has failed. */
  onCollected(collector: ReplicaId, coordinator: ReplicaId, latency: Micros | null, now: Micros): void {
    if (collector === coordinator || this.isAvoided(collector, "unvouched", now)) return;
    // The coordinator would have needed one round trip to the client, and one to the collector's site.
    const delay = (latency ?? 0) - 2 * this.roundTrip(coordinator);
    if (latency === null || (delay > 0 && this.charge(collector, now - delay, now)))
      this.avoid(collector, "unvouched", now);
  }

  /** Takes the time from a hello to the replica's welcome, or 0 for a welcome that answers no hello. */
  onRoundTrip(replica: ReplicaId, micros: Micros): void {
    if (micros > 0) this.#roundTrips.set(replica, Math.min(micros, this.#roundTrips.get(replica) ?? micros));
  }

  /** The shortest round trip that was measured to a replica; 0 if none was. */
  roundTrip(replica: ReplicaId): Micros {
    return this.#roundTrips.get(replica) ?? 0;
  }

  /** Whether a replica is clearly farther away than one with this round trip. */
  isFarther(replica: ReplicaId, roundTrip: Micros): boolean {
    return this.roundTrip(replica) > 2 * roundTrip + this.durations.noise;
  }

  /** Counts a delay from `since` to `now`. Returns whether the replica's delays add up to a timeout. */
  charge(replica: ReplicaId, since: Micros, now: Micros): boolean {
    return this.#standingOf(replica).account.charge(since, now);
  }

  /** Puts a replica behind all others, and empties its account. */
  demote(replica: ReplicaId, now: Micros): void {
    const standing = this.#standingOf(replica);
    this.#demotions += 1;
    standing.demotion = this.#demotions;
    standing.account.clear(now);
  }

  /** Begins a pause that doubles with each case. Any restart makes a feed fail, so that pause is short. */
  avoid(replica: ReplicaId, fault: Fault, now: Micros): void {
    const { timeout, recovery, horizon } = this.durations;
    const { pauses } = this.#standingOf(replica);
    const last = pauses[fault];
    const cases = last !== undefined && now < last.until + doubled(horizon) ? last.cases : 0;
    const pause =
      fault === "failed" ? Math.min(doubled(timeout / 2, cases), recovery) : doubled(horizon, cases);
    pauses[fault] = { cases: cases + 1, until: now + pause };
    if (fault !== "failed") this.demote(replica, now);
  }

  /** Ends the pause of a slow coordinator and empties its account, because others are no faster. */
  pardon(replica: ReplicaId, now: Micros): void {
    const { pauses, account } = this.#standingOf(replica);
    delete pauses.slow;
    account.clear(now);
  }

  isAvoided(replica: ReplicaId, fault: Fault, now: Micros): boolean {
    return now < (this.#standings.get(replica)?.pauses[fault]?.until ?? 0);
  }

  #standingOf(replica: ReplicaId): Standing {
    let standing = this.#standings.get(replica);
    if (standing === undefined) {
      standing = { account: new DelayAccount(this.durations.timeout), demotion: 0, pauses: {} };
      this.#standings.set(replica, standing);
    }
    return standing;
  }
}
