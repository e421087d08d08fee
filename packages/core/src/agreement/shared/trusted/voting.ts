import type { JobResult } from "../../../effects/effects.ts";
import type { SlotRing } from "../../../kernel/containers/slot-ring.ts";
import type { SequenceNumber } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { Proposal } from "../../../wire/peers/messages.ts";
import { type AgreementContext, Verdict } from "../../agreement.ts";
import type { Decisions } from "./decisions.ts";
import type { Phase } from "./phase.ts";
import { noteProposal, persistProposal, type TrustedSlot } from "./slot.ts";
import { certifyTicket } from "./tickets.ts";
import type { ViewPosition } from "./view-position.ts";

/** The state that `Voting` reads, and the parts that it calls. */
interface VotingOptions<Slot extends TrustedSlot> {
  readonly context: AgreementContext;
  readonly position: ViewPosition;
  readonly slots: SlotRing<Slot>;
  readonly phase: Pick<Phase<Slot>, "claim">;
  readonly decisions: Pick<Decisions<Slot>, "expect">;
}

/**
 * Has the trusted subsystem certify the slots of the base view, the last view whose NewView this replica
 * accepted. Slots are signed in sequence order, because the trusted counter only grows (hybster.md 4).
 */
export class Voting<Slot extends TrustedSlot> {
  readonly #context: AgreementContext;
  readonly #position: ViewPosition;
  readonly #slots: SlotRing<Slot>;
  readonly #phase: Pick<Phase<Slot>, "claim">;
  readonly #decisions: Pick<Decisions<Slot>, "expect">;
  /** The last slot that this replica has signed or skipped. */
  #lastSigned: SequenceNumber = 0;
  /** The last slot that the subsystem was asked to certify in the base view (`oLast` in hybster.md 6.1). */
  #lastCertified: SequenceNumber = 0;
  #pendingJobs = 0;

  constructor({ context, position, slots, phase, decisions }: VotingOptions<Slot>) {
    this.#context = context;
    this.#position = position;
    this.#slots = slots;
    this.#phase = phase;
    this.#decisions = decisions;
  }

  get lastCertified(): SequenceNumber {
    return this.#lastCertified;
  }

  /** Whether `certify` jobs are pending. The counter's value is unknown until they finish. */
  get busy(): boolean {
    return this.#pendingJobs > 0;
  }

  /** The next slot to sign. */
  get next(): SequenceNumber {
    return Math.max(this.#lastSigned, this.#lastCovered) + 1;
  }

  /**
   * Resets for a new base view. `lastCertified` is the last slot that this replica re-proposed as the new
   * primary, or 0.
   */
  rebase(lastCertified: SequenceNumber): void {
    this.#lastCertified = lastCertified;
    this.#lastSigned = Math.max(lastCertified, this.#lastCovered);
  }

  /**
   * The slots up to this one need no signature, because a ViewChange shows the stable checkpoint that covers
   * them instead of their Prepares.
   */
  get #lastCovered(): SequenceNumber {
    return Math.max(this.#position.stable, this.#slots.low);
  }

  /**
   * Ends a `certify` job. Returns the slot if the subsystem has certified it and the slot still waits for
   * that certificate, otherwise null.
   */
  complete(slot: Slot | undefined, result: JobResult): Slot | null {
    this.#pendingJobs -= 1;
    if (result.type !== "certified" || slot?.signing !== true) return null;
    slot.signing = false;
    return slot;
  }

  /** Signs consecutive slots until one lacks its Prepare or value, or may not be signed. */
  advance(): void {
    if (!this.#position.active) return;
    this.#lastSigned = Math.max(this.#lastSigned, this.#lastCovered);
    for (;;) {
      const slot = this.#slots.find(this.#lastSigned + 1);
      const proposal = slot?.proposal ?? null;
      if (slot === undefined || proposal === null || proposal.value === null) return;
      if (needsNoVote(slot, proposal)) {
        noteProposal(this.#context.port, slot, proposal);
        this.#lastSigned = slot.seq;
      } else if (this.#maySign(slot, proposal)) this.sign(slot, proposal);
      else return;
    }
  }

  #maySign(slot: Slot, proposal: Proposal): boolean {
    const { commit, signing, refused } = slot;
    if (this.#position.cannotSign || signing || refused) return false;
    // The slot was decided in a later view, so the proposal's view has ended.
    if (commit !== null && commit.view > proposal.view) return false;
    if (proposal.seq <= this.#position.base.standing.maximum) return true; // What a NewView proposes again is never judged.
    const verdict = this.#context.superior.judge(proposal);
    if (verdict === Verdict.Fault) {
      slot.refused = true;
      this.#context.port.report(this.#position.primary(proposal.view), Misbehaviour.BadValue);
    }
    return verdict === Verdict.Accept;
  }

  /**
   * Persists the Prepare and its value, then certifies it. In the other order, a crash could leave a counter
   * value whose Prepare this replica can never show (hybster.md 10.2).
   */
  sign(slot: Slot, proposal: Proposal): void {
    invariant(slot.seq === this.next, "slots must be signed in order");
    persistProposal(this.#context.port, slot, proposal);
    this.#lastSigned = slot.seq;
    this.#decisions.expect(slot.seq);
    this.#certify(slot, proposal);
  }

  #certify(slot: Slot, proposal: Proposal): void {
    invariant(this.#position.active, "no slot is signed during a view change");
    invariant(!this.#position.cannotSign, "no slot is signed by a subsystem without a vote");
    slot.signing = true;
    this.#pendingJobs += 1;
    this.#lastCertified = Math.max(this.#lastCertified, slot.seq);
    this.#context.port.certify(certifyTicket(slot.seq), this.#phase.claim(proposal));
  }

  /**
   * Certifies logged Prepares again after a restart. The log holds every Prepare that this replica signed or
   * was about to sign, so signing again is idempotent (hybster.md 10.2). Decided slots are skipped, except
   * the last slot: signing it makes the counter's value known.
   */
  resume(): void {
    this.#lastSigned = this.#lastCovered;
    if (!this.#position.active || this.#position.cannotSign) return;
    let last = this.#lastSigned;
    while (this.#slots.find(last + 1)?.proposal?.value) last += 1;
    for (let seq = this.#lastSigned + 1; seq <= last; seq += 1) {
      const slot = this.#slots.find(seq);
      const proposal = slot?.proposal ?? null;
      if (slot === undefined || proposal === null) return;
      this.#lastSigned = seq;
      if (!slot.decided || !slot.certified || seq === last) this.#certify(slot, proposal);
    }
  }
}

/**
 * Whether the slot needs no vote because this value was decided in the proposal's view or a later one.
 * Skipping is allowed, since counter values only have to increase.
 */
function needsNoVote({ commit }: TrustedSlot, { digest, view }: Proposal): boolean {
  return commit !== null && commit.view >= view && commit.digest === digest;
}
