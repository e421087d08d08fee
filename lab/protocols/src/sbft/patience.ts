import type { AgreementContext } from "@destiny/core/agreement/agreement";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";

/** A collector waits this many quorum times for the last shares. The farthest of ten regions needs two. */
const QUORUM_TIMES = 3;
/** The part of the quorum time that remains after each further slot. */
const FADING = 15 / 16;

/** How long, and for whom, a collector with a quorum's shares waits for the fast path (sbft.md 4). */
export class Patience {
  /** The peers that have missed a wait, or failed as collectors, and have sent no share in time since. */
  readonly late: Set<ReplicaId> = new Set();
  /** The longest time that a recent slot took from its first share to a quorum's. */
  quorumTime: Micros;

  /** Without a measurement, one pull delay has room for a quorum, the wait, and the slow path's quorum. */
  constructor(pullDelay: Micros) {
    this.quorumTime = pullDelay / (QUORUM_TIMES + 2);
  }

  measure(quorumTime: Micros): void {
    this.quorumTime = Math.max(quorumTime, FADING * this.quorumTime);
  }

  get wait(): Micros {
    return QUORUM_TIMES * this.quorumTime;
  }
}

/** Each replica's `Patience`, keyed by its set of silent peers, which all its instances share. */
const PATIENCES = new WeakMap<ReadonlySet<ReplicaId>, Patience>();

/** The `Patience` that a replica's instances share, so that they do not each wait for the same late peer. */
export function patienceOf({ silent, parameters }: AgreementContext): Patience {
  let patience = PATIENCES.get(silent);
  if (patience === undefined) {
    patience = new Patience(parameters.pullDelay);
    PATIENCES.set(silent, patience);
  }
  return patience;
}
