import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import {
  type Evidence,
  type Message,
  MessageKind,
  NOTHING,
  type Proposal,
  type SlotDigest,
  Vote,
} from "../../wire/peers/messages.ts";
import { openShare } from "../shared/signed-share.ts";
import type { Instance } from "../shared/untrusted/instance.ts";
import type { Around, Phase } from "../shared/untrusted/phase.ts";
import type { Decided } from "../shared/untrusted/slot.ts";
import type { Authentication } from "./checks.ts";
import {
  type CommitStatement,
  DIGESTS_PER_SLOT_MAX,
  type FetchStatement,
  type PbftViewChange,
  PreparedCertificate,
} from "./messages.ts";
import { claimOf, Retransmitter } from "./retransmitter.ts";
import type { Slot } from "./slot.ts";
import { Statements } from "./statements.ts";
import { PbftChanges } from "./view-changes.ts";
import { VoteSender } from "./vote-sender.ts";

/**
 * PBFT's voting phase (pbft.md 4 and 12.5): the steps Prepare and Commit in Figure 5 of the DQBFT paper, which are the same
 * in a D-instance and in the O-instance. A replica that missed the votes decides on `f + 1` PbftDecided messages.
 */
export class NormalCase implements Phase<Slot, PbftViewChange> {
  readonly changes: PbftChanges;
  readonly #authentication: Authentication;
  /** The enclosing agreement instance, which tracks the slots in use and catches up with peers. */
  readonly #enclosing: Around<Slot>;
  readonly #instance: Instance<Slot>;
  readonly #voteSender: VoteSender;
  readonly #retransmitter: Retransmitter;
  readonly #statements: Statements;

  constructor(authentication: Authentication, enclosing: Around<Slot>) {
    const { instance } = enclosing;
    this.changes = new PbftChanges(authentication, instance);
    this.#authentication = authentication;
    this.#enclosing = enclosing;
    this.#instance = instance;
    this.#voteSender = new VoteSender(authentication, instance);
    this.#retransmitter = new Retransmitter(instance);
    this.#statements = new Statements(authentication, instance);
  }

  get waiting(): boolean {
    return this.#statements.waiting;
  }

  tick(): void {
    this.#statements.tick();
  }

  answer(to: ReplicaId, slot: Slot, values: boolean): number {
    return this.#retransmitter.answer(to, slot, values);
  }

  help(slot: Slot): void {
    this.#retransmitter.help(slot);
  }

  certificate(seq: SequenceNumber): Evidence | null {
    return this.#statements.evidence(seq);
  }

  hasAllVotes({ proposal, prepares }: Slot): boolean {
    const { faults, leadership } = this.#instance.context;
    // With several leaders, the count includes the slot's leader.
    const voters = leadership === undefined ? faults.n - 1 : faults.n;
    return proposal !== null && prepares.count(proposal.view, proposal.digest) >= voters;
  }

  receive(from: ReplicaId, message: Message): boolean {
    switch (message.kind) {
      case MessageKind.PbftPrepare:
      case MessageKind.PbftCommit:
        this.#onVote(from, message as Vote);
        return true;
      case MessageKind.PbftDecided:
        this.#onDecided(from, message as Vote);
        return true;
      case MessageKind.CommitStatement:
        this.#statements.onStatement(message as CommitStatement);
        return true;
      case MessageKind.FetchStatement:
        this.#statements.onFetch(from, message as FetchStatement);
        return true;
      default:
        return false;
    }
  }

  /**
   * Whether a proposal may be pre-prepared, given the limit on digests per slot in PBFT's set `Q`. The limit
   * affects only liveness: condition A2 of the view change gets harder to meet (pbft.md 7).
   */
  mayAccept({ preprepared }: Slot, { digest }: Proposal): boolean {
    return preprepared.size < DIGESTS_PER_SLOT_MAX || preprepared.has(digest);
  }

