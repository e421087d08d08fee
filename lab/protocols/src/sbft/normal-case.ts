import { sendProposal } from "@destiny/core/agreement/shared/catch-up";
import type { Instance } from "@destiny/core/agreement/shared/untrusted/instance";
import type { Around, Phase } from "@destiny/core/agreement/shared/untrusted/phase";
import type { Micros, ReplicaId, SequenceNumber, TimerId } from "@destiny/core/kernel/ids";
import {
  Certificate,
  type Evidence,
  type Message,
  MessageKind,
  NOTHING,
  type Proposal,
  Pull,
  type Vote,
} from "@destiny/core/wire/peers/messages";
import { Collecting } from "./collecting.ts";
import { collectorsOf } from "./collectors.ts";
import { SbftShare, type SbftViewChange } from "./messages.ts";
import type { Slot } from "./slot.ts";
import { SbftChanges } from "./view-changes.ts";
import { Voting } from "./voting.ts";

/**
 * SBFT's voting phase (sbft.md 4). `Voting` signs shares for an accepted proposal, and `#sendVote` sends them
 * to the collectors. On the fast path, `Collecting` combines them directly into a proof. On the slow path it
 * broadcasts a prepare certificate, `Voting` answers with commit shares, and these make the proof. Either
 * proof decides the slot in `#decide`.
 */
export class NormalCase implements Phase<Slot, SbftViewChange> {
  readonly changes: SbftChanges;
  readonly votesAreLogged: boolean = true;
  /**
   * A retry marks the collector as silent, so the primary collects its slots too. So a slot of a busy
   * instance waits two whole ticks for its first retry, as a single slot does.
   */
  readonly countsWholeTicks: boolean = true;
  /** The enclosing agreement instance, which tracks the slots in use and catches up with peers. */
  readonly #enclosing: Around<Slot>;
  readonly #instance: Instance<Slot>;
  readonly #voting: Voting;
  readonly #collecting: Collecting;

