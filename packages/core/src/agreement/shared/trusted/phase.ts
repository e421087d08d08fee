import type { JobResult } from "../../../effects/effects.ts";
import type { ReplicaId, SequenceNumber, View } from "../../../kernel/ids.ts";
import type { SlotRing } from "../../../kernel/slot-ring.ts";
import type { SlotClaim, UniqueClaim } from "../../../wire/claim.ts";
import type { Certificate, Proposal, Vote } from "../../../wire/messages.ts";
import type { Value } from "../../../wire/value.ts";
import type { AgreementContext } from "../../agreement.ts";
import type { CatchUpRules } from "../catch-up.ts";
import type { TrustedSlot } from "./slot.ts";
import type { ViewPosition } from "./view-position.ts";

/** The result of a successful `certify` job of this replica's trusted subsystem. */
export type Certified = JobResult & { readonly type: "certified" };

/** The result of a `combine` job, which aggregates votes into a certificate. */
export type Combined = JobResult & { readonly type: "combined" };

/**
 * The voting step, which is the part that differs between Hybster and Linear Hybster: it leads from a
 * proposal of the base view to a commit certificate. View changes, logging and delivery are handled
 * elsewhere.
 */
export interface Phase<Slot extends TrustedSlot> extends CatchUpRules<Slot> {
  /** An empty slot, with room for the votes of this protocol. */
  slot(seq: SequenceNumber): Slot;
  /**
   * The claim that this replica's subsystem certifies at the slot's counter value, as primary or as backup.
   * The claim must be derived from the proposal deterministically.
   */
  claim(proposal: Proposal): SlotClaim | UniqueClaim;
  /** Adds the subsystem's result to the primary's draft, giving the Prepare that is broadcast and logged. */
  certified(draft: Proposal, result: Pick<Certified, "share" | "certificate">): Proposal;
  /** Called each time the slot's proposal arrives. The proposal may carry the primary's vote. */
  onProposal(from: ReplicaId, slot: Slot, proposal: Proposal): void;
  /** Records this replica's vote after its subsystem has certified the proposal. Does not send the vote. */
  onSigned(slot: Slot, result: Pick<Certified, "share" | "certificate">): void;
  /** Sends this backup's vote. The slot may have been decided in the meantime. */
  sendVote(slot: Slot): void;
  /** Builds the slot's commit certificate if enough votes are present. */
  conclude(slot: Slot): void;
  /** Handles an authenticated vote of any view and slot. */
  onVote(from: ReplicaId, vote: Vote): void;
  /** Handles the result of a `combine` job, in protocols that start such jobs. */
  onCombined?(slot: Slot, result: Combined): void;
  /** Called for each commit certificate in the window. `first` is true if the slot had none before. */
  onServed(from: ReplicaId, commit: Certificate, first: boolean): void;
  /** Called after the base view has changed and the slots have been rebased. */
  rebase(): void;
}

/** The parts of the enclosing instance that a phase may use. */
export interface Around<Slot extends TrustedSlot> {
  readonly context: AgreementContext;
  readonly position: ViewPosition;
  readonly slots: SlotRing<Slot>;
  /** Starts catching up to `seq`, which a peer's message has mentioned. */
  pursue(seq: SequenceNumber): void;
  /** Reports that a peer is in a view above this replica's base. */
  ahead(view: View, from: ReplicaId): void;
  /** Hands over a commit certificate that this replica has built. */
  commit(certificate: Certificate): void;
}

/** Notifications from `Ordering` to the view changer. */
export interface OrderingEvents {
  /** A peer's message is of a view above our base. */
  ahead(view: View, from: ReplicaId): void;
  /** The primary of an earlier view still proposes in it. */
  behind(from: ReplicaId): void;
  /** A commit certificate arrived. It proves that the NewView of the certificate's view is valid. */
  established(commit: Certificate): void;
  value(value: Value): void;
  /** All pending `certify` jobs for slots have finished. */
  idle(): void;
}
