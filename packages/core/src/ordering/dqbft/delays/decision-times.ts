import { smoothed } from "../../../kernel/flow.ts";
import type { Micros, ReplicaId, SequenceNumber } from "../../../kernel/ids.ts";
import { type LinkState, type PeerLinks, UNMEASURED_LINKS } from "../../../kernel/peer-links.ts";

/**
 * Replaces the measurements of links for a driver that has only a clock, such as that of the experiments. The
 * round trip of a peer is the time from the header of its last timed batch to the decision. A peer
 * without batches gets the mean.
 */
export class DecisionTimes implements PeerLinks {
  readonly areSaturated = false;
  readonly now: () => Micros;
  readonly #timed = new Map<ReplicaId, { readonly seq: SequenceNumber; readonly since: Micros }>();
  readonly #times = new Map<ReplicaId, Micros>();
  #mean: Micros = 0;

  /** `clock` gives milliseconds. */
  constructor(clock: () => number = () => 0) {
    this.now = () => 1_000 * clock();
  }

  of(peer: ReplicaId): LinkState {
    const roundTrip = this.#times.get(peer) ?? this.#mean;
    return { ...UNMEASURED_LINKS.of(peer), roundTrip, rate: Number.MAX_SAFE_INTEGER };
  }

  onHeader(peer: ReplicaId, seq: SequenceNumber): void {
    if (!this.#timed.has(peer)) this.#timed.set(peer, { seq, since: this.now() });
  }

  onDecided(peer: ReplicaId, seq: SequenceNumber): void {
    const timed = this.#timed.get(peer);
    if (timed === undefined || seq < timed.seq) return;
    this.#timed.delete(peer);
    if (seq > timed.seq) return;
    const time = this.now() - timed.since;
    this.#times.set(peer, time);
    this.#mean = smoothed(this.#mean, time);
  }
}
