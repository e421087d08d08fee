import type { JobResult } from "../../../effects/effects.ts";
import type { ReplicaId, SequenceNumber, Ticket, TimerId, View } from "../../../kernel/ids.ts";
import { invariant, present } from "../../../kernel/invariant.ts";
import type { FetchNewView } from "../../../wire/peers/catch-up.ts";
import type { Certificate, Proposal } from "../../../wire/peers/messages.ts";
import type { Value } from "../../../wire/value.ts";
import type { AgreementContext } from "../../agreement.ts";
import { isOfLaterConfiguration, successorOf } from "../configurations.ts";
import { TrustedTimer } from "../timers.ts";
import { ViewChangeTimer } from "../view-change-timer.ts";
import { type NewView, type NewViewAck, type ViewChange, ViewState } from "./messages.ts";
import { NewViewAcker } from "./new-view-acker.ts";
import { NewViewBuilder } from "./new-view-builder.ts";
import { findNextBase, gatherValues, judgeNewViews } from "./new-view-review.ts";
import type { Ordering } from "./ordering.ts";
import { Resends } from "./resends.ts";
import type { TrustedSlot } from "./slot.ts";
import { ACK_TICKET, VIEW_TICKET } from "./tickets.ts";
import type { Base } from "./validity.ts";
import { ViewChangeBuilder } from "./view-change-builder.ts";
import type { ViewPosition } from "./view-position.ts";
import { Views } from "./views.ts";

/** The sequence number under which the log stores the `ViewState`. */
const STATE_SEQ: SequenceNumber = 0;
/**
 * A ViewChange with this many headers takes its receivers milliseconds to read, so its first repeat is left
 * out.
 */
const LONG_HEADERS = 32;

/**
 * Runs view changes (hybster.md 6). `leave` stops voting, and `ViewChangeBuilder` certifies and broadcasts
 * this replica's ViewChange. `ViewChangeStore` collects the ViewChanges of all replicas. On the new primary,
 * `NewViewBuilder` chooses f + 1 of them and certifies the NewView. On a backup, `NewViewStore` validates the
 * NewView and `Fetcher` fetches missing values. `#enter` then makes the view the base, and `NewViewAcker`
 * certifies the ack. `pump` drives these steps.
 */
export class ViewChanger {
  readonly #context: AgreementContext;
  readonly #position: ViewPosition;
  readonly #ordering: Ordering<TrustedSlot>;
  readonly #views: Views;
  readonly #viewChangeBuilder: ViewChangeBuilder;
  readonly #newViewBuilder: NewViewBuilder;
  readonly #acker: NewViewAcker;
  readonly #timer: ViewChangeTimer;
  readonly #resends: Resends;
  /** The target of a view change that is postponed until this replica has finished its own NewView. */
  #postponedView: View = 0;
  /**
   * True after a restart while values that the base's NewView proposes are missing. Nothing may be signed.
   */
  #lacksBaseValues = false;

  constructor(context: AgreementContext, position: ViewPosition, ordering: Ordering<TrustedSlot>) {
    this.#context = context;
    this.#position = position;
    this.#ordering = ordering;
    this.#views = new Views(context, position, ordering, () =>
      context.port.persist(STATE_SEQ, this.#viewState()),
    );
    this.#viewChangeBuilder = new ViewChangeBuilder(this.#views);
    this.#newViewBuilder = new NewViewBuilder(this.#views, this.#viewChangeBuilder);
    this.#acker = new NewViewAcker(this.#views);
    this.#timer = new ViewChangeTimer(context, TrustedTimer.ViewChange);
    this.#resends = new Resends(context);
  }

