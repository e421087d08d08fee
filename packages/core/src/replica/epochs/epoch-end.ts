import { ShareCollection } from "../../effects/share-collection.ts";
import type { ReplicaId } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import type { HandoverClaim } from "../../wire/claim.ts";
import { type Handover, HandoverShare, handoverClaim } from "../../wire/members/handover.ts";
import type { PartContext } from "../base/part-context.ts";
import type { Checkpointer } from "../checkpoints/checkpointer.ts";
import type { EpochState } from "../state/members/epoch-state.ts";

export interface EpochEndParts {
  readonly checkpointer: Pick<Checkpointer, "finalState">;
  /** `waiting` while an executed entry has no proof. */
  readonly proofs: { readonly waiting: boolean };
}

/** The handover that this replica signs. */
interface Draft {
  readonly handover: Omit<Handover, "aggregate">;
  readonly claim: HandoverClaim;
  own: HandoverShare | null;
}

/**
 * Certifies the end of an epoch. Each member that has saved the final state broadcasts its share of the
 * handover, and each member combines f + 1 shares. Every handover therefore has a correct signer that holds
 * the state.
 */
export class EpochEnd {
  readonly #context: PartContext;
  readonly #epoch: EpochState;
  readonly #parts: EpochEndParts;
  readonly #shares = new ShareCollection();
  #draft: Draft | null = null;
  #hasWaitedForProofs = false;
  #isCertified = false;

  constructor(context: PartContext, epoch: EpochState, parts: EpochEndParts) {
    this.#context = context;
    this.#epoch = epoch;
    this.#parts = parts;
  }

  /**
   * Called after events. Signs the handover once the final state is saved and the last slots have their
   * proofs.
   */
  poll(): void {
    const { self, hash, port, jobs } = this.#context;
    const { checkpointer, proofs } = this.#parts;
    const epoch = this.#epoch;
    if (epoch.finalSlot === null || this.#draft !== null) return;
    const state = checkpointer.finalState;
    if (state === null || (proofs.waiting && !this.#hasWaitedForProofs)) return;

    const { change, digest, approvals } = present(epoch.pending, "the change that has ended the epoch");
    const handover = { slot: epoch.finalSlot, state, approved: { change, digest, approvals } };
    const draft: Draft = { handover, claim: handoverClaim(handover, hash), own: null };
    this.#draft = draft;
    jobs.certify(draft.claim, (result) => {
      if (result.type !== "certified") return;
      draft.own = new HandoverShare({ subject: draft.claim.subject, share: result.share });
      port.persist(0, draft.own);
      port.broadcast(draft.own);
      this.onShare(self, draft.own);
    });
  }

  /**
   * Called when the timer for missing proofs expires: the handover no longer waits for them. The next epoch
   * makes those proofs again for clients that repeat their requests.
   */
  stopWaiting(): void {
    this.#hasWaitedForProofs = this.#epoch.hasEnded;
  }

  /** Repeats this replica's share: in every status period, and when a peer reconnects. */
  announce(): void {
    const own = this.#draft?.own ?? null;
    if (own !== null) this.#context.port.broadcast(own);
  }

  onShare(from: ReplicaId, { subject, share }: HandoverShare): void {
    this.#shares.add(from, subject, share);
    this.#combine();
  }

  #combine(): void {
    const { faults, jobs, outbox } = this.#context;
    const draft = this.#draft;
    if (draft === null || draft.own === null || this.#isCertified) return;
    const supporting = this.#shares.acquire(draft.claim.subject, faults.oneCorrect);
    if (supporting === null) return;

    jobs.combineFrom(this.#shares, draft.claim, supporting, (aggregate) => {
      if (aggregate === null) return this.#combine();
      this.#isCertified = true;
      outbox.push({ type: "epoch", news: { type: "handover", handover: { ...draft.handover, aggregate } } });
    });
  }
}
