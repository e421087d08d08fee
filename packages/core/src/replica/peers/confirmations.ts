import type { FaultModel } from "../../kernel/fault-model.ts";
import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";

/** A status counts in its own status period and in this many further ones. No ordinary delay lasts so long. */
const CONFIRMING_PERIODS = 4;

/**
 * Tells whether a quorum confirms that this replica is current (docs/design.md#signs-of-life). A peer confirms that if
 * one of its recent statuses names no slot that this replica lacks. An older status counts as well as the newest,
 * because under load the newest is always a little ahead.
 */
export class Confirmations {
  readonly #peersNeeded: number;
  /** The lowest slot that each peer has reported as executed in the present period. */
  #present = new Map<ReplicaId, SequenceNumber>();
  #earlier: readonly ReadonlyMap<ReplicaId, SequenceNumber>[] = [];
  /** The first slot that a quorum confirms. Computed on demand, as most replicas have no feeds. */
  #firstConfirmed: number | undefined;

  constructor(faults: FaultModel) {
    this.#peersNeeded = faults.quorumBeside(1);
  }

  onStatus(from: ReplicaId, executed: SequenceNumber): void {
    keepLowest(this.#present, from, executed);
    this.#firstConfirmed = undefined;
  }

  /** Starts a new status period. */
  renew(): void {
    this.#earlier = [this.#present, ...this.#earlier].slice(0, CONFIRMING_PERIODS);
    this.#present = new Map();
    this.#firstConfirmed = undefined;
  }

  /** Whether a replica that has executed up to this slot forms a quorum with the peers that confirm it. */
  confirms(executed: SequenceNumber): boolean {
    this.#firstConfirmed ??= this.#findFirstConfirmed();
    return executed >= this.#firstConfirmed;
  }

  #findFirstConfirmed(): number {
    if (this.#peersNeeded === 0) return 0;
    const lowest = new Map(this.#present);
    for (const period of this.#earlier) for (const [peer, slot] of period) keepLowest(lowest, peer, slot);
    return [...lowest.values()].sort((a, b) => a - b)[this.#peersNeeded - 1] ?? Number.POSITIVE_INFINITY;
  }
}

function keepLowest(slots: Map<ReplicaId, SequenceNumber>, peer: ReplicaId, slot: SequenceNumber): void {
  slots.set(peer, Math.min(slot, slots.get(peer) ?? slot));
}