  constructor(enclosing: Around<Slot>) {
    this.#enclosing = enclosing;
    this.#instance = enclosing.instance;
    this.changes = new SbftChanges(enclosing.instance);
    this.#collecting = new Collecting(enclosing, {
      prepared: (prepare) => this.#voting.onPrepare(this.#instance.self, prepare),
      decided: (slot, proof) => this.#decide(slot, proof),
    });
    this.#voting = new Voting(enclosing, {
      voted: (slot) => this.#sendVote(slot),
      committed: (to, vote) => {
        if (to === this.#instance.self) this.#collecting.onCommitShare(to, vote);
        else this.#instance.context.port.send(to, vote);
      },
    });
  }

  get retryDelay(): Micros {
    return this.#collecting.retryDelay;
  }

  receive(from: ReplicaId, message: Message): boolean {
    switch (message.kind) {
      case MessageKind.SbftShare:
        this.#collecting.onShare(from, message as SbftShare);
        return true;
      case MessageKind.SbftCommitShare:
        this.#collecting.onCommitShare(from, message as Vote);
        return true;
      case MessageKind.SbftPrepare:
        this.#voting.onPrepare(from, message as Certificate);
        return true;
      case MessageKind.SbftFast:
      case MessageKind.SbftSlow:
        this.#onProof(from, message as Certificate);
        return true;
      default:
        return false;
    }
  }

  /** Called when one of the instance's timers has expired. */
  expire(timer: TimerId): void {
    this.#collecting.onTimer(timer);
  }

  mayAccept(): boolean {
    return true;
  }

  onAccepted(slot: Slot, proposal: Proposal): void {
    this.#voting.vote(slot, proposal);
  }

  onCertified(): void {}

  onEntered(slot: Slot): void {
    slot.waitingCollectors.clear();
    this.#collecting.collect(slot);
  }

  /**
   * Marks the abandoned primaries as silent, so they are presumed to be slow collectors until they respond.
   */
  onLeft(): void {
    const { standing, view, self, context } = this.#instance;
    for (const over of [standing.view, view - 1]) {
      const primary = this.#instance.primaryOf(over);
      if (primary !== self) context.silent.add(primary);
    }
    this.#collecting.restart();
  }

  certificate(seq: SequenceNumber): Evidence | null {
    const proof = this.#instance.slots.find(seq)?.proof ?? null;
    return proof === null ? null : { instance: this.#instance.context.instance, message: proof };
  }

  /**
   * Answers a Pull with the proposal (if `values`) and the proof. Without a proof, sends this replica's
   * shares, because the requester may be a collector. Returns the number of value bytes sent.
   */
  answer(to: ReplicaId, slot: Slot, values: boolean): number {
    const { port } = this.#instance.context;
    const { decision, proposal, proof, vote } = slot;
    const wanted = decision === null ? proposal : (slot.body(decision) ?? proposal);
    const bytes = values ? sendProposal(port, to, wanted) : 0;
    if (proof !== null) port.send(to, proof);
    else if (vote?.view === this.#instance.view) port.send(to, vote);
    return bytes;
  }

  /**
   * Retries a stalled slot by sending a Pull and the shares, first to the collectors and the primary, then to
   * all replicas: faulty collectors may have served every replica but one.
   */
  help(slot: Slot, age: number): void {
    const { context, view, self } = this.#instance;
    const { proof, proposal, seq, vote } = slot;
    const { port } = context;
    const needsValue = proof !== null || proposal === null || proposal.value === null;
    const pull = new Pull(seq, seq, needsValue);
    const collectors = collectorsOf(context, view, seq);
    if (proof !== null) return port.broadcast(pull);
    const voted = vote?.view === view ? vote : null;
    const [first] = collectors;
    if (voted !== null && first !== undefined && first !== self) context.silent.add(first);
    if (age > 1) {
      if (voted !== null) port.broadcast(voted);
      port.broadcast(pull);
    } else for (const to of collectors) this.#sendPullAndVote(to, pull, voted);
    this.#broadcastHeader(proposal);
    this.#collecting.collect(slot);
    this.#collecting.repeat(slot);
  }

  restoreViews({ slots }: SbftViewChange): void {
    const ring = this.#instance.slots;
    for (const { seq, slow, fast } of slots) {
      if (!ring.contains(seq)) continue;
      const slot = ring.obtain(seq);
      if (slow !== null) {
        const fields = { ...slow, kind: MessageKind.SbftPrepare, seq, extension: 0 };
        restorePrepared(slot, new Certificate(fields));
      }
      // The slow path share is not restored, because the vote's view has ended.
      if (fast !== null) restoreVote(slot, new SbftShare({ ...fast, seq, fast: fast.share, share: NOTHING }));
    }
  }

  restoreProposal(): void {}

  restore(slot: Slot, message: Message): void {
    if (message instanceof SbftShare) restoreVote(slot, message);
    if (!(message instanceof Certificate)) return;
    if (message.kind === MessageKind.SbftPrepare) restorePrepared(slot, message);
    else {
      slot.proof = message;
      slot.decision = message.digest;
      slot.decidedIn = message.view;
    }
  }

  repeat(slot: Slot): void {
    const { proposal, proof, accepted, vote } = slot;
    const { view, votes } = this.#instance;
    if (proof !== null || !votes || !accepted || proposal?.view !== view) return;
    if (vote?.view === view) this.#sendVote(slot);
    else this.#voting.vote(slot, proposal);
  }

  /**
   * Handles the certificate that decides a slot. Its view does not matter: a decision is final (sbft.md
   * 10.7).
   */
  #onProof(from: ReplicaId, proof: Certificate): void {
    const { slots, low, view, context } = this.#instance;
    if (proof.seq <= low) return;
    if (proof.view > view) this.#enclosing.ahead(from, proof.view);
    if (!slots.contains(proof.seq)) return this.#enclosing.pursue(proof.seq);
    if (proof.view === view) context.silent.delete(from);
    this.#decide(slots.obtain(proof.seq), proof);
  }

  #decide(slot: Slot, proof: Certificate): void {
    if (slot.proof !== null) return;
    slot.proof = proof;
    this.#collecting.onDecided(slot, proof);
    this.#enclosing.decide(slot, proof, proof);
  }

  /**
   * Sends the shares to the c + 1 collectors, and also to the primary if the first collector is silent or
   * late.
   */
  #sendVote(slot: Slot): void {
    const { context, view } = this.#instance;
    const collectors = collectorsOf(context, view, slot.seq);
    const late = this.#collecting.isUnreliable(collectors[0] ?? 0);
    for (const to of late ? collectors : collectors.slice(0, -1)) this.#sendPullAndVote(to, null, slot.vote);
  }

  #sendPullAndVote(to: ReplicaId, pull: Pull | null, vote: SbftShare | null): void {
    const { context, self } = this.#instance;
    if (to !== self && pull !== null) context.port.send(to, pull);
    if (vote === null) return;
    if (to === self) this.#collecting.onShare(self, vote);
    else context.port.send(to, vote);
  }

  /** The primary rebroadcasts its proposal's header, so that replicas that lack the proposal pull it. */
  #broadcastHeader(proposal: Proposal | null): void {
    const { isPrimary, view, context } = this.#instance;
    if (!isPrimary || proposal === null || proposal.view !== view || proposal.certificate.length === 0)
      return;
    context.port.broadcast(proposal.header());
  }
}

function restorePrepared(slot: Slot, prepared: Certificate): void {
  if (slot.prepared === null || slot.prepared.view < prepared.view) slot.prepared = prepared;
}

function restoreVote(slot: Slot, vote: SbftShare): void {
  if (slot.vote === null || slot.vote.view < vote.view) slot.vote = vote;
}