  /**
   * Figure 5, D-Prepare and O-Prepare: records the proposal as pre-prepared (PBFT's set `Q`); a backup then sends its
   * Prepare (pbft.md 3).
   */
  onAccepted(slot: Slot, proposal: Proposal): void {
    slot.preprepared.set(proposal.digest, proposal.view);
    if (!this.#instance.leads(slot.seq)) this.#sendPrepare(slot, proposal);
    this.#checkPrepared(slot);
  }

  onCertified(slot: Slot): void {
    this.#checkPrepared(slot);
  }

  onEntered(slot: Slot): void {
    this.#checkPrepared(slot);
    this.#checkCommitted(slot);
  }

  /**
   * After a restart, restores the prepared and pre-prepared digests (PBFT's sets `P` and `Q`) from this
   * replica's last logged view change.
   */
  restoreViews(own: PbftViewChange): void {
    const { slots } = this.#instance;
    for (const prepared of own.prepared) {
      if (slots.contains(prepared.seq)) slots.obtain(prepared.seq).prepared = prepared;
    }
    for (const { seq, digest, view } of own.preprepared) {
      if (slots.contains(seq)) slots.obtain(seq).preprepared.set(digest, view);
    }
  }

  restoreProposal({ preprepared }: Slot, { digest, view }: Proposal): void {
    const before = preprepared.get(digest);
    if (before === undefined || before < view) preprepared.set(digest, view);
  }

  restore(slot: Slot, message: Message): void {
    if (message instanceof PreparedCertificate) {
      if (slot.prepared === null || slot.prepared.view < message.view) slot.prepared = message;
    } else if (message instanceof Vote && message.kind === MessageKind.PbftDecided) {
      slot.decision = message.digest;
    }
  }

  /** Resends this replica's votes of the current view after a restart. */
  repeat(slot: Slot): void {
    const { proposal, prepared, decision } = slot;
    const { view } = this.#instance;
    if (proposal?.view === view && slot.accepted && slot.seq > this.#instance.standing.maximum) {
      const said = decision === null || (prepared?.view === view && prepared.digest === proposal.digest);
      if (said && !this.#instance.leads(slot.seq)) this.#sendPrepare(slot, proposal);
    }
    if (prepared !== null && prepared.view === view) this.#sendCommit(slot, prepared);
  }

  // In the signature variant, a vote counts for its signer, whichever replica relayed it.
  #onVote(from: ReplicaId, vote: Vote): void {
    const { slots, low, view, active } = this.#instance;
    if (vote.seq <= low) return; // A stable checkpoint covers the slot.
    // A vote above the window is not misbehaviour: the sender may have a newer stable checkpoint.
    if (!slots.contains(vote.seq)) return this.#enclosing.pursue(vote.seq);
    const sender = this.#authentication === "mac" ? from : (openShare(vote.share)?.signer ?? from);
    if (vote.view > view || (vote.view === view && !active)) this.#enclosing.ahead(from, vote.view);
    // Commits of any view count, so a replica that left its view alone still learns the decisions.
    if (vote.kind === MessageKind.PbftCommit) return this.#onCommit(sender, slots.obtain(vote.seq), vote);
    if (vote.view < view) return; // Only a Prepare of the current view can lead to a Commit.
    const slot = slots.obtain(vote.seq);
    this.#onPrepare(sender, slot, vote);
  }

  #onPrepare(sender: ReplicaId, slot: Slot, vote: Vote): void {
    invariant(vote.seq === slot.seq, "a vote counts in its own slot");
    invariant(vote.view >= this.#instance.view, "a Prepare of a view that was left does not count");
    const { context } = this.#instance;
    const { port } = context;
    // The pre-prepare counts as the primary's Prepare (pbft.md 12.4). With several leaders, the slot's leader
    // may not be known yet, so no sender is rejected.
    const isPrimary = sender === this.#instance.primaryOf(vote.view);
    if (isPrimary && context.leadership === undefined) return port.report(sender, Misbehaviour.NotForUs);
    const counted = slot.prepares.add(sender, vote);
    if (counted === "conflict") return port.report(sender, Misbehaviour.Equivocation);
    if (counted === "known") return;
    this.#showHeaderOnMismatch(sender, slot, vote);
    this.#noticeExistence(slot);
    this.#checkPrepared(slot);
  }

  /**
   * Sends the proposal's header to a replica that voted for another digest. Unless that replica lies, it can
   * then prove that the primary equivocated.
   */
  #showHeaderOnMismatch(sender: ReplicaId, { proposal }: Slot, { view, digest }: Vote): void {
    if (proposal === null || proposal.view !== view || proposal.digest === digest) return;
    if (proposal.certificate.length > 0 && !this.#instance.leads(proposal.seq)) {
      this.#instance.context.port.send(sender, proposal.header());
    }
  }

  #onCommit(sender: ReplicaId, slot: Slot, vote: Vote): void {
    invariant(vote.seq === slot.seq, "a vote counts in its own slot");
    const counted = slot.commits.add(sender, vote);
    if (counted === "conflict") return this.#instance.context.port.report(sender, Misbehaviour.Equivocation);
    if (counted === "known") return;
    if (vote.view >= this.#instance.view) this.#noticeExistence(slot);
    if (this.#authentication === "signature") this.#statements.onSignedCommit(slot, vote);
    this.#checkCommitted(slot);
  }

  /** Decides once `f + 1` replicas, and so a correct one, report the same decision (pbft.md 12.5). */
  #onDecided(from: ReplicaId, claim: Vote): void {
    const { slots, low, context } = this.#instance;
    if (claim.view !== 0 || claim.seq <= low) return;
    if (!slots.contains(claim.seq)) return this.#enclosing.pursue(claim.seq);
    const slot = slots.obtain(claim.seq);
    if (slot.decision !== null || slot.claims.add(from, claim) !== "counted") return;
    const agreed = slot.claims.reached(context.faults.oneCorrect);
    if (agreed !== null) this.#decide(slot, { digest: agreed.digest, view: null });
    else this.#enclosing.pursue(claim.seq);
  }

