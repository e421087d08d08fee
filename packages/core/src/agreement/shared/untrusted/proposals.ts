import type { Digest, ReplicaId, SequenceNumber, View } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import { Body } from "../../../wire/peers/catch-up.ts";
import {
  type Evidence,
  type Message,
  MessageKind,
  NOTHING,
  Proposal,
  Pull,
} from "../../../wire/peers/messages.ts";
import type { Value } from "../../../wire/value.ts";
import { Verdict } from "../../agreement.ts";
import type { Change } from "./changes.ts";
import { headerClaim } from "./claims.ts";
import { extendDecided, type Instance } from "./instance.ts";
import type { Selection } from "./messages.ts";
import type { Around, Phase } from "./phase.ts";
import type { Decided, UntrustedSlot } from "./slot.ts";

/** Notifications from `Proposals` to the other parts of the instance. */
export interface ProposalListener<Slot extends UntrustedSlot>
  extends Pick<Around<Slot>, "see" | "pursue" | "ahead"> {
  /** A decided value was reported to the layer above. */
  delivered(): void;
}

/** The protocol's hooks for accepting and voting on a proposal. */
type ProposalRules<Slot extends UntrustedSlot> = Pick<
  Phase<Slot, Change>,
  "mayAccept" | "onAccepted" | "onCertified" | "votesAreLogged"
>;

/**
 * Makes and accepts proposals, and delivers decided values (pbft.md 4). The way from a proposal to a
 * decision:
 *
 * 1. A proposal arrives at `onProposal`, and `#storeProposal` stores it in its slot.
 * 2. `#judgeAndAccept` has the superior (the layer above) judge the value.
 * 3. `#acceptAndVote` logs the proposal and calls `Phase.onAccepted`, which sends the protocol's vote.
 * 4. When the phase has counted enough votes it calls `decide`, and `deliver` reports the value to the
 *    superior.
 *
 * On the primary, `propose` starts at step 3, and `certifyDraft` then signs and broadcasts the proposal.
 */
export class Proposals<Slot extends UntrustedSlot> {
  readonly #instance: Instance<Slot>;
  readonly #listener: ProposalListener<Slot>;
  readonly #rules: ProposalRules<Slot>;

  constructor(instance: Instance<Slot>, listener: ProposalListener<Slot>, rules: ProposalRules<Slot>) {
    this.#instance = instance;
    this.#listener = listener;
    this.#rules = rules;
  }

  /** Figure 5 of the DQBFT paper, D-PrePrepare and O-PrePrepare: the primary takes the next slot. */
  propose(value: Value, evidence: readonly Evidence[]): SequenceNumber {
    const { slots, view, standing, nextSlot: seq } = this.#instance;
    this.#instance.proposed = seq;
    const place = { kind: MessageKind.PrePrepare, view, seq, digest: value.digest };
    const rest = { extension: standing.extension, certificate: NOTHING, share: NOTHING, value, evidence };
    const slot = slots.obtain(seq);
    slot.proposal = new Proposal({ ...place, ...rest });
    slot.accepted = false;
    this.#listener.see(seq);
    this.#acceptAndVote(slot, slot.proposal);
    this.certifyDraft(slot);
    return seq;
  }

