import type { JobResult, LogRecord } from "../../../effects/effects.ts";
import { configurationOf, firstViewOf } from "../../../kernel/configurations.ts";
import type { ReplicaId, SequenceNumber, Ticket, TimerId, View } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { Anchor } from "../../../wire/peers/anchor.ts";
import { noop } from "../../../wire/peers/batch.ts";
import type { Body, FetchBodies, FetchNewView } from "../../../wire/peers/catch-up.ts";
import {
  Certificate,
  type Evidence,
  type Message,
  MessageKind,
  Proposal,
  Pull,
  Vote,
} from "../../../wire/peers/messages.ts";
import type { Value } from "../../../wire/value.ts";
import type { Agreement, AgreementContext, Standing } from "../../agreement.ts";
import { Bodies } from "../bodies.ts";
import { successorOf } from "../configurations.ts";
import { type NewView, type NewViewAck, type ViewChange, ViewState } from "./messages.ts";
import { Ordering } from "./ordering.ts";
import type { OrderingEvents, PhaseFactory } from "./phase.ts";
import type { TrustedSlot } from "./slot.ts";
import { ViewChanger } from "./view-changer.ts";
import { ViewPosition } from "./view-position.ts";

/**
 * An agreement instance whose proposals and view changes are certified by trusted counters (hybster.md). It
 * dispatches messages, timers and job results to `Ordering` (the normal case) and `ViewChanger`.
 */
export class TrustedInstance<Slot extends TrustedSlot> implements Agreement, OrderingEvents {
  readonly #context: AgreementContext;
  readonly #position: ViewPosition;
  readonly #ordering: Ordering<Slot>;
  /**
   * The view changer, created on first use: most of the tens of thousands of instances never leave view 0.
   */
  #changer: ViewChanger | null = null;
  readonly #bodies: Bodies;
  /** Log records that are buffered during recovery, because the view must be restored before the slots. */
  readonly #recovered: LogRecord[] = [];

  constructor(context: AgreementContext, phaseOf: PhaseFactory<Slot>) {
    const { lowOf, probation, hash, parameters, members, faults } = context;
    this.#context = context;
    const oldestBase = (sender: ReplicaId, to: View): View =>
      firstViewOf(members.since(sender, configurationOf(to, faults.n)), faults.n);
    const validityRules = {
      lowOf,
      probation,
      oldestBase,
      window: parameters.window,
      noop: noop(hash).digest,
    };
    this.#position = new ViewPosition(context, validityRules);
    this.#ordering = new Ordering(context, this.#position, phaseOf(context, this.#position), this);
    this.#bodies = new Bodies(context.port, this.#ordering.slots);
  }

