import type { JobResult } from "../../../effects/effects.ts";
import type { SlotRing } from "../../../kernel/containers/slot-ring.ts";
import type { ReplicaId, SequenceNumber, Ticket, View } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import {
  type Certificate,
  type Evidence,
  MessageKind,
  NOTHING,
  Proposal,
  type Vote,
} from "../../../wire/peers/messages.ts";
import type { Value } from "../../../wire/value.ts";
import { type AgreementContext, Verdict } from "../../agreement.ts";
import { CatchUp } from "../catch-up.ts";
import { Decisions } from "./decisions.ts";
import { HeldProposals } from "./held-proposals.ts";
import type { Certified, OrderingEvents, Phase } from "./phase.ts";
import { noteDecision, persistProposal, type TrustedSlot } from "./slot.ts";
import { SlotRepair } from "./slot-repair.ts";
import { SlotWindow } from "./slot-window.ts";
import { slotOf } from "./tickets.ts";
import type { ViewPosition } from "./view-position.ts";
import { Voting } from "./voting.ts";

/**
 * Runs the normal case in the base view (the last view whose NewView this replica accepted), and learns the
 * decisions of other views (hybster.md 4; linear-hybster.md 2 to 4). `Ordering` calls its parts and acts on
 * what they return. No part calls `Ordering`. A Prepare becomes a vote and a decision as follows:
 *
 * 1. `onPrepare` gets the authenticated Prepare. `#onProposal` stores the first Prepare of the base view in
 *    its slot. On the primary, `propose` stores an uncertified draft instead.
 * 2. `Voting` takes the slots in sequence order. It has the superior (the layer above) judge a peer's value,
 *    persists the Prepare, and asks the trusted subsystem to certify `Phase.claim`. The event ends here.
 * 3. The subsystem's answer is a new event, `complete`. In `#onSigned`, the primary broadcasts its certified
 *    Prepare and a backup sends its vote (`Phase.sendVote`).
 * 4. `onVote` has the phase store each peer's vote, and then calls `Phase.conclude`. With a quorum, Hybster's
 *    phase returns the commit certificate. Linear Hybster's phase starts a `combine` job, whose result is
 *    another `complete` event, in which `Phase.onCombined` returns the certificate.
 * 5. `onCommit` logs the certificate, whether the phase returned it or a peer sent it. Once the slot has both
 *    the certificate and the value, `Decisions.deliver` reports the decision to `superior.committed`.
 */
export class Ordering<Slot extends TrustedSlot> {
  readonly context: AgreementContext;
  readonly position: ViewPosition;
  readonly phase: Phase<Slot>;
  readonly window: SlotWindow<Slot>;
  readonly slots: SlotRing<Slot>;
  readonly catchUp: CatchUp<Slot>;
  readonly decisions: Decisions<Slot>;
  readonly voting: Voting<Slot>;
  readonly held: HeldProposals;
  readonly #events: OrderingEvents;
  /** The last slot that this replica proposed as primary. */
  #lastProposedSlot: SequenceNumber = 0;

  constructor(context: AgreementContext, position: ViewPosition, phase: Phase<Slot>, events: OrderingEvents) {
    this.context = context;
    this.position = position;
    this.phase = phase;
    this.#events = events;
    this.window = new SlotWindow(context.parameters.window, (seq) => phase.slot(seq));
    this.slots = this.window.slots;
    this.catchUp = new CatchUp(context, this.window, 1, new SlotRepair(context, position, phase));
    this.decisions = new Decisions(context, this.window, this.catchUp);
    this.voting = new Voting({ context, position, slots: this.slots, phase, decisions: this.decisions });
    this.held = new HeldProposals(this.slots, position, context.hash);
  }

  /** The base view, to which the slots in progress belong. */
  get view(): View {
    return this.position.baseView;
  }

  get low(): SequenceNumber {
    return this.slots.low;
  }

