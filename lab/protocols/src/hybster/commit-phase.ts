import type { AgreementContext } from "@destiny/core/agreement/agreement";
import { sendProposal } from "@destiny/core/agreement/shared/catch-up";
import { makeShare, signerOf } from "@destiny/core/agreement/shared/signed-share";
import type { Certified, Phase } from "@destiny/core/agreement/shared/trusted/phase";
import type { ViewPosition } from "@destiny/core/agreement/shared/trusted/view-position";
import type { ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import { invariant, present } from "@destiny/core/kernel/invariant";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import type { UniqueClaim } from "@destiny/core/wire/claim";
import { type Certificate, MessageKind, Proposal, Pull, Vote } from "@destiny/core/wire/peers/messages";
import { commitClaim, prepareClaim } from "./claims.ts";
import { certificateOfVotes } from "./deferred-certificate.ts";
import { Slot } from "./slot.ts";

/**
 * Hybster's second phase: each backup certifies a Commit for the Prepare and broadcasts it (hybster.md 4).
 */
export class CommitPhase implements Phase<Slot> {
  /** A correct sender may be beyond this replica's window if the sender has a newer stable checkpoint. */
  readonly allowsVotesBeyondWindow = true;
  readonly #context: AgreementContext;
  readonly #position: ViewPosition;

  constructor(context: AgreementContext, position: ViewPosition) {
    this.#context = context;
    this.#position = position;
  }

  slot(seq: SequenceNumber): Slot {
    return new Slot(seq);
  }

  claim(proposal: Proposal): UniqueClaim {
    const { instance } = this.#context;
    return this.#isOwn(proposal) ? prepareClaim(instance, proposal) : commitClaim(instance, proposal);
  }

  certified(draft: Proposal, { certificate }: Pick<Certified, "certificate">): Proposal {
    return new Proposal({ ...draft, certificate });
  }

  /** Nothing to record: `conclude` counts the Prepare as the primary's commit. */
  onProposal(): void {}

  /** Records a backup's own Commit. The primary has none, because its Prepare counts as its commit. */
  onSigned(slot: Slot, { certificate }: Pick<Certified, "certificate">): void {
    const proposal = present(slot.proposal, "a signed slot must have a proposal");
    if (this.#isOwn(proposal)) return;
    const { self } = this.#context;
    slot.share = makeShare(self, certificate);
    slot.commits.add(self, ownCommit(slot));
  }

  sendVote(slot: Slot): void {
    this.#context.port.broadcast(ownCommit(slot));
  }

  /**
   * Builds the commit certificate from a Prepare and quorum − 1 Commits of the same view. Votes of different
   * views are never added up (hybster.md 3).
   */
  conclude(slot: Slot): Certificate | null {
    if (slot.commit !== null) return null;
    const needed = this.#context.faults.quorumBeside(1);
    if (slot.commits.size < needed) return null;
    for (const proposal of slot.proposals) {
      const { view, digest, certificate: prepare } = proposal;
      if (prepare.length === 0 || slot.commits.count(view, digest) < needed) continue;
      const votes = slot.commits.supporting(digest, view).slice(0, needed);
      slot.commits.close();
      return certificateOfVotes(
        proposal,
        votes.map(([, vote]) => vote),
      );
    }
    return null;
  }

  /**
   * Commits of any view count, including views that this replica is not in: the other replicas may have
   * decided the slot and send nothing more (hybster.md 4).
   */
  countsVotesOf(): boolean {
    return true;
  }

  onVote(_from: ReplicaId, slot: Slot, vote: Vote): void {
    const signer = present(signerOf(vote.share), "an authenticated Commit must name its signer");
    // A trusted counter certifies one digest per counter value, so a conflict means a faulty trusted
    // subsystem.
    if (slot.commits.add(signer, vote) === "conflict")
      this.#context.port.report(signer, Misbehaviour.Equivocation);
  }

  lacksPrepare(slot: Slot, view: View): boolean {
    return !slot.hasProposalOf(view);
  }

  /**
   * Does nothing. This hook tracks collectors, and Hybster has none: every replica builds certificates from
   * the broadcast Commits.
   */
  onServed(): void {}

  rebase(): void {}

  /**
   * Answers a Pull with the Prepare (if `values`) and the commit certificate, or else this replica's Commit.
   * Returns the number of value bytes sent.
   */
  answer(to: ReplicaId, slot: Slot, values: boolean): number {
    const { port } = this.#context;
    const { shown, commit, share } = slot;
    const bytes = values ? sendProposal(port, to, shown) : 0;
    if (commit !== null) port.send(to, commit);
    else if (share !== null) port.send(to, ownCommit(slot));
    return bytes;
  }

  /**
   * Retransmits this replica's message for a stalled slot and pulls from peers. A missing value is requested
   * from a group that doubles with each tick; missing votes are requested from all replicas.
   */
  help(slot: Slot, age: number): void {
    const position = this.#position;
    const { port, self, faults } = this.#context;
    this.#repeat(slot);
    const { seq, proposal, commit } = slot;
    const wanted = commit !== null || proposal === null || proposal.value === null;
    const pull = new Pull(seq, seq, wanted);
    const asked = 2 ** age;
    if (!wanted || asked > faults.f) return port.broadcast(pull);
    for (let rank = 0; rank < asked; rank += 1) {
      const peer = (position.basePrimary + rank) % faults.n;
      if (peer !== self) port.send(peer, pull);
    }
  }

  /**
   * Rebroadcasts this replica's Commit or, on the primary, the Prepare's header. A replica that lacks the
   * value will pull it.
   */
  #repeat(slot: Slot): void {
    const { port } = this.#context;
    const { commit, proposal, share } = slot;
    if (commit !== null || proposal === null) return;
    if (!this.#isOwn(proposal)) {
      if (share !== null) port.broadcast(ownCommit(slot));
    } else if (proposal.certificate.length > 0) port.broadcast(proposal.header());
  }

  #isOwn({ view }: Proposal): boolean {
    return this.#position.primary(view) === this.#context.self;
  }
}

function ownCommit({ proposal, share }: Slot): Vote {
  invariant(proposal !== null && share !== null, "this replica must have signed a Commit for the slot");
  const { view, seq, digest } = proposal;
  return new Vote({ kind: MessageKind.HybsterCommit, view, seq, digest, share });
}
