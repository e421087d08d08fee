import type { Micros, ReplicaId } from "./ids.ts";
import type { Transit } from "./transit.ts";

/**
 * The wait for a message that a peer has queued at least a round trip ago, if the peer has sent it at all.
 */
export class Arrival {
  readonly #transit: Transit;
  readonly #peer: ReplicaId;
  readonly #patience: Micros;
  readonly #since: Micros;
  /** The peer's `receivedBytes` by which the message has arrived. */
  readonly #dueBytes: number;
  #wasInTransit = false;

  /**
   * The peer is believed for `patience`, and for longer only while correct peers wait for this replica's link
   * too, but never beyond the horizon.
   */
  constructor(transit: Transit, peer: ReplicaId, patience: Micros) {
    this.#transit = transit;
    this.#peer = peer;
    this.#patience = patience;
    this.#since = transit.links.now();
    const { receivedBytes, incomingBytes } = transit.links.of(peer);
    // Later messages of the link's other lane may take three quarters of it.
    this.#dueBytes = receivedBytes + 4 * incomingBytes;
  }

  /**
   * Whether the message can still be on its way. True once more after its last byte, because it is then being
   * verified.
   */
  isPending(): boolean {
    const transit = this.#transit;
    const waited = transit.links.now() - this.#since;
    if (waited >= transit.durations.horizon || (waited >= this.#patience && !transit.isCrowded)) return false;
    const wasInTransit = this.#wasInTransit;
    this.#wasInTransit =
      transit.isSending(this.#peer) && transit.links.of(this.#peer).receivedBytes < this.#dueBytes;
    return this.#wasInTransit || wasInTransit;
  }
}

/** Puts off the work of a timer for a limited number of consecutive expiries. */
export class Postponement {
  readonly #timesMax: number;
  /** The consecutive expiries that were skipped. */
  times = 0;

  constructor(timesMax: number) {
    this.#timesMax = timesMax;
  }

  /** Whether this expiry is skipped. */
  skips(hasReason: boolean | undefined): boolean {
    this.times = hasReason === true && this.times < this.#timesMax ? this.times + 1 : 0;
    return this.times > 0;
  }

  reset(): void {
    this.times = 0;
  }
}