  #sendPrepare(slot: Slot, proposal: Proposal): void {
    invariant(slot.accepted, "a proposal is accepted, and so logged, before its Prepare");
    invariant(!this.#instance.leads(slot.seq), "a proposal stands for its leader's Prepare");
    this.#voteSender.cast(MessageKind.PbftPrepare, proposal, (vote) => {
      slot.ownPrepare = vote;
      slot.prepares.add(this.#instance.self, vote);
      this.#checkPrepared(slot);
    });
  }

  /** Figure 5, D-Commit and O-Commit: with a quorum of Prepares, persists the certificate and sends the Commit. */
  #checkPrepared(slot: Slot): void {
    const { context, view, votes } = this.#instance;
    const { proposal } = slot;
    if (!votes || !slot.accepted || proposal === null || proposal.view !== view) return;
    if (proposal.certificate.length === 0 || (slot.prepared !== null && slot.prepared.view >= view)) return;
    if (!this.#hasPrepares(slot, proposal)) return;
    slot.prepared = this.#authentication === "mac" ? claimPrepared(proposal) : provePrepared(slot, proposal);
    context.port.persist(slot.seq, slot.prepared);
    this.#sendCommit(slot, slot.prepared);
  }

  /**
   * Whether a quorum has prepared, counting the proposal as the leader's Prepare. With several leaders, an
   * explicit Prepare of the leader may have been counted before the slot's leader was known, and must not
   * count twice.
   */
  #hasPrepares({ seq, prepares }: Slot, { view, digest }: Proposal): boolean {
    const { faults, leadership } = this.#instance.context;
    if (leadership === undefined) return prepares.count(view, digest) >= faults.quorumBeside(1);
    const vote = new Vote({ kind: MessageKind.PbftPrepare, view, seq, digest, share: NOTHING });
    prepares.add(this.#instance.leaderOf(seq), vote);
    return prepares.count(view, digest) >= faults.quorum;
  }

  #sendCommit(slot: Slot, subject: SlotDigest): void {
    invariant(slot.prepared?.view === this.#instance.view, "a Commit needs a slot prepared in this view");
    this.#voteSender.cast(MessageKind.PbftCommit, subject, (vote) => {
      slot.ownCommit = vote;
      slot.commits.add(this.#instance.self, vote);
      this.#statements.onCommitSent(slot, vote);
      this.#checkCommitted(slot);
    });
  }

  /**
   * Figure 5, the end of D-Commit and O-Commit: decides a slot that has a quorum of Commits. This replica need not
   * have prepared the slot itself, because `f + 1` correct replicas have (pbft.md 4).
   */
  #checkCommitted(slot: Slot): void {
    if (slot.decision !== null) return;
    const agreed = slot.commits.reached(this.#instance.context.faults.quorum);
    if (agreed !== null) this.#decide(slot, agreed);
  }

  #decide(slot: Slot, decided: Decided): void {
    invariant(slot.decision === null, "votes decide a slot once");
    this.#enclosing.decide(slot, decided, claimOf(slot.seq, decided.digest));
  }

  /**
   * Reports the slot as in use only after `f + 1` votes, which prove that a correct replica has the proposal.
   * With fewer votes the slot is only fetched, so faulty voters cannot get the primary suspected (dqbft.md
   * H22).
   */
  #noticeExistence(slot: Slot): void {
    if (slot.proposal?.view === this.#instance.view) return;
    const { oneCorrect } = this.#instance.context.faults;
    if (Math.max(slot.prepares.size, slot.commits.size) >= oneCorrect) this.#enclosing.see(slot.seq);
    else this.#enclosing.pursue(slot.seq);
  }
}

function claimPrepared({ view, seq, digest }: Proposal): PreparedCertificate {
  return new PreparedCertificate({ view, seq, digest, extension: 0, certificate: NOTHING, votes: [] });
}

function provePrepared(slot: Slot, proposal: Proposal): PreparedCertificate {
  const votes = slot.prepares.supporting(proposal.digest, proposal.view).map(([signer, vote]) => {
    const signature = openShare(vote.share)?.signature ?? NOTHING;
    return { signer, signature };
  });
  return new PreparedCertificate({ ...proposal, votes });
}
