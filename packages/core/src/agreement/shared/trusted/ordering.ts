import type { JobResult } from "../../../effects/effects.ts";
import type { ReplicaId, SequenceNumber, Ticket, View } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import { SlotRing } from "../../../kernel/slot-ring.ts";
import type { SlotClaim, UniqueClaim } from "../../../wire/claim.ts";
import { type Certificate, type Evidence, MessageKind, NOTHING, Proposal } from "../../../wire/messages.ts";
import type { Value } from "../../../wire/value.ts";
import { FetchBodies } from "../../../wire/view-change.ts";
import { type AgreementContext, Verdict } from "../../agreement.ts";
import { CatchUp, type CatchUpRules } from "../catch-up.ts";
import { HeldProposals } from "./held-proposals.ts";
import type { Around, Certified, OrderingEvents, Phase } from "./phase.ts";
import { noteDecision, persistProposal, type TrustedSlot } from "./slot.ts";
import { slotOf } from "./tickets.ts";
import type { ViewPosition } from "./view-position.ts";
import { Voting, type VotingEvents } from "./voting.ts";

/**
 * Runs the normal case in the base view (the last view whose NewView this replica accepted), and learns the
 * decisions of other views (hybster.md 4; linear-hybster.md 2 to 4). A Prepare becomes a decision as follows:
 * 1. `TrustedInstance.receive` passes the authenticated Prepare to `onPrepare`. `#onProposal` stores the
 * first Prepare of the base view in its slot and calls `Voting.advance`.
 * 2. `Voting` takes slots in sequence order. It has the superior (the layer above) judge the value, persists
 * the Prepare, and asks the trusted subsystem to certify `Phase.claim`. On the primary, `propose` starts at
 * `Voting.sign` with an uncertified draft.
 * 3. The result returns through `complete` and `Voting.complete` to `signed`. The primary then broadcasts its
 * Prepare (`#publish`), and a backup sends its vote (`Phase.sendVote`).
 * 4. `Phase.onVote` counts votes. With a quorum, the phase builds a commit certificate and calls `commit`,
 * which calls `onCommit`. A commit certificate from a peer arrives at `onCommit` directly.
 * 5. Once the slot has both certificate and value, `#deliver` reports the decision to `superior.committed`.
 * This class implements the callback interfaces of its parts as methods rather than closures to save memory:
 * there can be tens of thousands of instances.
 */