  /**
   * The next slot to propose. It lies above the stable checkpoint, because a primary that was offline may
   * learn of a checkpoint beyond its own last proposal.
   */
  get nextSlot(): SequenceNumber {
    return Math.max(this.#lastProposedSlot, this.position.stable) + 1;
  }

  get mayPropose(): boolean {
    if (!this.#isPrimary || !this.position.active || this.position.cannotSign) return false;
    const seq = this.nextSlot;
    return this.slots.mayPropose(seq) && this.voting.next === seq;
  }

  get #isPrimary(): boolean {
    return this.position.basePrimary === this.context.self;
  }

  /** Figure 6 of the DQBFT paper, Prepare: the primary has its trusted subsystem certify the next slot. */
  propose(value: Value, evidence: readonly Evidence[]): SequenceNumber {
    invariant(this.mayPropose, "only the primary proposes, inside its window");
    const seq = this.nextSlot;
    this.#lastProposedSlot = seq;
    const slot = this.slots.obtain(seq);
    const { extension } = this.position.base.standing;
    const draft = { kind: MessageKind.Prepare, view: this.view, seq, digest: value.digest, extension };
    slot.proposal = new Proposal({ certificate: NOTHING, share: NOTHING, value, evidence, ...draft });
    this.voting.sign(slot, slot.proposal);
    return seq;
  }

  /** Handles the result of a slot's job. A slot has two kinds of job: certify and combine. */
  complete(ticket: Ticket, result: JobResult): void {
    const slot = this.slots.find(slotOf(ticket));
    if (result.type === "combined") {
      if (slot !== undefined) this.#adoptCommit(this.phase.onCombined?.(slot, result) ?? null);
      return;
    }
    const signed = this.voting.complete(slot, result);
    if (result.type === "refused") this.refused();
    else if (signed !== null) this.#onSigned(signed, result);
    if (!this.voting.busy) this.#events.idle();
  }

  /** Raises the low watermark. Slots up to `low` were executed here or are covered by a transferred state. */
  advanceTo(low: SequenceNumber): void {
    if (low <= this.slots.low) return;
    this.#lastProposedSlot = Math.max(this.#lastProposedSlot, low);
    this.decisions.advance(low);
    this.voting.advance();
  }

  /**
   * Stops signing and reports that the trusted counter is ahead of this replica's log. Until it recovers,
   * this replica counts among the f faulty ones.
   */
  refused(): void {
    if (this.position.cannotSign) return;
    this.context.port.report(this.context.self, Misbehaviour.CounterAhead);
    this.position.signerRefused = true;
  }

  // Figure 6, a backup receives the Prepare (linear-hybster.md 4). Any replica may relay a Prepare, because
  // the primary's certificate authenticates it.
  onPrepare(from: ReplicaId, proposal: Proposal): void {
    const { value, seq, view } = proposal;
    if (seq <= this.low) return;
    // Catch up if only the header came, or if the slot is beyond the window: a correct primary may have a
    // newer stable checkpoint than this replica.
    if (value === null || !this.slots.contains(seq)) return this.catchUp.pursue(seq);
    this.#events.value(value);
    const slot = this.slots.obtain(seq);
    if (view > this.view) this.#onLater(from, slot, proposal);
    else if (view < this.view || seq <= this.position.base.low) this.#onEarlier(from, slot, proposal);
    else if (slot.proposal !== null) this.#onKnownProposal(from, slot, slot.proposal, proposal);
    else this.#onProposal(from, slot, proposal);
  }

  /** Handles the first Prepare that arrives for this slot in the base view. */
  #onProposal(from: ReplicaId, slot: Slot, proposal: Proposal): void {
    invariant(proposal.view === this.view, "only a Prepare of the base view is voted on");
    invariant(proposal.value !== null, "a header alone is not stored");
    if (proposal.extension !== this.position.base.standing.extension) {
      return this.context.port.report(this.position.basePrimary, Misbehaviour.BadValue);
    }
    // This replica certified the Prepare but its log lacks it: it has lost data and must stop signing.
    if (this.#isPrimary) this.refused();
    // No certificate covers the evidence, so a relay may have corrupted it. A relayed Prepare that is judged
    // faulty is dropped without blaming the primary (dqbft.md H29).
    const relayed = from !== this.position.basePrimary && slot.commit === null && !this.#isPrimary;
    if (relayed && this.context.superior.judge(proposal) === Verdict.Fault) return;
    this.decisions.expect(proposal.seq);
    slot.proposal = proposal;
    slot.age = 0;
    this.phase.onProposal(from, slot, proposal);
    if (this.position.active) this.context.superior.proposed(proposal);
    this.voting.advance();
    this.decisions.deliver(slot);
    this.#tryToCommit(slot);
  }

  /**
   * Keeps a Prepare of a view above the base. The vote must wait for that view's NewView, but the value may
   * already be decided.
   */
  #onLater(from: ReplicaId, slot: Slot, proposal: Proposal): void {
    invariant(proposal.view > this.view, "the Prepare is of a later view");
    this.#events.ahead(proposal.view, from);
    // This replica certified the Prepare and has lost its log. It keeps the Prepare for its ViewChange.
    if (this.position.primary(proposal.view) === this.context.self) this.refused();
    const wanted = slot.commit !== null && slot.commit.digest === proposal.digest;
    // After its view is entered, the Prepare is treated as if the primary had sent it. So a relayed Prepare
    // that is judged faulty is dropped here too (dqbft.md H29).
    const relayed = from !== this.position.primary(proposal.view) && !wanted;
    if (relayed && this.context.superior.judge(proposal) === Verdict.Fault) return;
    if (wanted || proposal.view >= (slot.later?.view ?? 0)) slot.later = proposal;
    this.decisions.deliver(slot);
    this.#tryToCommit(slot);
  }

