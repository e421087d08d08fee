import type { ReplicaId, SequenceNumber, TimerId, View } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { FetchNewView } from "../../../wire/peers/catch-up.ts";
import type { Value } from "../../../wire/value.ts";
import { pullPause } from "../pull-pause.ts";
import { UntrustedTimer } from "../timers.ts";
import { ViewChangeTimer } from "../view-change-timer.ts";
import { ChangeStore, type ChangeWithDigest } from "./change-store.ts";
import type { Change, ChangeRules, Forward, ViewState } from "./changes.ts";
import { chooseLeaders } from "./choose-leaders.ts";
import type { Instance } from "./instance.ts";
import { newViewContent, type PbftNewView, type PbftStatus, PbftViewChangeAck } from "./messages.ts";
import { NewViewReview } from "./new-view-review.ts";
import { NewViews } from "./new-views.ts";
import { Opening } from "./opening.ts";
import type { UntrustedSlot } from "./slot.ts";
import { ViewHelp } from "./view-help.ts";

/** Callbacks by which a view change updates the rest of the instance. */
export interface Installer<C extends Change> {
  /** Installs the NewView's re-proposals in the slots. The instance's standing is already updated. */
  install(newView: PbftNewView, opening: Opening<C>): void;
  /** Called when this replica leaves its view and begins a view change. */
  left(): void;
}

/**
 * Runs view changes (pbft.md 7, 8 and 11). `start` persists and broadcasts this replica's view change.
 * `ChangeStore` collects those of the others. On the new primary, `#tryBuildNewView` passes them to
 * `Opening`, which builds and signs the NewView. A backup keeps received NewViews in `NewViews` until
 * `#tryEnter` has verified one. `#enter` persists the NewView and installs its re-proposals. `#advance`
 * drives these steps.
 */
export class ViewChanger<C extends Change> {
  readonly #instance: Instance<UntrustedSlot>;
  readonly #installer: Installer<C>;
  readonly #rules: ChangeRules<C>;
  readonly #store: ChangeStore<C>;
  readonly #newViews: NewViews;
  readonly #review: NewViewReview<C>;
  readonly #opening: Opening<C>;
  /** This replica's view change for its current or target view; null in view 0. */
  #ownChange: C | null = null;
  /** The last view for whose view change a signature was requested. */
  #signedView: View = 0;
  readonly #help: ViewHelp<C>;
  readonly #timer: ViewChangeTimer;
  #resendCount = 0;

  constructor(instance: Instance<UntrustedSlot>, rules: ChangeRules<C>, installer: Installer<C>) {
    const { context } = instance;
    this.#instance = instance;
    this.#installer = installer;
    this.#rules = rules;
    this.#store = new ChangeStore(rules.signed ? 1 : context.faults.oneCorrect);
    this.#newViews = new NewViews(context, rules);
    this.#review = new NewViewReview(instance, rules, this.#store);
    this.#help = new ViewHelp(instance, rules.asksAll);
    this.#timer = new ViewChangeTimer(context, UntrustedTimer.ViewChange);
    this.#opening = new Opening(instance, rules.decide.bind(rules), this.#open.bind(this));
  }

