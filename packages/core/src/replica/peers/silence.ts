import type { ReplicaId } from "../../kernel/ids.ts";

/**
 * Detects peers that have sent no status for two whole periods. A crashed peer is thus detected once, instead
 * of by a separate timeout in each part of the protocol.
 */
export class Silence {
  readonly #peers: readonly ReplicaId[];
  /** Peers presumed down: the `unheard` peers, except that protocols also add and remove entries. */
  readonly silent: Set<ReplicaId> = new Set();
  /**
   * Peers that have sent no status for two periods, or none since their connection closed. Only this class
   * changes the set.
   */
  readonly unheard: Set<ReplicaId> = new Set();
  /** The entries of `silent` that this class added. A status removes only these entries. */
  readonly #addedToSilent = new Set<ReplicaId>();
  /**
   * The peers that sent a status in this period and in the previous one. At the start, the previous one has
   * all peers.
   */
  #heardThisPeriod = new Set<ReplicaId>();
  #heardLastPeriod: Set<ReplicaId>;

  constructor(peers: readonly ReplicaId[]) {
    this.#peers = peers;
    this.#heardLastPeriod = new Set(peers);
  }

  /** Marks a peer until its next status. */
  presumeDown(peer: ReplicaId): void {
    this.unheard.add(peer);
    if (this.silent.has(peer)) return;
    this.silent.add(peer);
    this.#addedToSilent.add(peer);
  }

  onStatus(from: ReplicaId): void {
    this.#heardThisPeriod.add(from);
    this.unheard.delete(from);
    if (this.#addedToSilent.delete(from)) this.silent.delete(from);
  }

  /**
   * Called at the end of each status period. Marks the peers that sent no status in this period or the
   * previous one.
   */
  renew(): void {
    for (const peer of this.#peers) {
      if (this.#heardThisPeriod.has(peer) || this.#heardLastPeriod.has(peer)) continue;
      this.presumeDown(peer);
    }
    this.#heardLastPeriod = this.#heardThisPeriod;
    this.#heardThisPeriod = new Set();
  }
}
