import type { Digest, ReplicaId, View } from "../../../kernel/ids.ts";
import { FetchNewView } from "../../../wire/peers/catch-up.ts";
import type { Change } from "./changes.ts";
import type { Instance } from "./instance.ts";
import type { PbftNewView } from "./messages.ts";
import type { UntrustedSlot } from "./slot.ts";

/**
 * Keeps replicas in the same view: sends the NewView to peers in earlier views, and requests it from peers in
 * later views.
 */
export class ViewHelp<C extends Change> {
  readonly #instance: Instance<UntrustedSlot>;
  readonly #asksAll: boolean;
  /** The NewView of the last view entered. */
  #newView: PbftNewView | null = null;
  /** The view changes that `#newView` names, by digest, as far as this replica had them. */
  #changes: ReadonlyMap<Digest, C> = new Map();
  /** For each peer that is ahead, the view in which it was seen. */
  readonly #viewsOfPeersAhead = new Map<ReplicaId, View>();
  /**
   * For each peer, the view of its last view change that arrived after this replica had entered that view.
   */
  readonly #lateViewChanges = new Map<ReplicaId, View>();

  constructor(instance: Instance<UntrustedSlot>, asksAll: boolean) {
    this.#instance = instance;
    this.#asksAll = asksAll;
  }

  get newView(): PbftNewView | null {
    return this.#newView;
  }

  entered(newView: PbftNewView, changes: ReadonlyMap<Digest, C>): void {
    this.#newView = newView;
    this.#changes = changes;
  }

  /** One of the view changes that the entered view's NewView names. */
  change(view: View, digest: Digest): C | undefined {
    return this.#newView?.view === view ? this.#changes.get(digest) : undefined;
  }

  show(to: ReplicaId): void {
    if (this.#newView !== null) this.#instance.context.port.send(to, this.#newView);
  }

  /**
   * Sends the latest NewView to a peer that asks for `view`, if this replica has entered that view or a later
   * one.
   */
  answer(to: ReplicaId, view: View): void {
    if (this.#newView !== null && this.#newView.view >= view) this.show(to);
  }

  /**
   * Sends the NewView in answer to a late view change. For the current view, waits for the peer's second
   * attempt, because the first may have crossed the NewView in transit. Returns whether the peer has
   * repeated its view change.
   */
  answerLate(from: ReplicaId, view: View): boolean {
    const isRepeated = this.#lateViewChanges.get(from) === view;
    this.#lateViewChanges.set(from, view);
    if (isRepeated || view < this.#instance.standing.view) this.answer(from, view);
    return isRepeated;
  }

  /**
   * Requests the NewView from a peer that is in a view not entered here. `from` can be this replica if its
   * log is corrupt; that case is ignored.
   */
  ahead(from: ReplicaId, view: View): void {
    const { self, context } = this.#instance;
    if (from === self || this.#instance.isLate(view) || (this.#viewsOfPeersAhead.get(from) ?? -1) >= view)
      return;
    const { port } = context;
    const first = ![...this.#viewsOfPeersAhead.values()].some((other) => other >= view);
    this.#viewsOfPeersAhead.set(from, view);
    if (this.#asksAll && first) port.broadcast(new FetchNewView({ view }));
    else port.send(from, new FetchNewView({ view }));
  }

  /** Asks the peers in higher views for their NewView again. */
  tick(): void {
    for (const [peer, view] of this.#viewsOfPeersAhead) {
      if (this.#instance.isLate(view)) this.#viewsOfPeersAhead.delete(peer);
      else this.#instance.context.port.send(peer, new FetchNewView({ view }));
    }
  }
}
