import type { JobResult } from "../../../effects/effects.ts";
import type { ReplicaId, View } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { ackClaim } from "./claims.ts";
import { type NewView, NewViewAck } from "./messages.ts";
import { ACK_TICKET } from "./tickets.ts";
import type { Views } from "./views.ts";

/**
 * Certifies and sends this replica's NewViewAcks, which state that a NewView is valid (hybster.md 6.2, 6.5).
 */
export class NewViewAcker {
  readonly #views: Views;
  /**
   * This replica's acks by view. At most two are kept: that of the base view (the last view whose NewView
   * this replica accepted), and the newest other one. A later view needs an ack before it becomes the base if
   * it depends on too many NewViews that are not established.
   */
  readonly #acks = new Map<View, NewViewAck>();
  /** The NewView whose ack is being certified; null if there is none. */
  #newViewBeingAcked: NewView | null = null;

  constructor(views: Views) {
    this.#views = views;
  }

  /** Starts certifying an ack of a valid NewView, unless the ack exists or another one is being certified. */
  proceed(newView: NewView | null = this.#views.position.base.newView): void {
    if (this.#newViewBeingAcked !== null || newView === null || this.#acks.has(newView.view)) return;
    if (!this.#views.position.counts) return; // Peers could not verify the ack.
    this.#newViewBeingAcked = newView;
    const { port, instance } = this.#views.context;
    port.certify(ACK_TICKET, ackClaim(instance, newView));
  }

  /** Returns the certified ack for broadcast, or null if the subsystem refused. */
  complete(result: JobResult): NewViewAck | null {
    const { view, digest } = present(this.#newViewBeingAcked, "a certified ack must have been requested");
    this.#newViewBeingAcked = null;
    if (result.type !== "certified") return null;
    const { context, position } = this.#views;
    const ack = new NewViewAck({ view, digest, sender: context.self, certificate: result.certificate });
    this.#acks.set(view, ack);
    for (const each of this.#acks.keys())
      if (each !== view && each !== position.baseView) this.#acks.delete(each);
    return ack;
  }

  /** Sends the ack of the base view to a peer, which can then fetch that view's NewView. */
  sendBaseAck(to: ReplicaId): void {
    const ack = this.#acks.get(this.#views.position.baseView);
    if (ack !== undefined) this.#views.context.port.send(to, ack);
  }

  /**
   * Rebroadcasts the acks of NewViews that are not established. Until f + 1 replicas acknowledge a NewView,
   * all NewViews that it depends on must be kept.
   */
  repeat(): void {
    for (const [view, ack] of this.#acks) {
      if (!this.#views.newViews.isEstablished(view)) this.#views.context.port.broadcast(ack);
    }
  }
}
