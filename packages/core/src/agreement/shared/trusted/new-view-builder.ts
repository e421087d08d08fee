import type { JobResult } from "../../../effects/effects.ts";
import { present } from "../../../kernel/invariant.ts";
import { openingClaim } from "./claims.ts";
import type { NewView, ViewChange } from "./messages.ts";
import { Opening } from "./opening.ts";
import { certifyTicket, VIEW_TICKET } from "./tickets.ts";
import { lowIn, outcomeOf } from "./validity.ts";
import type { ViewChangeBuilder } from "./view-change-builder.ts";
import type { Views } from "./views.ts";

/**
 * The new primary's part of a view change: chooses f + 1 ViewChanges and builds the NewView (hybster.md 6.4).
 */
export class NewViewBuilder {
  readonly #views: Views;
  readonly #viewChangeBuilder: ViewChangeBuilder;
  #opening: Opening | null = null;
  #recoveredChanges: readonly ViewChange[] = [];

  constructor(views: Views, viewChangeBuilder: ViewChangeBuilder) {
    this.#views = views;
    this.#viewChangeBuilder = viewChangeBuilder;
  }

  /** The NewView under construction. It must be finished before the next view change. */
  get opening(): Opening | null {
    return this.#opening;
  }

  /** Starts the NewView if this replica is the target view's primary and has f + 1 usable ViewChanges. */
  proceed(): void {
    const { position, ordering, viewChangeStore, newViews, context } = this.#views;
    const own = this.#viewChangeBuilder.current;
    if (position.active || own === null || position.primary(position.view) !== context.self) return;
    const others = viewChangeStore.current.filter(({ sender }) => sender !== context.self);
    const usable = [own, ...others].filter((each) => this.#isUsable(each));
    if (usable[0] !== own || usable.length < context.faults.oneCorrect) return;
    // If a checkpoint has made this replica's ViewChange outdated, certify a new one. This is done as late as
    // possible, because each new ViewChange adds a counter step, and their number is limited.
    if (lowIn(position.validityRules, own.anchor) < ordering.low) return this.#viewChangeBuilder.renew();
    const chosen = usable.slice(0, context.faults.oneCorrect);
    if (newViews.hasFewDependencies(chosen)) this.#beginNewView(chosen);
  }

  /**
   * Whether the NewView can include a ViewChange: it is valid, its sender has accepted no later NewView than
   * this replica, and all values that it lists are present. A faulty sender may list values that no replica
   * has (linear-hybster.md 6). Requests missing NewViews and values.
   */
  #isUsable(viewChange: ViewChange): boolean {
    const { sender, base, prepares, anchor } = viewChange;
    const { newViews, fetcher, position, ordering } = this.#views;
    const judgement = newViews.judgeViewChange(viewChange);
    if ("missing" in judgement) {
      if (!newViews.has(judgement.missing)) fetcher.requestViewNow(judgement.missing, sender);
      return false;
    }
    if (!judgement.valid || base > position.baseView) return false;
    if ((prepares.at(-1)?.seq ?? 0) > ordering.slots.high) {
      this.#views.outrun(anchor);
      return false;
    }
    const { held, low } = ordering;
    const missing = prepares.filter((header) => header.seq > low && held.valueOf(header) === null);
    for (const header of missing) fetcher.body(header, sender);
    return missing.length === 0;
  }

  /** Persists the chosen ViewChanges and all values before the first slot is certified. */
  #beginNewView(chosen: readonly ViewChange[]): void {
    const opening = this.#openingWith(chosen);
    this.#opening = opening;
    this.#views.adopt(opening.outcome.anchor);
    this.#views.save();
    for (const draft of opening.proposals) {
      if (draft.value !== null) this.#views.context.port.persist(draft.seq, draft);
    }
    this.#certify(opening);
  }

  #openingWith(chosen: readonly ViewChange[]): Opening {
    const { newViews, ordering } = this.#views;
    const { validityRules, view } = this.#views.position;
    const outcome = outcomeOf(validityRules, view, chosen, newViews.basesOf(chosen));
    return new Opening(chosen, outcome, {
      lookUp: (seq, digest) => ordering.held.lookUp(seq, digest),
      certified: (draft, result) => ordering.phase.certified(draft, result),
    });
  }

  #certify(opening: Opening): void {
    const { port } = this.#views.context;
    const { phase } = this.#views.ordering;
    for (const draft of opening.proposals) port.certify(certifyTicket(draft.seq), phase.claim(draft));
    this.#certifyNewView(opening);
  }

  #certifyNewView(opening: Opening): void {
    if (!opening.ready) return;
    const { port, instance, hash } = this.#views.context;
    port.certify(VIEW_TICKET, openingClaim(instance, opening.draft(hash)));
  }

  /**
   * Handles the subsystem's answer for one re-proposal. After a refusal, the NewView is abandoned once all
   * answers have arrived.
   */
  onProposalCertified(result: JobResult): void {
    const opening = present(this.#opening, "a NewView must be under construction");
    opening.onAnswer(result);
    if (result.type !== "certified") this.#views.ordering.refused();
    if (opening.failed) this.#opening = null;
    else this.#certifyNewView(opening);
  }

  /** Returns the certified NewView and its re-proposals, or null if the subsystem refused. */
  complete(result: JobResult): { readonly newView: NewView; readonly opening: Opening } | null {
    const opening = present(this.#opening, "a NewView must be under construction");
    this.#opening = null;
    if (result.type !== "certified") return null;
    const newView = opening.draft(this.#views.context.hash).certified(result.certificate);
    this.#views.newViews.restore({ newView, acks: [], commit: null });
    return { newView, opening };
  }

  recover(viewChanges: readonly ViewChange[]): void {
    this.#recoveredChanges = viewChanges;
  }

  /**
   * Continues a NewView that was begun before a restart. If the log lacks a value, no slot was certified yet,
   * so the ViewChanges may be chosen again.
   */
  resume(): void {
    const chosen = this.#recoveredChanges;
    this.#recoveredChanges = [];
    if (chosen.length === 0) return;
    const opening = this.#openingWith(chosen);
    this.#views.adopt(opening.outcome.anchor);
    const { low } = this.#views.ordering;
    if (opening.proposals.some(({ seq, value }) => seq > low && value === null)) return;
    this.#opening = opening;
    this.#certify(opening);
  }
}
