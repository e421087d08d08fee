import type { Digest, ReplicaId, View } from "../../../kernel/ids.ts";
import type { AgreementContext } from "../../agreement.ts";
import { isWellFormedNewView } from "./decision.ts";
import type { PbftNewView, ViewChangeName } from "./messages.ts";
import { newViewContent } from "./messages.ts";

/** A received NewView, with the number of peers that sent it. */
export interface Offer {
  readonly newView: PbftNewView;
  readonly digest: Digest;
  readonly copies: number;
}

/**
 * Holds each peer's newest NewView for a view that this replica has not entered. A correct replica relays
 * only a NewView that it has entered, so `f + 1` copies prove it valid. A replica that was offline can thus
 * enter the view even if the view changes are no longer available.
 */
export class NewViews {
  readonly #context: AgreementContext;
  readonly #newViewBySender = new Map<
    ReplicaId,
    { readonly newView: PbftNewView; readonly digest: Digest }
  >();

  readonly #viewChangeCountLimits: { readonly needed: number; readonly allowed: number };

  /** `size` bounds the number of view changes that a NewView may name. */
  constructor(context: AgreementContext, size: { readonly needed: number; readonly allowed: number }) {
    this.#context = context;
    this.#viewChangeCountLimits = size;
  }

  /** Stores a peer's NewView. Returns false if it is malformed. */
  offer(from: ReplicaId, newView: PbftNewView): boolean {
    if (!isWellFormedNewView(newView, this.#context, this.#viewChangeCountLimits)) return false;
    const before = this.#newViewBySender.get(from);
    if (before !== undefined && before.newView.view > newView.view) return true;
    this.#newViewBySender.set(from, { newView, digest: this.#context.hash(newViewContent(newView)) });
    return true;
  }

  /** The distinct NewViews, highest view first. */
  offers(): readonly Offer[] {
    const found = new Map<Digest, { newView: PbftNewView; digest: Digest; copies: number }>();
    for (const { newView, digest } of this.#newViewBySender.values()) {
      const offer = found.get(digest) ?? { newView, digest, copies: 0 };
      offer.copies += 1;
      found.set(digest, offer);
    }
    return [...found.values()].sort((a, b) => b.newView.view - a.newView.view);
  }

  /** Whether a stored NewView of `view` names this view change. */
  names(sender: ReplicaId, digest: Digest, view: View): boolean {
    const isNamed = (name: ViewChangeName): boolean => name.sender === sender && name.digest === digest;
    return [...this.#newViewBySender.values()].some(
      ({ newView }) => newView.view === view && newView.changes.some(isNamed),
    );
  }

  /** Drops the NewViews up to `view`, which has been entered. */
  forget(view: View): void {
    for (const [from, { newView }] of this.#newViewBySender)
      if (newView.view <= view) this.#newViewBySender.delete(from);
  }
}
