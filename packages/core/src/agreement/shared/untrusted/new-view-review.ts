import type { ChangeStore, ChangeWithDigest } from "./change-store.ts";
import type { Change, ChangeRules } from "./changes.ts";
import { follows } from "./decision.ts";
import type { Instance } from "./instance.ts";
import { type PbftNewView, PbftStatus } from "./messages.ts";
import type { Offer } from "./new-views.ts";
import type { UntrustedSlot } from "./slot.ts";

/**
 * Checks a received NewView against the view changes that the NewView names. In each method, `own` is this
 * replica's view change, or null if the replica has none or has not signed it yet.
 */
export class NewViewReview<C extends Change> {
  readonly #instance: Instance<UntrustedSlot>;
  readonly #rules: ChangeRules<C>;
  readonly #store: ChangeStore<C>;
  /** A decision reads every slot of every view change, and MirBFT asks at each message until it has agreed. */
  readonly #verdicts = new WeakMap<PbftNewView, boolean>();

  constructor(instance: Instance<UntrustedSlot>, rules: ChangeRules<C>, store: ChangeStore<C>) {
    this.#instance = instance;
    this.#rules = rules;
    this.#store = store;
  }

  /**
   * A view may be entered if its NewView can be recomputed from the view changes that it names
   * (pbft.md 12.9), or if `f + 1` replicas, and so a correct one, have sent that NewView. Returns those of
   * the named view changes that are here if the view may be entered, otherwise null.
   */
  judge(
    { newView, digest, copies }: Offer,
    own: ChangeWithDigest<C> | null,
  ): readonly ChangeWithDigest<C>[] | null {
    const { faults, leadership } = this.#instance.context;
    const changes = this.#changesOf(newView, own);
    const known = changes.filter((held) => held !== null);
    if (copies >= faults.oneCorrect) return known;
    if (known.length < changes.length || !this.#isDue(newView, known)) return null;
    return leadership?.isAgreed(newView.view, digest) === false ? null : known;
  }

  /** Asks all replicas for the view changes that the NewView names and this replica lacks. */
  askMissing(newView: PbftNewView, own: ChangeWithDigest<C> | null): void {
    const held = this.#changesOf(newView, own);
    const wanted = newView.changes.filter((_, i) => held[i] === null);
    if (wanted.length > 0)
      this.#instance.context.port.broadcast(new PbftStatus({ view: newView.view, wanted }));
  }

  /** Whether the NewView matches the decision recomputed from the view changes that it names. */
  #isDue(newView: PbftNewView, changes: readonly ChangeWithDigest<C>[]): boolean {
    if (!this.#verdicts.has(newView)) {
      const decision = this.#rules.decide(changes.map(({ message }) => message));
      this.#verdicts.set(newView, decision !== null && follows(newView, decision));
    }
    return this.#verdicts.get(newView) === true;
  }

  #changesOf(
    { view, changes }: PbftNewView,
    own: ChangeWithDigest<C> | null,
  ): readonly (ChangeWithDigest<C> | null)[] {
    return changes.map((name) => {
      if (name.sender === this.#instance.self) {
        return own !== null && own.message.view === view && own.digest === name.digest ? own : null;
      }
      return this.#store.find(name, view);
    });
  }
}