export class Ordering<Slot extends TrustedSlot>
  implements Around<Slot>, VotingEvents<Slot>, CatchUpRules<Slot>
{
  readonly slots: SlotRing<Slot>;
  readonly catchUp: CatchUp<Slot>;
  readonly held: HeldProposals;
  readonly voting: Voting<Slot>;
  readonly phase: Phase<Slot>;
  readonly context: AgreementContext;
  readonly position: ViewPosition;
  readonly #events: OrderingEvents;
  /** Last slot that we proposed as primary. */
  #proposed: SequenceNumber = 0;
  #decided: SequenceNumber = 0;
  #known: SequenceNumber = 0;

  constructor(
    context: AgreementContext,
    position: ViewPosition,
    events: OrderingEvents,
    phaseOf: (around: Around<Slot>) => Phase<Slot>,
  ) {
    this.context = context;
    this.position = position;
    this.#events = events;
    this.slots = new SlotRing(context.parameters.window, (seq) => this.phase.slot(seq));
    this.phase = phaseOf(this);
    this.catchUp = new CatchUp(context, this, 1, this);
    this.held = new HeldProposals(this.slots, position, context.hash);
    this.voting = new Voting(context, position, this.slots, this);
  }

  pursue(seq: SequenceNumber): void {
    this.catchUp.pursue(seq);
  }

  ahead(view: View, from: ReplicaId): void {
    this.#events.ahead(view, from);
  }

  commit(certificate: Certificate): void {
    this.onCommit(this.context.self, certificate);
  }

  answer(to: ReplicaId, slot: Slot, values: boolean): number {
    return this.phase.answer(to, slot, values);
  }

  claim(proposal: Proposal): SlotClaim | UniqueClaim {
    return this.phase.claim(proposal);
  }

  signing({ seq }: Slot): void {
    this.#see(seq);
  }

  idle(): void {
    this.#events.idle();
  }

  /** The base view, to which the slots in progress belong. */
  get view(): View {
    return this.position.baseView;
  }

  get low(): SequenceNumber {
    return this.slots.low;
  }

  get decided(): SequenceNumber {
    return this.#decided;
  }

  get known(): SequenceNumber {
    return this.#known;
  }

  /**
   * The next slot to propose. It lies above the stable checkpoint, because a primary that was offline may
   * learn of a checkpoint beyond its own last proposal.
   */
  get nextSlot(): SequenceNumber {
    return Math.max(this.#proposed, this.position.stable) + 1;
  }

  get mayPropose(): boolean {
    if (!this.#isPrimary || !this.position.active || this.position.cannotSign) return false;
    return this.slots.mayPropose(this.nextSlot) && this.voting.next === this.nextSlot;
  }

  get #isPrimary(): boolean {
    return this.#primary === this.context.self;
  }

  get #primary(): ReplicaId {
    return this.position.primary(this.view);
  }

  hasDecided(seq: SequenceNumber): boolean {
    return seq <= this.#decided || this.slots.find(seq)?.delivered === true;
  }

  propose(value: Value, evidence: readonly Evidence[]): SequenceNumber {
    invariant(this.mayPropose, "only the primary proposes, inside its window");
    const seq = this.nextSlot;
    this.#proposed = seq;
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
    if (result.type !== "combined") this.voting.complete(slot, result);
    else if (slot !== undefined) this.phase.onCombined?.(slot, result);
  }

  /** Raises the low watermark. Slots up to `low` were executed here or are covered by a transferred state. */
  advanceTo(low: SequenceNumber): void {
    if (low <= this.slots.low) return;
    for (let seq = this.slots.low + 1; seq <= Math.min(low, this.slots.high); seq += 1) {
      noteDecision(this.context.port, this.slots.find(seq));
    }
    this.slots.advance(low);
    this.#decided = Math.max(this.#decided, low);
    this.#known = Math.max(this.#known, low);
    this.#proposed = Math.max(this.#proposed, low);
    this.#extend();
    this.catchUp.progress();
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

  // linear-hybster.md 4, onPrepare. Any replica may relay a Prepare, because the primary's certificate
  // authenticates it.
  onPrepare(from: ReplicaId, proposal: Proposal): void {
    const { value, seq, view } = proposal;
    if (seq <= this.low) return;
    // Catch up if only the header came, or if the slot is beyond the window: a correct primary may have a
    // newer stable checkpoint than this replica.
    if (value === null || !this.slots.contains(seq)) return this.catchUp.pursue(seq);
    this.#events.value(value);
    const slot = this.slots.obtain(seq);
    if (view > this.view) this.#onLater(from, slot, proposal);
    else if (view < this.view || seq <= this.position.base.low) this.#onElder(from, slot, proposal);
    else if (slot.proposal !== null) this.#onKnownProposal(from, slot, slot.proposal, proposal);
    else this.#onProposal(from, slot, proposal);
  }

  /** Handles the first Prepare that arrives for this slot in the base view. */
  #onProposal(from: ReplicaId, slot: Slot, proposal: Proposal): void {
    if (proposal.extension !== this.position.base.standing.extension) {
      return this.context.port.report(this.#primary, Misbehaviour.BadValue);
    }
    // This replica certified the Prepare but its log lacks it: it has lost data and must stop signing.
    if (this.#isPrimary) this.refused();
    // No certificate covers the evidence, so a relay may have corrupted it. A relayed Prepare that is judged
    // faulty is dropped without blaming the primary (dqbft.md H29).
    const relayed = from !== this.#primary && slot.commit === null && !this.#isPrimary;
    if (relayed && this.context.superior.judge(proposal) === Verdict.Fault) return;
    this.#see(proposal.seq);
    slot.proposal = proposal;
    slot.age = 0;
    this.phase.onProposal(from, slot, proposal);
    if (this.position.active) this.context.superior.proposed(proposal);
    this.voting.advance();
    this.#deliver(slot);
    this.phase.conclude(slot);
  }

  /**
   * Keeps a Prepare of a view above the base. The vote must wait for that view's NewView, but the value may
   * already be decided.
   */
  #onLater(from: ReplicaId, slot: Slot, proposal: Proposal): void {
    this.#events.ahead(proposal.view, from);
    if (this.position.primary(proposal.view) === this.context.self) return this.refused();
    const wanted = slot.commit !== null && slot.commit.digest === proposal.digest;
    // After its view is entered, the Prepare is treated as if the primary had sent it. So a relayed Prepare
    // that is judged faulty is dropped here too (dqbft.md H29).
    const relayed = from !== this.position.primary(proposal.view) && !wanted;
    if (relayed && this.context.superior.judge(proposal) === Verdict.Fault) return;
    if (wanted || proposal.view >= (slot.later?.view ?? 0)) slot.later = proposal;
    this.#deliver(slot);
    this.phase.conclude(slot);
  }

  /** Keeps a Prepare of an earlier view only for its value, in case that value was decided. */
  #onElder(from: ReplicaId, slot: Slot, proposal: Proposal): void {
    if (from === this.position.primary(proposal.view) && slot.commit === null) this.#events.behind(from);
    const needless = slot.commit !== null && slot.commit.digest !== proposal.digest;
    if (slot.delivered || needless) return;
    slot.earlier = proposal;
    this.#deliver(slot);
    this.phase.conclude(slot);
  }

  #onKnownProposal(from: ReplicaId, slot: Slot, known: Proposal, proposal: Proposal): void {
    if (known.digest !== proposal.digest) return this.#onContradiction(known, proposal);
    if (known.value === null) slot.proposal = proposal;
    this.phase.onProposal(from, slot, proposal);
    this.#deliver(slot);
    this.phase.conclude(slot);
  }

  /**
   * Handles two different Prepares for one view and slot. A trusted counter certifies one digest per counter
   * value, so the primary's subsystem is broken, whichever replica relayed the Prepares. If this replica is
   * the primary, it trusts its subsystem and concludes that its log has lost the earlier Prepare.
   */
  #onContradiction(known: Proposal, other: Proposal): void {
    if (this.#isPrimary) return this.refused();
    this.context.port.report(this.#primary, Misbehaviour.Equivocation);
    this.context.superior.contradicted(known, other);
  }

  signed(slot: Slot, result: Certified): void {
    const { proposal } = slot;
    invariant(proposal !== null, "a certificate that we asked for");
    this.phase.onSigned(slot, result);
    if (this.#isPrimary) this.#publish(slot, proposal, result);
    else this.phase.sendVote(slot);
    this.phase.conclude(slot);
  }

  #publish(slot: Slot, draft: Proposal, result: Certified): void {
    const fresh = draft.certificate.length === 0;
    const evidence = this.context.superior.evidence?.(draft) ?? draft.evidence;
    const proposal = this.phase.certified(new Proposal({ ...draft, evidence }), result);
    slot.proposal = proposal;
    this.context.port.note(slot.seq, proposal);
    if (!slot.decided) this.context.port.broadcast(proposal);
    if (fresh && this.position.active) this.context.superior.proposed(proposal);
    this.#deliver(slot);
  }

  // linear-hybster.md 4, onCommit. A quorum of subsystems certified this value, so it is decided in any view.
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
    this.#see(commit.seq);
    slot.commit = commit;
    slot.age = 0;
    this.context.port.note(slot.seq, commit);
    this.#deliver(slot);
    this.voting.advance();
  }

  /** Stores the value for a header that a ViewChange or NewView lists. */
  hold(header: Proposal, value: Value): void {
    if (!this.slots.contains(header.seq)) return;
    const slot = this.slots.obtain(header.seq);
    slot.bodies.set(header.digest, new Proposal({ ...header, value }));
    this.#deliver(slot);
  }

  /**
   * Retransmits for a stalled slot. If the slot has a commit certificate, also fetches the value by digest:
   * the Prepare that peers hold may be certified in a configuration that this replica cannot verify.
   */
  help(slot: Slot, age: number): void {
    this.phase.help(slot, age);
    const { self, faults, port } = this.context;
    const peer = (self + age) % faults.n;
    if (slot.commit !== null && age > 1 && peer !== self)
      port.send(peer, new FetchBodies([slot.commit.digest]));
  }

  /**
   * Delivers a value that was fetched by digest to each undelivered slot whose commit certificate names it.
   */
  onValue(value: Value): void {
    for (let seq = this.#decided + 1; seq <= Math.min(this.#known, this.slots.high); seq += 1) {
      const slot = this.slots.find(seq);
      if (slot === undefined || slot.delivered || slot.commit?.digest !== value.digest) continue;
      slot.keepValue(slot.commit, value);
      this.#deliver(slot);
    }
  }

  /**
   * Reports the decision to the superior, once, when both the commit certificate and the value are present.
   */
  #deliver(slot: Slot): void {
    if (slot.delivered || slot.commit === null) return;
    const { value } = slot.body(slot.commit.digest) ?? {};
    if (value === undefined || value === null) return;
    slot.delivered = true;
    // Log the decided value even if this replica never voted for it, because peers may pull it.
    if (slot.proposal === null || slot.proposal.digest === slot.commit.digest) {
      noteDecision(this.context.port, slot);
    }
    this.context.superior.committed(slot.seq, value);
    this.#extend();
    this.catchUp.progress();
  }

  #extend(): void {
    while (this.slots.find(this.#decided + 1)?.delivered === true) this.#decided += 1;
  }

  #see(seq: SequenceNumber): void {
    this.#known = Math.max(this.#known, seq);
    this.catchUp.arm();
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
    this.#proposed = Math.max(base.standing.maximum, this.low, stable);
    this.#known = Math.max(this.#decided, Math.min(base.standing.maximum, this.slots.high));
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
    const proposal = again ?? this.held.promoted(slot);
    slot.rebase(proposal, !this.position.active);
    if (slot.later !== null && slot.later.view <= this.view) slot.later = null;
    if (again !== null && again.value !== null) persistProposal(this.context.port, slot, again);
    if (proposal === null) noteDecision(this.context.port, slot);
    if (proposal !== null || slot.commit !== null) this.#known = Math.max(this.#known, slot.seq);
    this.#deliver(slot);
  }

  /** Reports the certified proposals of the view just entered to the superior. */
  announce(): void {
    for (let seq = this.low + 1; seq <= Math.min(this.#known, this.slots.high); seq += 1) {
      const { proposal = null } = this.slots.find(seq) ?? {};
      if (proposal === null || proposal.value === null || proposal.certificate.length === 0) continue;
      this.context.superior.proposed(proposal);
    }
  }

  startFrom(low: SequenceNumber, executed: SequenceNumber): void {
    this.slots.advance(low);
    this.#proposed = low;
    this.#decided = executed;
    this.#known = executed;
  }

  /** Restores one log record. The base must have been restored first. */
  recover(seq: SequenceNumber, record: Proposal | Certificate): void {
    if (!this.slots.contains(seq)) return;
    const slot = this.slots.obtain(seq);
    if (!(record instanceof Proposal)) slot.commit = record;
    else {
      slot.logged = record.header();
      if (record.view === this.view) slot.proposal = record;
      else slot.bodies.set(record.digest, record);
    }
    if (slot.commit !== null || slot.proposal !== null) this.#known = Math.max(this.#known, seq);
  }

  /**
   * The last step of a restart. A primary may continue in its view, because it has its full write-ahead log
   * (dqbft.md 6).
   */
  resume(): void {
    const { stable, base } = this.position;
    this.#proposed = Math.max(this.#proposed, base.standing.maximum, stable, this.low);
    for (let seq = this.low + 1; seq <= Math.min(this.#known, this.slots.high); seq += 1) {
      const slot = this.slots.find(seq);
      if (slot === undefined) continue;
      if (slot.proposal !== null) this.#proposed = Math.max(this.#proposed, seq);
      this.#deliver(slot);
    }
    this.voting.resume();
    this.catchUp.arm();
  }
}