  /** Keeps a Prepare of an earlier view only for its value, in case that value was decided. */
  #onEarlier(from: ReplicaId, slot: Slot, proposal: Proposal): void {
    if (from === this.position.primary(proposal.view) && slot.commit === null) this.#events.behind(from);
    const needless = slot.commit !== null && slot.commit.digest !== proposal.digest;
    if (slot.delivered || needless) return;
    slot.earlier = proposal;
    this.decisions.deliver(slot);
    this.#tryToCommit(slot);
  }

  #onKnownProposal(from: ReplicaId, slot: Slot, known: Proposal, proposal: Proposal): void {
    if (!slot.certified && (known.digest !== proposal.digest || this.position.signerRefused)) {
      // This replica lost its log and drafted a slot again. Its ViewChange must list the certified Prepare.
      slot.signing = false;
      return this.#onProposal(from, slot, proposal);
    }
    if (known.digest !== proposal.digest) return this.#onContradiction(known, proposal);
    if (known.value === null) slot.proposal = proposal;
    this.phase.onProposal(from, slot, proposal);
    this.decisions.deliver(slot);
    this.#tryToCommit(slot);
  }

  /**
   * Handles two different Prepares for one view and slot. A trusted counter certifies one digest per counter
   * value, so the primary's subsystem is broken, whichever replica relayed the Prepares. If this replica is
   * the primary, it trusts its subsystem and concludes that its log has lost the earlier Prepare.
   */
  #onContradiction(known: Proposal, other: Proposal): void {
    invariant(known.digest !== other.digest, "only different values contradict");
    if (this.#isPrimary) return this.refused();
    this.context.port.report(this.position.basePrimary, Misbehaviour.Equivocation);
    this.context.superior.contradicted(known, other);
  }

  /** Figure 6, Prepare and CommitSig: sends what this replica's trusted subsystem has certified. */
  #onSigned(slot: Slot, result: Certified): void {
    const { proposal } = slot;
    invariant(proposal !== null, "a certified slot must have a proposal");
    this.phase.onSigned(slot, result);
    if (this.#isPrimary) this.#publishProposal(slot, proposal, result);
    else this.phase.sendVote(slot);
    this.#tryToCommit(slot);
  }

  #publishProposal(slot: Slot, draft: Proposal, result: Certified): void {
    const fresh = draft.certificate.length === 0;
    const evidence = this.context.superior.evidence?.(draft) ?? draft.evidence;
    const proposal = this.phase.certified(
      evidence === draft.evidence ? draft : new Proposal({ ...draft, evidence }),
      result,
    );
    proposal.claim ??= draft.claim; // The claim does not cover the evidence.
    slot.proposal = proposal;
    this.context.port.note(slot.seq, proposal);
    if (!slot.decided) this.context.port.broadcast(proposal);
    if (fresh && this.position.active) this.context.superior.proposed(proposal);
    this.decisions.deliver(slot);
  }

  /** Handles an authenticated vote of any view and slot (hybster.md 4; linear-hybster.md 4). */
  onVote(from: ReplicaId, vote: Vote): void {
    const { phase, slots } = this;
    const { view, seq } = vote;
    if (view > this.view) this.#events.ahead(view, from);
    if (seq <= slots.low || !phase.countsVotesOf(view)) return;
    if (!slots.contains(seq)) {
      if (phase.allowsVotesBeyondWindow) return this.catchUp.pursue(seq);
      return this.context.port.report(from, Misbehaviour.OutsideWatermarks);
    }
    const slot = slots.obtain(seq);
    if (slot.commit !== null) return;

    phase.onVote(from, slot, vote);
    // The voter has a Prepare that this replica lacks. The vote may be the only sign that the Prepare was lost.
    if (phase.lacksPrepare(slot, view)) this.catchUp.pursue(seq);
    this.#tryToCommit(slot);
  }

  #tryToCommit(slot: Slot): void {
    this.#adoptCommit(this.phase.conclude(slot));
  }

  /** Handles a commit certificate that the phase has built, if any, like one from a peer. */
  #adoptCommit(commit: Certificate | null): void {
    if (commit !== null) this.onCommit(this.context.self, commit);
  }

  // Figure 6, a replica receives the Commit (linear-hybster.md 4). A quorum of subsystems certified this
  // value, so it is decided in any view.
  onCommit(from: ReplicaId, commit: Certificate): void {
    this.#events.established(commit);
    if (commit.view > this.view) this.#events.ahead(commit.view, from);
    if (commit.seq <= this.low) return;
    if (!this.slots.contains(commit.seq)) return this.catchUp.pursue(commit.seq);
    const slot = this.slots.obtain(commit.seq);
    this.phase.onServed(from, commit, slot.commit === null);
    if (slot.commit !== null) return;
    const ours = commit.view >= this.view && this.position.primary(commit.view) === this.context.self;
    if (ours && slot.proposal?.view !== commit.view) this.refused();
    this.decisions.expect(commit.seq);
    slot.commit = commit;
    slot.age = 0;
    this.context.port.note(slot.seq, commit);
    this.decisions.deliver(slot);
    this.voting.advance();
  }

  /**
   * Replaces the proposals in progress with those of the new base's NewView. On the new primary, `own` holds
   * these Prepares with its votes; elsewhere it is empty. The view state that names the new base must be
   * durable before the Prepares, and the Prepares before this replica signs them.
   */
  rebase(own: readonly Proposal[]): void {
    const { base, stable } = this.position;
    const headers = base.newView?.prepares ?? [];
    this.voting.rebase(own.at(-1)?.seq ?? 0);
    this.#lastProposedSlot = Math.max(base.standing.maximum, this.low, stable);
    this.window.known = Math.max(this.window.decided, Math.min(base.standing.maximum, this.slots.high));
    for (let seq = this.low + 1; seq <= this.slots.high; seq += 1) {
      const index = seq - base.low - 1;
      const header = headers[index];
      const slot = header === undefined ? this.slots.find(seq) : this.slots.obtain(seq);
      if (slot === undefined) continue;
      this.#rebaseSlot(slot, own[index] ?? (header === undefined ? null : this.held.filled(header)));
      if (own[index] !== undefined) this.phase.onSigned(slot, own[index]);
    }
    this.voting.advance();
    this.phase.rebase();
    this.catchUp.progress();
  }

  #rebaseSlot(slot: Slot, again: Proposal | null): void {
    const proposal = again ?? this.held.earlyPrepareOf(slot);
    slot.rebase(proposal, !this.position.active);
    if (slot.later !== null && slot.later.view <= this.view) slot.later = null;
    if (again !== null && again.value !== null) persistProposal(this.context.port, slot, again);
    if (proposal === null) noteDecision(this.context.port, slot);
    if (proposal !== null || slot.commit !== null) this.window.noteKnown(slot.seq);
    this.decisions.deliver(slot);
  }

  /** Reports the certified proposals of the view just entered to the superior. */
  announce(): void {
    for (let seq = this.low + 1; seq <= this.window.last; seq += 1) {
      const { proposal = null } = this.slots.find(seq) ?? {};
      if (proposal === null || proposal.value === null || proposal.certificate.length === 0) continue;
      this.context.superior.proposed(proposal);
    }
  }

  startFrom(low: SequenceNumber, executed: SequenceNumber): void {
    this.window.startFrom(low, executed);
    this.#lastProposedSlot = low;
  }

  /**
   * The last step of a restart. A primary may continue in its view, because it has its full write-ahead log
   * (dqbft.md 6).
   */
  resume(): void {
    const { stable, base } = this.position;
    this.#lastProposedSlot = Math.max(this.#lastProposedSlot, base.standing.maximum, stable, this.low);
    for (let seq = this.low + 1; seq <= this.window.last; seq += 1) {
      const slot = this.slots.find(seq);
      if (slot === undefined) continue;
      if (slot.proposal !== null) this.#lastProposedSlot = Math.max(this.#lastProposedSlot, seq);
      this.decisions.deliver(slot);
    }
    this.voting.resume();
    this.catchUp.arm();
  }
}
