import type { ReplicaId } from "@destiny/core/kernel/ids";

/** A replica is nearer if its fastest answer has come this much sooner. */
const NEARER_MILLIS = 20;
/** The weight of one answer in the recent time. */
const WEIGHT = 1 / 4;

/**
 * Chooses the replica that collects the vouches: the coordinator, or a nearer one that the client has left.
 * Slow writes make a client try a distant coordinator, and only further writes bring it back. Each read
 * would cost another round trip meanwhile.
 */
export class CollectorChoice {
  /** In milliseconds, for each replica whose last bundle had all vouches. */
  readonly #times = new Map<ReplicaId, { readonly least: number; readonly recent: number }>();

  choose(coordinator: ReplicaId): ReplicaId {
    const usual = this.#times.get(coordinator);
    if (usual === undefined) return coordinator;
    let [chosen, bound] = [coordinator, usual.least - NEARER_MILLIS];
    for (const [replica, { least, recent }] of this.#times)
      if (least < bound && recent <= Math.max(usual.least, usual.recent)) [chosen, bound] = [replica, least];
    return chosen;
  }

  /** Takes the time of a verified answer: in all, and without the time for its bytes. */
  onAnswered(replica: ReplicaId, millis: number, netMillis: number): void {
    const { least = millis, recent = netMillis } = this.#times.get(replica) ?? {};
    this.#times.set(replica, {
      least: Math.min(least, millis),
      recent: recent + WEIGHT * (netMillis - recent),
    });
  }

  /** The replica is not asked again until it is the coordinator. */
  onFailed(replica: ReplicaId): void {
    this.#times.delete(replica);
  }
}