  /** Signs and broadcasts this replica's own proposal, which must already be in the log. */
  certifyDraft(slot: Slot): void {
    const draft = slot.proposal;
    invariant(draft !== null && draft.value !== null, "a proposal must have its value before it is signed");
    const { context, jobs } = this.#instance;
    jobs.certify(headerClaim(context.instance, draft), (result) => {
      if (result.type !== "certified") return this.#instance.suspendSigning();
      const certificate = this.#instance.certificateOf(this.#instance.self, result.certificate);
      const evidence = context.superior.evidence?.(draft) ?? draft.evidence;
      const proposal = new Proposal({ ...draft, certificate, evidence });
      slot.bodies.set(proposal.digest, proposal);
      if (slot.proposal !== draft) return;
      slot.proposal = proposal;
      context.port.note(slot.seq, proposal);
      if (draft.view === this.#instance.view) context.port.broadcast(proposal);
      context.superior.proposed(proposal);
      this.#rules.onCertified(slot);
      this.deliver(slot);
    });
  }

  // Any replica may relay a proposal, because it is signed. A proposal of any view may supply a decided
  // value.
  onProposal(from: ReplicaId, proposal: Proposal): void {
    const { slots, low, view, active } = this.#instance;
    const { seq } = proposal;
    if (seq <= low) return;
    if (!slots.contains(seq)) return this.#listener.pursue(seq);
    const slot = slots.obtain(seq);
    if (proposal.value === null) return this.#onHeader(from, slot, proposal);
    if (slot.decision === proposal.digest && !slot.delivered) {
      slot.bodies.set(proposal.digest, proposal);
      this.deliver(slot);
    }
    if (proposal.view > view) this.#listener.ahead(from, proposal.view);
    if (proposal.view === view && active) return this.#onProposalOfCurrentView(from, slot, proposal);
    // The proposal is kept for later. When its view is entered, it is treated as if its signer had sent it,
    // so a copy that a relay has corrupted must be dropped now.
    if (proposal.view >= view && this.#isInvalidRelay(from, slot, proposal)) return;
    if (slot.spare === null || slot.spare.view <= proposal.view) slot.spare = proposal;
    this.deliver(slot);
  }

  /** After a view is entered, processes the slot's proposal of that view if it arrived early. */
  enter(slot: Slot): void {
    const { spare } = slot;
    if (spare?.view === this.#instance.view)
      this.#onProposalOfCurrentView(this.#instance.signerOf(spare), slot, spare);
  }

  /** Judges the proposals on hold again, because the superior's verdict may have changed. */
  reconsider(): void {
    for (const slot of this.#instance.live()) this.#judgeAndAccept(slot);
  }

  /** Installs a NewView's re-proposal for one slot. `value` is null while the value is missing. */
  install(selection: Selection, value: Value | null): void {
    const { slots, view, standing } = this.#instance;
    const slot = slots.obtain(selection.seq);
    const { seq, digest } = selection;
    const certificate = this.#instance.certificateOf(this.#instance.primary, selection.certificate);
    invariant(agreesWithDecision(slot, digest, view), "a new view must keep the decided value");
    const header = { kind: MessageKind.PrePrepare, view, seq, digest, extension: standing.extension };
    const rest = { certificate, share: NOTHING, evidence: [] };
    this.#storeProposal(slot, new Proposal({ ...header, ...rest, value }));
  }

  /** Marks the slot as decided, in any view, and writes `record` to the log. */
  decide(slot: Slot, { digest, view }: Decided, record: Message): void {
    invariant(slot.decision === null || slot.decision === digest, "one decision per slot");
    if (slot.decision !== null) return;
    slot.decision = digest;
    slot.decidedIn = view;
    slot.age = 0;
    this.#instance.context.port.note(slot.seq, record);
    this.#listener.see(slot.seq);
    this.deliver(slot);
  }

  #onHeader(from: ReplicaId, slot: Slot, header: Proposal): void {
    const { seq } = slot;
    if (header.view < this.#instance.view) return;
    if (header.view === this.#instance.view && this.#hasWrongSigner(from, header)) return;
    if (slot.proposal?.view === header.view) {
      if (slot.proposal.digest !== header.digest) this.#onContradiction(slot.proposal, header);
      return;
    }
    if (header.view > this.#instance.view) return this.#listener.ahead(from, header.view);
    this.#instance.context.port.send(from, new Pull(seq, seq, true));
  }

  #onProposalOfCurrentView(from: ReplicaId, slot: Slot, proposal: Proposal): void {
    const { standing, view, context } = this.#instance;
    if (this.#hasWrongSigner(from, proposal)) return;
    const known = slot.proposal?.view === view ? slot.proposal : null;
    if (known !== null && known.digest !== proposal.digest) return this.#onContradiction(known, proposal);
    if (known !== null) return known.value === null ? this.#storeProposal(slot, proposal) : undefined;
    if (proposal.seq <= standing.maximum) return; // The NewView does not propose this slot.
    const leader = this.#instance.leaderOf(proposal.seq);
    if (proposal.extension !== standing.extension) return context.port.report(leader, Misbehaviour.BadValue);
    if (leader === this.#instance.self) this.#instance.suspendSigning(); // Own proposal, but missing from the log.
    if (!this.#isInvalidRelay(from, slot, proposal)) this.#storeProposal(slot, proposal);
  }

  /** Whether a proposal is signed by a replica other than the slot's leader. If so, reports the sender. */
  #hasWrongSigner(from: ReplicaId, proposal: Proposal): boolean {
    if (this.#instance.signerOf(proposal) === this.#instance.leaderOf(proposal.seq)) return false;
    this.#instance.context.port.report(from, Misbehaviour.NotForUs);
    return true;
  }

  /**
   * Handles two different proposals that the slot's leader has signed. If this replica is the leader, it has
   * lost data and stops voting.
   */
  #onContradiction(known: Proposal, other: Proposal): void {
    invariant(
      known.view === other.view && known.digest !== other.digest,
      "only two values of one view contradict",
    );
    const { active, context } = this.#instance;
    const leader = this.#instance.leaderOf(known.seq);
    if (leader === this.#instance.self) return this.#instance.suspendSigning();
    context.port.report(leader, Misbehaviour.Equivocation);
    if (active) context.superior.contradicted(known, other);
  }

  /**
   * Whether a relayed proposal is judged faulty and must be dropped. The primary is not blamed, because no
   * signature covers the proposal's evidence and the relay may have corrupted it (dqbft.md H29).
   */
  #isInvalidRelay(from: ReplicaId, slot: Slot, proposal: Proposal): boolean {
    const { context } = this.#instance;
    const relayed = from !== this.#instance.signerOf(proposal) && slot.decision !== proposal.digest;
    return relayed && context.superior.judge(proposal) === Verdict.Fault;
  }

  #storeProposal(slot: Slot, proposal: Proposal): void {
    invariant(proposal.view === this.#instance.view, "a slot's proposal is stored in its own view");
    slot.proposal = proposal;
    slot.accepted = false;
    slot.refused = false;
    if (slot.spare?.digest === proposal.digest) slot.spare = null;
    if (proposal.value !== null) {
      for (const digest of slot.bodies.keys()) {
        if (!slot.mayReport(digest) && digest !== slot.decision) slot.bodies.delete(digest);
      }
      slot.bodies.set(proposal.digest, proposal);
      this.#instance.context.superior.proposed(proposal);
    }
    this.#listener.see(slot.seq);
    this.#judgeAndAccept(slot);
    this.deliver(slot);
  }

  #judgeAndAccept(slot: Slot): void {
    const { votes, view, standing, context } = this.#instance;
    const { proposal, decision } = slot;
    if (!votes || proposal === null || proposal.view !== view || proposal.value === null) return;
    if (slot.accepted || slot.refused || (decision !== null && decision !== proposal.digest)) return;
    if (slot.seq > standing.maximum && decision === null) {
      const verdict = context.superior.judge(proposal);
      if (verdict === Verdict.Fault) {
        slot.refused = true;
        context.port.report(this.#instance.leaderOf(slot.seq), Misbehaviour.BadValue);
      }
      if (verdict !== Verdict.Accept) return;
    }
    this.#acceptAndVote(slot, proposal);
  }

  /** Accepts a proposal and votes for it. The proposal is durable before any vote is sent (pbft.md 3). */
  #acceptAndVote(slot: Slot, proposal: Proposal): void {
    invariant(this.#instance.votes, "no vote during a view change, or after a loss of data");
    invariant(slot.proposal === proposal && !slot.accepted, "the slot's proposal is accepted once");
    invariant(proposal.value !== null, "a replica votes only for a value that it has");
    if (!this.#rules.mayAccept(slot, proposal)) return;
    this.#logProposal(slot, proposal);
    slot.bodies.set(proposal.digest, proposal);
    slot.accepted = true;
    this.#rules.onAccepted(slot, proposal);
  }

  /**
   * Logs a proposal. A proposal that a NewView makes again needs no record if the log holds its value,
   * because the NewView is in the log too.
   */
  #logProposal(slot: Slot, proposal: Proposal): void {
    const fresh = slot.seq > this.#instance.standing.maximum;
    if (!fresh && slot.logged === proposal.digest) return;
    this.#logPreparedValue(slot, proposal.digest);
    const { isPrimary, context } = this.#instance;
    if (this.#rules.votesAreLogged === true && !isPrimary) context.port.note(slot.seq, proposal);
    else context.port.persist(slot.seq, proposal);
    slot.logged = proposal.digest;
  }

  /**
   * Logs the prepared value separately before another proposal replaces it, since a later view may need it.
   */
  #logPreparedValue(slot: Slot, next: string): void {
    const { prepared, logged } = slot;
    if (prepared === null || prepared.digest === next || logged !== prepared.digest) return;
    const value = slot.body(prepared.digest)?.value ?? null;
    if (value !== null) this.#instance.context.port.persist(slot.seq, new Body({ value }));
  }

  /**
   * Reports a decided value to the superior, once. Logs it even if this replica never voted for it, because
   * peers may pull it.
   */
  deliver(slot: Slot): void {
    if (slot.decision === null || slot.delivered) return;
    const body = slot.body(slot.decision);
    if (body === null || body.value === null || body.certificate.length === 0) return;
    slot.delivered = true;
    slot.bodies.set(body.digest, body);
    if (slot.logged !== body.digest) this.#instance.context.port.note(slot.seq, body);
    slot.logged = body.digest;
    this.#instance.context.superior.committed(slot.seq, body.value);
    extendDecided(this.#instance);
    this.#listener.delivered();
  }
}

/**
 * Whether proposing `digest` in `view` is consistent with the slot's decision. A different digest is allowed
 * if the decision is, or may be, of a later view: a delayed NewView cannot know about that decision.
 */
function agreesWithDecision({ decision, decidedIn }: UntrustedSlot, digest: Digest, view: View): boolean {
  return decision === null || decision === digest || decidedIn === null || decidedIn > view;
}
