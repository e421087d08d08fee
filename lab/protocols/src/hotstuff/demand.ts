import type { ReplicaId, View } from "@destiny/core/kernel/ids";
import { leaderOf } from "./messages.ts";

/** Maximum distance of a requested view from the current view, in full rotations of the n leaders. */
const ROUNDS_AHEAD = 2;

/**
 * Tracks whether more blocks are needed: a block with commands commits only after three more blocks, and a
 * replica with commands must wait for a view that it leads. If neither applies, no leader proposes and no
 * timer runs.
 */
export class Demand {
  readonly #n: number;
  /** View of the newest block that has commands or assignments. */
  #lastNonEmptyView: View = 0;
  /** View of the last committed block, as of the newest block added to the chain. */
  #committedView: View = 0;
  /** Views must advance at least to this one, because a replica waits to lead or has timed out. */
  #requestedView: View = 0;

  constructor(n: number) {
    this.#n = n;
  }

  /** Whether another block is needed after this view. */
  isNeeded(view: View): boolean {
    return this.#committedView < this.#lastNonEmptyView || view < this.#requestedView;
  }

  /** Records a new block. `committed` is the last committed view once its parent's certificate is applied. */
  onBlock(view: View, isEmpty: boolean, committed: View): void {
    if (!isEmpty) this.#lastNonEmptyView = Math.max(this.#lastNonEmptyView, view);
    this.#committedView = Math.max(this.#committedView, committed);
  }

  /** Handles a peer's request that views keep advancing until one that the peer leads. */
  onViewRequest(from: ReplicaId, requested: View, view: View): void {
    if (leaderOf(requested, this.#n) !== from || requested > view + ROUNDS_AHEAD * this.#n) return;
    this.#requestedView = Math.max(this.#requestedView, requested);
  }

  /**
   * A peer that times out is waiting for progress. One more view is needed unless the peer is ahead, or this
   * replica can prove that the peer's view has ended. `ended` is the last view with such a proof.
   */
  onTimeout(timeout: View, ended: View, view: View): void {
    if (ended < timeout && timeout <= view) this.#requestedView = Math.max(this.#requestedView, view + 1);
  }

  /** Returns the next view that this replica leads, and records that views must advance until then. */
  requestOwnView(self: ReplicaId, view: View): View {
    let requested = view + 1;
    while (leaderOf(requested, this.#n) !== self) requested += 1;
    this.#requestedView = Math.max(this.#requestedView, requested);
    return requested;
  }
}