  get #views(): ViewChanger {
    this.#changer ??= new ViewChanger(this.#context, this.#position, this.#ordering);
    return this.#changer;
  }

  get view(): View {
    return this.#position.view;
  }

  get active(): boolean {
    return this.#position.active;
  }

  get standing(): Standing {
    return this.#position.entered;
  }

  get primary(): ReplicaId {
    return this.#position.primary(this.#position.view);
  }

  get mayPropose(): boolean {
    return this.#ordering.mayPropose;
  }

  get decided(): SequenceNumber {
    return this.#ordering.window.decided;
  }

  get known(): SequenceNumber {
    return this.#ordering.window.known;
  }

  get low(): SequenceNumber {
    return this.#ordering.slots.low;
  }

  get nextSlot(): SequenceNumber {
    return this.#ordering.nextSlot;
  }

  hasDecided(seq: SequenceNumber): boolean {
    return this.#ordering.window.hasDecided(seq);
  }

  propose(value: Value, evidence: readonly Evidence[]): SequenceNumber {
    return this.#ordering.propose(value, evidence);
  }

  draft(seq: SequenceNumber): Proposal | null {
    const proposal = this.active ? (this.#ordering.slots.find(seq)?.proposal ?? null) : null;
    return proposal === null || proposal.certificate.length > 0 ? null : proposal.header();
  }

  receive(from: ReplicaId, message: Message): void {
    if (message instanceof Proposal) this.#ordering.onPrepare(from, message);
    else if (message instanceof Vote) this.#ordering.onVote(from, message);
    else if (message instanceof Certificate) this.#ordering.onCommit(from, message);
    else if (message instanceof Pull) this.#ordering.catchUp.onPull(from, message);
    else this.#receiveViewMessage(from, message);
  }

  #receiveViewMessage(from: ReplicaId, message: Message): void {
    switch (message.kind) {
      case MessageKind.ViewChange:
        return this.#views.onViewChange(from, message as ViewChange);
      case MessageKind.NewView:
        return this.#views.onNewView(from, message as NewView);
      case MessageKind.NewViewAck:
        return this.#views.onAck(from, message as NewViewAck);
      case MessageKind.FetchNewView:
        return this.#changer?.onFetchNewView(from, message as FetchNewView);
      case MessageKind.FetchBodies:
        return this.#bodies.onFetch(from, message as FetchBodies);
      case MessageKind.Body:
        this.value((message as Body).value);
        return this.#ordering.decisions.onValue((message as Body).value);
      default:
        return this.#context.port.report(from, Misbehaviour.NotForUs);
    }
  }

  ahead(view: View, from: ReplicaId): void {
    this.#views.onAhead(view, from);
  }

  behind(from: ReplicaId): void {
    this.#changer?.onBehind(from);
  }

  /**
   * Passes a commit certificate to the view changer as proof that its view's NewView is valid. View 0 has no
   * NewView, so its certificates do not cause the view changer to be created.
   */
  established(commit: Certificate): void {
    if (commit.view > 0) this.#views.onDecided(commit);
    else this.#changer?.onDecided(commit);
  }

  value(value: Value): void {
    this.#changer?.onValue(value);
  }

  idle(): void {
    this.#changer?.pump();
  }

  /** Called when one of the instance's timers has expired. */
  expire(timer: TimerId): void {
    this.#ordering.catchUp.onTimer(timer);
    this.#changer?.onTimer(timer);
  }

  /** Called with the result of a signing job of this instance. */
  complete(ticket: Ticket, result: JobResult): void {
    if (this.#changer?.takes(ticket, result) === true) this.#changer.complete(ticket, result);
    else this.#ordering.complete(ticket, result);
  }

  reconsider(): void {
    this.#ordering.voting.advance();
  }

  pursue(seq: SequenceNumber): void {
    this.#ordering.catchUp.pursue(seq);
  }

  show(to: ReplicaId): void {
    this.#changer?.onBehind(to);
  }

  suspect(view: View): void {
    this.#views.leave(view);
  }

  onReadmission(): void {
    if (successorOf(this.#context, this.view) !== null) this.#views.onReadmission();
  }

  advance(low: SequenceNumber, anchor: Anchor): void {
    this.#position.adopt(anchor);
    this.#ordering.advanceTo(low);
    this.#changer?.pump();
  }

  certificate(seq: SequenceNumber): Evidence | null {
    const commit = this.#ordering.slots.find(seq)?.commit ?? null;
    return commit === null ? null : { instance: this.#context.instance, message: commit };
  }

  startFrom(low: SequenceNumber, anchor: Anchor | null, executed: SequenceNumber): void {
    this.#position.adopt(anchor);
    this.#ordering.startFrom(low, executed);
  }

  recover(record: LogRecord): void {
    if (record.message instanceof ViewState) this.#views.recover(record.message);
    else this.#recovered.push(record);
  }

  resume(): void {
    for (const { seq, message } of this.#recovered.splice(0)) {
      if (message instanceof Proposal || message instanceof Certificate)
        this.#ordering.window.recover(seq, message, this.#position.baseView);
    }
    if (this.#changer !== null) return this.#changer.resume();
    this.#ordering.announce();
    this.#ordering.resume();
    this.onReadmission();
  }
}