  /**
   * Starts a view change to a higher view. If this replica has begun a NewView as primary, it finishes that
   * NewView first (hybster.md 6.4).
   */
  leave(to: View): void {
    if (isOfLaterConfiguration(this.#context, to)) return; // Wait until the readmission is executed here.
    if (this.#newViewBuilder.opening !== null) this.#postponedView = Math.max(this.#postponedView, to);
    else if (to > this.#position.view) {
      this.#beginViewChange(to);
      this.pump();
    }
  }

  /**
   * After a readmission is executed, starts a view change into the new configuration. The ViewChange fences
   * everything that this replica signed in the previous configuration.
   */
  onReadmission(): void {
    const to = successorOf(this.#context, this.#position.view);
    if (to !== null) this.leave(to);
  }

  #beginViewChange(to: View): void {
    invariant(to > this.#position.view, "views only increase");
    this.#position.view = to;
    this.#position.active = false;
    this.#views.viewChangeStore.target(to);
    this.#timer.stop();
    this.#resends.restart();
    this.#context.superior.left();
  }

  onViewChange(from: ReplicaId, viewChange: ViewChange): void {
    if (viewChange.to <= this.#position.baseView) return this.#acker.sendBaseAck(from);
    this.#views.viewChangeStore.add(viewChange);
    if (viewChange.base < this.#position.baseView) this.#acker.sendBaseAck(from);
    this.onAhead(viewChange.base, from);
    this.pump();
  }

  onNewView(from: ReplicaId, newView: NewView): void {
    const { view } = newView;
    if (view <= this.#position.baseView && !this.#views.fetcher.wantsView(view)) return;
    this.#views.fetcher.onViewReceived(view);
    this.#views.newViews.offer(newView, from);
    this.pump();
  }

  onAck(from: ReplicaId, ack: NewViewAck): void {
    this.#recordProof(() => this.#views.newViews.onAck(ack));
    this.onAhead(ack.view, from);
    this.pump();
  }

  onFetchNewView(from: ReplicaId, { view }: FetchNewView): void {
    const kept = this.#views.newViews.kept(view);
    if (kept === null) return;
    const { newView, acks, commit } = kept;
    for (const proof of [newView, ...acks]) this.#context.port.send(from, proof);
    if (commit !== null) this.#context.port.send(from, commit);
  }

  /** Stores a received value if a ViewChange or NewView was waiting for it. */
  onValue(value: Value): void {
    const headers = this.#views.fetcher.onBodyReceived(value.digest);
    for (const header of headers) this.#ordering.decisions.hold(header, value);
    if (headers.length > 0) this.pump();
  }

  /** Handles a commit certificate of any view, which proves that the NewView of that view is valid. */
  onDecided(commit: Certificate): void {
    // View 0 has no NewView to establish.
    if (commit.view > 0) this.#recordProof(() => this.#views.newViews.onCommit(commit));
    const { baseView, active } = this.#position;
    if (commit.view === baseView && active) this.#timer.decided();
    if (commit.view > baseView) this.pump();
  }

  /**
   * Handles a peer's message of a view above the base: fetches that view's NewView unless it arrives soon.
   */
  onAhead(view: View, from: ReplicaId): void {
    const { newViews, fetcher } = this.#views;
    if (view <= this.#position.baseView || newViews.has(view) || fetcher.wantsView(view)) return;
    if (isOfLaterConfiguration(this.#context, view)) return;
    fetcher.view(view, from);
    this.#resends.restartAtShortestDelay();
  }

  /** Tells a peer that is in an earlier view about this replica's base view. */
  onBehind(from: ReplicaId): void {
    this.#acker.sendBaseAck(from);
  }

  /** Handles the retransmission timer and the view change timer. Ignores other timers. */
  onTimer(timer: TimerId): void {
    if (this.#resends.onTimer(timer)) this.#resend();
    else if (this.#timer.onTimer(timer)) this.#onTimeout();
  }

  /**
   * Whether a job result belongs to the view change rather than to `Ordering`. While this replica builds a
   * NewView, `Ordering` has no pending `certify` jobs.
   */
  takes(ticket: Ticket, result: JobResult): boolean {
    if (ticket === VIEW_TICKET || ticket === ACK_TICKET) return true;
    return this.#newViewBuilder.opening !== null && result.type !== "combined";
  }

  complete(ticket: Ticket, result: JobResult): void {
    if (ticket === ACK_TICKET) this.#onAckCertified(result);
    else if (ticket !== VIEW_TICKET) this.#newViewBuilder.onProposalCertified(result);
    else if (this.#viewChangeBuilder.busy) this.#onViewChangeCertified(result);
    else this.#onNewViewCertified(result);
    this.pump();
  }

  /** Takes every view change step that is possible now. Call it after each event that may enable a step. */
  pump(): void {
    this.onReadmission();
    const unestablished = judgeNewViews(this.#views);
    if (unestablished !== null) this.#acker.proceed(unestablished);
    this.#views.newViews.trim(this.#position.baseView);
    const busy =
      this.#ordering.voting.busy || this.#viewChangeBuilder.busy || this.#newViewBuilder.opening !== null;
    if (!busy) {
      if (this.#lacksBaseValues) this.#completeBase();
      else this.#proceed();
      this.#views.fetcher.finishListing();
    }
    const { active, view } = this.#position;
    if (!active && this.#views.viewChangeStore.isBackedByCorrectReplica(view)) this.#timer.start();
    this.#resends.await(!this.#position.active || this.#lacksBaseValues || this.#views.fetcher.isFetching);
  }

  /**
   * The steps that move the base or need the trusted counter. No `certify` job at the counter may be pending.
   */
  #proceed(): void {
    const base = findNextBase(this.#views);
    if (base !== null) this.#enter(base, []);
    this.#joinHigherView();
    this.#viewChangeBuilder.proceed();
    if (!this.#viewChangeBuilder.busy) this.#newViewBuilder.proceed();
  }

  /**
   * Accepts a NewView as the base (hybster.md 6.4) and enters its view, unless this replica is already
   * changing to a higher view (hybster.md 6.5). A replica whose signer refused may sign again, because its
   * lost records precede the new base (hybster.md 10.2).
   */
  #enter(base: Base, own: readonly Proposal[]): void {
    invariant(!this.#ordering.voting.busy, "the base moves only while no slot is being signed");
    const { view } = base.standing;
    const position = this.#position;
    const entering = view >= position.view;
    position.rebase(base);
    position.signerRefused = false;
    this.#lacksBaseValues = false;
    this.#viewChangeBuilder.rebase(view, entering);
    this.#views.adopt(base.newView?.anchor ?? null);
    if (entering) {
      position.view = view;
      position.active = true;
      position.entered = base.standing;
      this.#views.viewChangeStore.target(view);
      this.#timer.entered();
      this.#resends.restart();
    }
    this.#views.newViews.forget(view);
    this.#views.fetcher.forgetViews(view);
    this.#views.save();
    if (entering) this.#context.superior.entered(base.standing);
    this.#ordering.rebase(own);
    if (entering) this.#ordering.announce();
    this.#acker.proceed();
  }

  #onAckCertified(result: JobResult): void {
    const ack = this.#acker.complete(result);
    if (ack === null) return;
    this.#recordProof(() => this.#views.newViews.onAck(ack));
    this.#context.port.broadcast(ack);
    this.#acker.proceed();
  }

  /**
   * Runs a function that records an ack or a commit certificate. If that record proves the base's NewView
   * valid, drops the older NewViews that were kept as its proof, and logs the state.
   */
  #recordProof(record: () => void): void {
    const { newViews } = this.#views;
    const { baseView } = this.#position;
    const before = newViews.isEstablished(baseView);
    record();
    if (before || !newViews.isEstablished(baseView)) return;
    // The NewView that this replica is building may depend on the older NewViews.
    if (this.#newViewBuilder.opening === null) newViews.forget(baseView);
    this.#context.port.note(STATE_SEQ, this.#viewState());
  }

  /** Joins a view change once f + 1 replicas, and so at least one correct one, ask for a higher view. */
  #joinHigherView(): void {
    const to = this.#views.viewChangeStore.toJoin(this.#position.view);
    if (to === null) return;
    this.#beginViewChange(to);
    this.#joinHigherView();
  }

  #onViewChangeCertified(result: JobResult): void {
    if (this.#viewChangeBuilder.complete(result)) this.#context.port.note(STATE_SEQ, this.#viewState());
    else this.#ordering.refused();
  }

  #onNewViewCertified(result: JobResult): void {
    const opened = this.#newViewBuilder.complete(result);
    if (opened === null) return this.#ordering.refused();
    const { newView, opening } = opened;
    this.#enter(
      present(this.#views.newViews.base(newView.view), "this replica's NewView must be stored"),
      opening.proposals,
    );
    this.#context.port.broadcast(newView);
    const postponed = this.#postponedView;
    this.#postponedView = 0;
    this.leave(postponed);
  }

  #resend(): void {
    this.#viewChangeBuilder.recoverLostPrepares();
    const { current } = this.#viewChangeBuilder;
    const isDue = current !== null && (current.prepares.length < LONG_HEADERS || !this.#resends.isEarly);
    if (!this.#position.active && isDue) this.#context.port.broadcast(current);
    this.#acker.repeat();
    this.#views.fetcher.tick(this.#context.transit, this.#views.newViews.candidates);
    this.pump();
  }

  /**
   * Moves to the next view because no NewView came in time. First relays the ViewChanges that led to this
   * view, so that faulty replicas cannot drive one replica far ahead of the others (hybster.md 6.6).
   */
  #onTimeout(): void {
    const { view, active, counts } = this.#position;
    if (active || !counts) return; // A replica without a vote only follows the others.
    const { self, faults, port } = this.#context;
    for (const [peer, each] of this.#views.viewChangeStore.relays(view, self, faults.n))
      port.send(peer, each);
    this.#timer.failed();
    this.leave(view + 1);
  }

  #viewState(): ViewState {
    const { baseView } = this.#position;
    const opening = this.#newViewBuilder.opening?.viewChanges ?? [];
    return new ViewState({
      view: this.#position.view,
      base: baseView,
      kept: this.#views.newViews.neededFor([baseView, ...opening.map(({ base }) => base)]),
      chain: this.#viewChangeBuilder.chain,
      own: this.#viewChangeBuilder.own,
      opening,
    });
  }

  /** Restores the base and any view change in progress from the log. Runs before the slots are restored. */
  recover(state: ViewState): void {
    const position = this.#position;
    for (const kept of state.kept) this.#views.newViews.restore(kept);
    position.rebase(
      present(this.#views.newViews.base(state.base), "the log must hold the NewView of the base view"),
    );
    position.view = state.view;
    position.active = state.view === state.base;
    position.entered = position.base.standing;
    position.adopt(position.base.newView?.anchor ?? null);
    position.adopt(state.own?.anchor ?? null);
    this.#views.viewChangeStore.target(state.view);
    // A new identity cannot use ViewChanges or NewViews that its predecessor signed.
    if (!position.counts) return;
    this.#viewChangeBuilder.recover(state);
    this.#newViewBuilder.recover(state.opening);
  }

  /** The last step of a restart, after the slots are restored: continues the interrupted work. */
  resume(): void {
    const position = this.#position;
    this.#lacksBaseValues = !gatherValues(this.#views, position.base);
    if (this.#lacksBaseValues) position.active = false;
    this.#acker.proceed();
    if (!position.active) this.#context.superior.left();
    else if (position.baseView > 0) this.#context.superior.entered(position.entered);
    if (position.active) this.#ordering.announce();
    this.#ordering.resume();
    this.#newViewBuilder.resume();
    this.pump();
  }

  /** Completes the base after a restart, once its values that were lost in the crash have been fetched. */
  #completeBase(): void {
    const position = this.#position;
    if (!gatherValues(this.#views, position.base)) return;
    this.#lacksBaseValues = false;
    position.active = position.view === position.baseView;
    if (position.active) this.#context.superior.entered(position.entered);
    this.#ordering.rebase([]);
    if (position.active) this.#ordering.announce();
  }
}
