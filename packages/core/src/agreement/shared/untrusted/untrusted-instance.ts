import type { JobResult, LogRecord } from "../../../effects/effects.ts";
import type { ReplicaId, SequenceNumber, Ticket, TimerId, View } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { Anchor } from "../../../wire/peers/anchor.ts";
import type { Body, FetchBodies, FetchNewView } from "../../../wire/peers/catch-up.ts";
import {
  type Evidence,
  type Message,
  MessageKind,
  type Proposal,
  type Pull,
  Vote,
} from "../../../wire/peers/messages.ts";
import type { Value } from "../../../wire/value.ts";
import type { Agreement, Standing } from "../../agreement.ts";
import { Bodies } from "../bodies.ts";
import type { Change, Forward } from "./changes.ts";
import { Hub, type UntrustedOptions } from "./hub.ts";
import { extendDecided, type Instance } from "./instance.ts";
import type { PbftNewView, PbftStatus, PbftViewChangeAck } from "./messages.ts";
import { Restart } from "./restart.ts";
import type { UntrustedSlot } from "./slot.ts";

/**
 * An agreement instance without trusted subsystems (pbft.md). It dispatches messages, timers and job results
 * to the parts in its `Hub`: proposals, the voting phase, view changes and catch-up.
 */
export class UntrustedInstance<Slot extends UntrustedSlot, C extends Change> implements Agreement {
  readonly #hub: Hub<Slot, C>;
  readonly #instance: Instance<Slot>;
  readonly #bodies: Bodies;
  /** Collects log records during recovery; null after `resume`. */
  #restart: Restart<Slot, C> | null;

  constructor(options: UntrustedOptions<Slot, C>) {
    this.#hub = new Hub(options);
    this.#instance = this.#hub.instance;
    this.#bodies = new Bodies(options.context.port, this.#instance.slots);
    this.#restart = new Restart(this.#instance, this.#hub.phase);
  }

  get view(): View {
    return this.#instance.view;
  }

  get active(): boolean {
    return this.#instance.active;
  }

  get primary(): ReplicaId {
    return this.#instance.primary;
  }

  get standing(): Standing {
    return this.#instance.standing;
  }

  get mayPropose(): boolean {
    const { slots, votes, nextSlot } = this.#instance;
    return votes && slots.mayPropose(nextSlot) && this.#instance.leads(nextSlot);
  }

  get nextSlot(): SequenceNumber {
    return this.#instance.nextSlot;
  }

  get decided(): SequenceNumber {
    return this.#instance.decided;
  }

  get known(): SequenceNumber {
    return this.#instance.known;
  }

  get low(): SequenceNumber {
    return this.#instance.low;
  }

  hasDecided(seq: SequenceNumber): boolean {
    return seq <= this.decided || this.#instance.slots.find(seq)?.delivered === true;
  }

  isHeldByAll(seq: SequenceNumber): boolean {
    const slot = this.#instance.slots.find(seq);
    return slot?.proposal?.view === this.view && this.#hub.phase.hasAllVotes?.(slot) === true;
  }

  propose(value: Value, evidence: readonly Evidence[]): SequenceNumber {
    invariant(this.mayPropose, "only a slot's leader proposes, inside its window");
    return this.#hub.proposals.propose(value, evidence);
  }