  /** Starts a view change to `view`. No effect unless `view` is higher than the current one. */
  start(view: View): void {
    if (view <= this.#instance.view) return;
    this.#leave(view);
    this.#signAndBroadcast();
    this.#advance();
  }

  /** Restores the view state from the log. Runs before the slots are restored. */
  restore({ viewChange, newView }: ViewState<C>): void {
    this.#ownChange = viewChange;
    this.#instance.view = viewChange.view;
    this.#instance.active = newView?.view === viewChange.view;
    this.#store.moveTo(viewChange.view);
    if (newView === null) return;
    this.#help.entered(newView, new Map());
    this.#adoptStanding(newView);
  }

  /** Continues after a restart, once all slots are restored. */
  resume(): void {
    const { active, standing, context } = this.#instance;
    if (active) {
      const { newView } = this.#help;
      if (newView === null) return;
      context.superior.entered(standing);
      return this.#installer.install(newView, this.#opening);
    }
    context.superior.left();
    this.#signAndBroadcast();
  }

  /** The active view's NewView, or null. Used to install further re-proposals when the window moves. */
  get present(): { readonly newView: PbftNewView; readonly opening: Opening<C> } | null {
    const { newView } = this.#help;
    return newView === null || !this.#instance.active ? null : { newView, opening: this.#opening };
  }

  /**
   * Tells the timer of a decision, which shortens the timeout after failed view changes (pbft.md 11, dqbft.md
   * C10).
   */
  delivered(): void {
    this.#timer.decided();
  }

  /** Handles the retransmission timer and the view change timer. Ignores other timers. */
  onTimer(timer: TimerId): void {
    const { active, view } = this.#instance;
    if (active) return;
    if (this.#timer.onTimer(timer)) {
      this.#timer.failed();
      this.start(view + 1);
    } else if (timer === UntrustedTimer.Resend) this.#resend();
  }

  onViewChange(from: ReplicaId, message: C): void {
    const { context } = this.#instance;
    if (message.sender !== from || !this.#rules.isValid(message)) {
      return context.port.report(from, Misbehaviour.BadCertificate);
    }
    if (this.#instance.isLate(message.view)) return this.#answerLate(from, message.view);
    const held = this.#withDigest(message);
    const kept = this.#store.add(held);
    if (kept === null) return;
    if (kept.digest !== held.digest) return context.port.report(from, Misbehaviour.Equivocation);
    if (message.view === this.#instance.view) this.#acknowledge(kept);
    this.#advance();
  }

  /**
   * Answers a peer that is changing to the entered view or an earlier one. The peer also gets this replica's
   * view change: if too few replicas can vouch for the NewView, the peer must move on, and its timer starts
   * only with a quorum of view changes (pbft.md 11). A replica that is not active resends its own anyway.
   */
  #answerLate(from: ReplicaId, view: View): void {
    const isRepeated = this.#help.answerLate(from, view);
    const own = this.#ownChange;
    const { active, context, decided, standing } = this.#instance;
    if (own === null || !active) return;
    if (this.#isDraft) {
      if (isRepeated) this.#sign(own);
    } else if (own.view === view) {
      // If the peer has entered the view by now, a plain view change would be answered in turn, without end.
      context.port.send(from, this.#rules.forward(own));
    } else if (isRepeated && decided <= standing.maximum) context.port.send(from, own);
  }

  onAck(from: ReplicaId, ack: PbftViewChangeAck): void {
    const { faults } = this.#instance.context;
    if (ack.sender >= faults.n || this.#instance.isLate(ack.view)) return;
    const held = this.#store.current.get(ack.sender);
    const isAwaited = held !== undefined && !this.#isAuthenticated(held);
    this.#store.acknowledge(from, ack);
    // A new primary gets n² acknowledgements, but only the n that reach a threshold can enable a step.
    if (isAwaited && this.#isAuthenticated(held)) this.#advance();
  }

  #isAuthenticated(held: ChangeWithDigest<C>): boolean {
    const { context, self } = this.#instance;
    const acksNeeded = this.#rules.signed ? 0 : context.faults.quorumBeside(2);
    return this.#store.isAcknowledged(held, self, acksNeeded);
  }

  onNewView(from: ReplicaId, newView: PbftNewView): void {
    if (this.#instance.isLate(newView.view)) return;
    if (!this.#newViews.offer(from, newView)) {
      return this.#instance.context.port.report(from, Misbehaviour.BadCertificate);
    }
    this.#advance();
    if (!this.#instance.isLate(newView.view)) this.#requestMissingChanges();
  }

  /**
   * Forwards the requested view changes that this replica has authenticated, for a peer to verify a NewView.
   */
  onStatus(from: ReplicaId, { view, wanted }: PbftStatus): void {
    for (const name of wanted) {
      const entered = this.#help.change(view, name.digest);
      const own = this.#ownWithDigest()?.digest === name.digest ? this.#ownChange : undefined;
      const found = own ?? entered ?? this.#store.find(name, view)?.message;
      if (found?.view === view) this.#instance.context.port.send(from, this.#rules.forward(found));
    }
  }

  onForward(from: ReplicaId, { viewChange }: Forward<C>): void {
    const { context, view, active } = this.#instance;
    if (active || viewChange.view !== view) return;
    // A view change forwarded by its own sender needs no other voucher. After a crash there may be none.
    if (viewChange.sender === from) return this.onViewChange(from, viewChange);
    const held = this.#withDigest(viewChange);
    if (!this.#newViews.names(viewChange.sender, held.digest, view)) return;
    if (!this.#rules.isValid(viewChange)) return context.port.report(from, Misbehaviour.BadCertificate);
    this.#store.vouch(from, held);
    this.#advance();
  }

  /** Sends the last entered view's NewView to a peer that may have missed it. */
  show(to: ReplicaId): void {
    this.#help.show(to);
  }

  onFetchNewView(from: ReplicaId, { view }: FetchNewView): void {
    this.#help.answer(from, view);
  }

  onBody(value: Value): void {
    this.#opening.onBody(value);
    this.#advance();
  }

  /** Tries again to enter a view, because the layer above may have agreed on a NewView. */
  reconsider(): void {
    this.#advance();
  }

  /** Requests the NewView from a peer that is in a view that this replica has not entered. */
  ahead(from: ReplicaId, view: View): void {
    this.#help.ahead(from, view);
  }

  /** Asks the peers in higher views for their NewView again. */
  tick(): void {
    this.#help.tick();
  }

  /** Takes each step that is possible now: joining a higher view, building a NewView, or entering a view. */
  #advance(): void {
    const { context, active, view } = this.#instance;
    const joined = this.#store.viewToJoin(context.faults.oneCorrect);
    if (joined !== null && joined > view) return this.start(joined);
    if (!active) {
      this.#startTimer();
      this.#tryBuildNewView();
    }
    this.#tryEnter();
  }

  #leave(view: View): void {
    invariant(view > this.#instance.view, "views only increase");
    const { context } = this.#instance;
    this.#ownChange = this.#rules.make(view);
    this.#instance.view = view;
    this.#instance.active = false;
    this.#opening.abandon();
    this.#store.moveTo(view);
    this.#timer.stop();
    this.#resendCount = 0;
    context.port.persist(0, this.#rules.state(this.#ownChange, this.#help.newView));
    this.#installer.left();
    context.superior.left();
  }

  /** Broadcasts this replica's view change, after signing it if the protocol requires that. */
  #signAndBroadcast(): void {
    const own = this.#ownChange;
    invariant(own !== null, "this replica must have made a view change");
    this.#setResendTimer();
    if (this.#isDraft) this.#sign(own);
    else this.#broadcastOwn();
  }

  #sign(own: C): void {
    if (this.#signedView === own.view) return;
    this.#signedView = own.view;
    this.#instance.jobs.certify(this.#rules.claim(own), (result) => {
      if (result.type !== "certified" || this.#ownChange !== own) return;
      this.#ownChange = this.#rules.withSignature(own, result.certificate);
      if (this.#instance.active) return;
      this.#broadcastOwn();
      this.#advance();
    });
  }

  #broadcastOwn(): void {
    if (this.#ownChange === null) return;
    this.#instance.context.port.broadcast(this.#ownChange);
    for (const held of this.#store.current.values()) this.#acknowledge(held);
  }

  /**
   * Acknowledges an unsigned view change to the new primary, which uses it only with enough acknowledgements
   * (pbft.md 7).
   */
  #acknowledge({ message, digest }: ChangeWithDigest<C>): void {
    const { active, primary, isPrimary, context } = this.#instance;
    const { view, sender } = message;
    if (this.#rules.signed || active || isPrimary || sender === primary) return;
    context.port.send(primary, new PbftViewChangeAck({ view, sender, digest }));
  }

  #setResendTimer(): void {
    const { context } = this.#instance;
    context.port.setTimer(UntrustedTimer.Resend, pullPause(context, this.#resendCount));
  }

  #resend(): void {
    this.#resendCount += 1;
    this.#setResendTimer();
    // Acknowledgements are not resent here, but whenever their view change arrives again (pbft.md 7).
    if (this.#ownChange !== null && !this.#isDraft) this.#instance.context.port.broadcast(this.#ownChange);
    this.#opening.askBodies();
    this.#requestMissingChanges();
    this.tick();
    if (this.#instance.context.leadership !== undefined) this.#advance();
  }

  /**
   * Starts the timer only when a quorum has joined the view change. Replicas that time out alone would never
   * meet in one view (pbft.md 11).
   */
  #startTimer(): void {
    if (this.#store.senderCount + 1 >= this.#rules.needed) this.#timer.start();
  }

  #tryBuildNewView(): void {
    const { isPrimary, context } = this.#instance;
    const own = isPrimary ? this.#ownWithDigest() : null;
    if (own === null) return;
    const authenticated = [...this.#store.current.values()].filter((held) => this.#isAuthenticated(held));
    const all = [own, ...authenticated].sort((a, b) => a.message.sender - b.message.sender);
    const { leadership, faults } = context;
    const chosen =
      leadership === undefined ? all : chooseLeaders(all, leadership, faults.n, this.#resendCount);
    this.#opening.consider(chosen.slice(0, this.#rules.allowed));
  }

  /**
   * Enters the view of this replica's own NewView. The NewView and its values are logged before it leaves,
   * or the primary could send another one after a restart.
   */
  #open(newView: PbftNewView, changes: readonly ChangeWithDigest<C>[]): void {
    invariant(
      newView.view === this.#instance.view && this.#instance.isPrimary,
      "only its primary opens the target view",
    );
    const { port, leadership, hash } = this.#instance.context;
    this.#enter(newView, changes);
    port.broadcast(newView);
    // Deviation: the primary votes on its NewView, but does not await the outcome (mirbft.md 5).
    leadership?.isAgreed(newView.view, hash(newViewContent(newView)));
    this.#advance();
  }

  /** Enters the highest view whose NewView `NewViewReview` accepts, if any. */
  #tryEnter(): void {
    for (const offer of this.#newViews.offers()) {
      if (this.#instance.isLate(offer.newView.view)) continue;
      const changes = this.#review.judge(offer, this.#ownWithDigest());
      if (changes === null) continue;
      this.#enter(offer.newView, changes);
      return this.#advance();
    }
  }

  /** Asks all replicas for the missing view changes that the offered NewViews of the target view name. */
  #requestMissingChanges(): void {
    const { view, active } = this.#instance;
    if (active) return;
    for (const { newView } of this.#newViews.offers()) {
      if (newView.view === view) this.#review.askMissing(newView, this.#ownWithDigest());
    }
  }

  #enter(newView: PbftNewView, changes: readonly ChangeWithDigest<C>[]): void {
    const { context } = this.#instance;
    if (newView.view > this.#instance.view) this.#leave(newView.view);
    invariant(this.#ownChange !== null, "this replica must have left the previous view");
    this.#instance.active = true;
    this.#adoptStanding(newView);
    this.#help.entered(newView, new Map(changes.map(({ digest, message }) => [digest, message])));
    context.port.persist(0, this.#rules.state(this.#ownChange, newView));
    this.#timer.entered();
    context.port.cancelTimer(UntrustedTimer.Resend);
    this.#newViews.forget(newView.view);
    context.superior.entered(this.#instance.standing);
    const { anchor, covered, decided } = this.#instance;
    if (anchor !== null && covered > decided) context.superior.outrun(anchor);
    this.#installer.install(newView, this.#opening);
  }

  /**
   * Adopts a NewView's stable checkpoint, and derives the view's slot bounds and leaders from the NewView.
   */
  #adoptStanding({ view, anchor, selections, count, extension, changes }: PbftNewView): void {
    if (anchor !== null) this.#instance.adopt(anchor);
    const low = anchor === null ? 0 : (this.#instance.context.lowOf(anchor) ?? 0);
    const maximum: SequenceNumber = low + selections.length;
    const leaders = this.#instance.context.leadership && changes.map(({ sender }) => sender);
    this.#instance.standing = { view, maximum, count, extension, ...(leaders && { leaders }) };
    this.#instance.proposed = Math.max(maximum, this.#instance.low);
  }

  /** Whether this replica's own view change still waits for its signature. */
  get #isDraft(): boolean {
    return this.#rules.signed && this.#ownChange?.signature.length === 0;
  }

  #ownWithDigest(): ChangeWithDigest<C> | null {
    const own = this.#ownChange;
    return own === null || this.#isDraft ? null : this.#withDigest(own);
  }

  #withDigest(message: C): ChangeWithDigest<C> {
    return { message, digest: this.#rules.digest(message) };
  }
}