  draft(seq: SequenceNumber): Proposal | null {
    const proposal = this.active ? (this.#instance.slots.find(seq)?.proposal ?? null) : null;
    return proposal?.view === this.view && proposal.certificate.length === 0 ? proposal.header() : null;
  }

  receive(from: ReplicaId, message: Message): void {
    // Test for votes first, because in a large cluster nearly all messages are votes.
    if (message instanceof Vote && this.#hub.phase.receive(from, message)) return;
    const { kinds } = this.#hub.phase.changes;
    switch (message.kind) {
      case MessageKind.PrePrepare:
        return this.#hub.proposals.onProposal(from, message as Proposal);
      case MessageKind.Pull:
        return this.#hub.catchUp.onPull(from, message as Pull);
      case MessageKind.FetchBodies:
        return this.#bodies.onFetch(from, message as FetchBodies);
      case kinds.change:
        return this.#hub.views.onViewChange(from, message as unknown as C);
      case kinds.forward:
        return this.#hub.views.onForward(from, message as Forward<C>);
      default:
        return this.#receiveViewMessage(from, message);
    }
  }

  #receiveViewMessage(from: ReplicaId, message: Message): void {
    switch (message.kind) {
      case MessageKind.PbftViewChangeAck:
        return this.#hub.views.onAck(from, message as PbftViewChangeAck);
      case MessageKind.PbftNewView:
        return this.#hub.views.onNewView(from, message as PbftNewView);
      case MessageKind.PbftStatus:
        return this.#hub.views.onStatus(from, message as PbftStatus);
      case MessageKind.FetchNewView:
        return this.#hub.views.onFetchNewView(from, message as FetchNewView);
      case MessageKind.Body:
        return this.#hub.views.onBody((message as Body).value);
      default:
        if (!this.#hub.phase.receive(from, message)) {
          this.#instance.context.port.report(from, Misbehaviour.NotForUs);
        }
    }
  }

  /** Called when one of the instance's timers has expired. */
  expire(timer: TimerId): void {
    if (this.#hub.catchUp.onTimer(timer)) return;
    this.#hub.phase.expire?.(timer);
    this.#hub.changer?.onTimer(timer);
  }

  /** Called with the result of a signing job of this instance. */
  complete(ticket: Ticket, result: JobResult): void {
    this.#instance.jobs.complete(ticket, result);
  }

  reconsider(): void {
    this.#hub.proposals.reconsider();
    if (this.#instance.context.leadership !== undefined) this.#hub.changer?.reconsider();
  }

  pursue(seq: SequenceNumber): void {
    this.#hub.catchUp.pursue(seq);
  }

  show(to: ReplicaId): void {
    this.#hub.changer?.show(to);
  }

  /** Does nothing: these protocols do not depend on the state of a trusted subsystem. */
  onReadmission(): void {}

  suspect(view: View): void {
    this.#hub.views.start(view);
  }

  advance(low: SequenceNumber, anchor: Anchor): void {
    this.#instance.adopt(anchor);
    if (low <= this.low) return;
    const { high } = this.#instance.slots;
    this.#instance.slots.advance(low);
    this.#instance.decided = Math.max(this.#instance.decided, low);
    extendDecided(this.#instance);
    this.#instance.known = Math.max(this.#instance.known, low);
    this.#instance.proposed = Math.max(this.#instance.proposed, low);
    const present = this.#hub.changer?.present ?? null;
    if (present !== null) this.#hub.installFrom(high + 1, present.newView, present.opening);
    this.#hub.catchUp.progress();
    this.#hub.proposals.reconsider();
  }

  certificate(seq: SequenceNumber): Evidence | null {
    const evidence = this.#hub.phase.certificate(seq);
    if (this.#hub.phase.waiting === true) this.#hub.catchUp.start();
    return evidence;
  }

  startFrom(low: SequenceNumber, anchor: Anchor | null, executed: SequenceNumber): void {
    if (anchor !== null) this.#instance.adopt(anchor);
    this.#instance.slots.advance(low);
    this.#instance.proposed = low;
    this.#instance.decided = executed;
    this.#instance.known = executed;
  }

  recover(record: LogRecord): void {
    this.#restart?.recover(record);
  }

  resume(): void {
    const viewState = this.#restart?.viewState ?? null;
    if (viewState !== null) this.#hub.views.restore(viewState);
    this.#restart?.restoreSlots();
    this.#restart = null;
    this.#hub.changer?.resume();
    for (const slot of this.#instance.live()) this.#resumeSlot(slot);
    this.#hub.catchUp.arm();
  }

  #resumeSlot(slot: Slot): void {
    const { context, standing, view } = this.#instance;
    const { proposal, seq } = slot;
    if (proposal !== null && proposal.view === view && seq > standing.maximum) {
      // Installing the NewView again has lowered `known`, and only known slots are timed.
      this.#instance.known = Math.max(this.#instance.known, seq);
      if (this.#instance.leads(seq)) this.#instance.proposed = Math.max(this.#instance.proposed, seq);
      if (proposal.certificate.length === 0) this.#hub.proposals.certifyDraft(slot);
      else context.superior.proposed(proposal);
    }
    this.#hub.phase.repeat(slot);
    this.#hub.proposals.deliver(slot);
  }
}
