import { pullPause } from "@destiny/core/agreement/shared/pull-pause";
import { UntrustedTimer } from "@destiny/core/agreement/shared/timers";
import type { Instance } from "@destiny/core/agreement/shared/untrusted/instance";
import type { Around } from "@destiny/core/agreement/shared/untrusted/phase";
import type { Votes } from "@destiny/core/agreement/shared/votes";
import type { Share } from "@destiny/core/effects/effects";
import {
  type Digest,
  type Micros,
  peersOf,
  type ReplicaId,
  type SequenceNumber,
  type TimerId,
  type View,
} from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { Certificate, MessageKind, type SlotDigest, type Vote } from "@destiny/core/wire/peers/messages";
import { fastClaim, preparedClaim, proposalClaim } from "./claims.ts";
import { collectorsOf } from "./collectors.ts";
import type { SbftShare } from "./messages.ts";
import { type Patience, patienceOf } from "./patience.ts";
import { Collection, type Combination, type Slot } from "./slot.ts";

/** The core has no clock, so a collector measures time in ticks. This many are one pull delay. */
const TICKS_PER_PULL = 16;

/** The time since a slot's first share. */
interface Stopwatch {
  elapsed: Micros;
  /** The end of the wait for the fast path; null until a quorum's shares are here. */
  deadline: Micros | null;
}

/** Callbacks for the certificates that this collector builds. */
export interface CollectingEvents {
  /** Called when this collector has built and broadcast a prepare certificate. */
  prepared(prepare: Certificate): void;
  /** Called when this collector has built and broadcast the proof that decides a slot. */
  decided(slot: Slot, proof: Certificate): void;
}

/**
 * The collector's role: combines shares into certificates, on the fast path if enough shares arrive in time
 * and otherwise on the slow path (sbft.md 4).
 */
export class Collecting {
  /** The enclosing agreement instance, which tracks the slots in use and catches up with peers. */
  readonly #enclosing: Around<Slot>;
  readonly #instance: Instance<Slot>;
  readonly #events: CollectingEvents;
  readonly #patience: Patience;
  /** A stopwatch outlasts a decision on the slow path, to show whether further peers are late. */
  readonly #stopwatches = new Map<Slot, Stopwatch>();
  #isTimerSet = false;

  constructor(enclosing: Around<Slot>, events: CollectingEvents) {
    this.#enclosing = enclosing;
    this.#instance = enclosing.instance;
    this.#patience = patienceOf(enclosing.instance.context);
    this.#events = events;
  }

  onShare(from: ReplicaId, message: SbftShare): void {
    const slot = this.#slotOf(from, message);
    if (slot === null) return;
    slot.collection ??= new Collection();
    const counted = slot.collection.shares.add(from, message);
    if (counted === "conflict") return this.#reportMisbehaviour(from, Misbehaviour.Equivocation);
    // A repeated share means that the sender has not learned the decision.
    if (counted === "known") return this.#sendProof(from, slot);
    if (slot.proof !== null || message.view < this.#instance.view) return;
    this.#timeShare(from, slot, slot.collection.shares.count(message.view, message.digest));
    this.#sendHeaderIfDifferent(from, slot, message);
    this.#noteSlotInUse(slot, slot.collection);
    this.#addOwnShare(slot, slot.collection);
    this.collect(slot);
  }

  /** Whether this collector has been silent or late, so that the primary should collect its slots too. */
  isUnreliable(collector: ReplicaId): boolean {
    return this.#instance.context.silent.has(collector) || this.#patience.late.has(collector);
  }

  /**
   * Marks a silent collector as late when another replica has decided its slot on the slow path. Silence alone
   * is not enough: a busy collector may be overdue, and its mark would take all slots off the fast path.
   */
  onDecided(slot: Slot, { kind }: Certificate): void {
    const first = this.#firstCollectorOf(slot);
    if (kind === MessageKind.SbftFast) this.#stopwatches.delete(slot);
    else if (this.#instance.context.silent.has(first)) this.#patience.late.add(first);
    this.#stopTimerIfIdle();
  }

  #firstCollectorOf({ seq }: Slot): ReplicaId {
    return collectorsOf(this.#instance.context, this.#instance.view, seq)[0] ?? 0;
  }

  /** The least time between retries. Two of them cover a quorum time and the wait for the fast path. */
  get retryDelay(): Micros {
    return Math.ceil(2 * this.#patience.quorumTime);
  }

  /**
   * Starts an undecided slot's stopwatch, and clears the late mark of a peer whose share has come within the
   * wait and before the slow path's end. The primary's share clears no mark: it travels with the proposal.
   */
  #timeShare(from: ReplicaId, slot: Slot, shareCount: number): void {
    if (shareCount === 1) this.#stopwatchOf(slot, 0);
    if (this.#stopwatches.has(slot) && from !== this.#instance.primary) this.#patience.late.delete(from);
  }

  /** The slot's running stopwatch, or a new one that begins at `elapsed`. */
  #stopwatchOf(slot: Slot, elapsed: Micros): Stopwatch {
    const stopwatch = this.#stopwatches.get(slot) ?? { elapsed, deadline: null };
    this.#stopwatches.set(slot, stopwatch);
    this.#startTimer();
    return stopwatch;
  }

  /**
   * Adds the primary's own share when peers send it theirs. The primary may not know yet that the slot's
   * collector is late, and so may not have given its share to itself.
   */
  #addOwnShare({ vote }: Slot, { shares }: Collection): void {
    const { isPrimary, self, view } = this.#instance;
    if (isPrimary && vote?.view === view) shares.add(self, vote);
  }

  /**
   * Sends the proposal's header to a replica that voted for another digest. Unless that replica lies, it can
   * then prove that the primary equivocated. This replica's own vote differs only after disk corruption.
   */
  #sendHeaderIfDifferent(from: ReplicaId, { proposal }: Slot, { view, digest }: SbftShare): void {
    const { self, isPrimary, context } = this.#instance;
    if (from === self || proposal === null || proposal.view !== view || proposal.digest === digest) return;
    if (proposal.certificate.length > 0 && !isPrimary) context.port.send(from, proposal.header());
  }

  onCommitShare(from: ReplicaId, vote: Vote): void {
    const slot = this.#slotOf(from, vote);
    if (slot === null) return;
    slot.collection ??= new Collection();
    const counted = slot.collection.commits.add(from, vote);
    if (counted === "conflict") return this.#reportMisbehaviour(from, Misbehaviour.Equivocation);
    if (counted === "counted") this.#combineCommits(slot, slot.collection);
  }

  /** Builds the fast path proof or the prepare certificate if the shares allow it. */
  collect(slot: Slot): void {
    const { view, active, context } = this.#instance;
    const { collection, seq } = slot;
    if (!active || slot.proof !== null || collection === null || !this.#isTurnToCollect(slot)) return;
    const agreed = collection.shares.reached(context.faults.quorum, view);
    if (agreed === null) return;
    const subject = { view, seq, digest: agreed.digest };
    if (this.#combineFast(slot, collection, subject)) return;
    if (collection.prepareCertificate?.view === view) return;
    if (this.#mayStartSlowPath(slot, collection)) this.#combinePrepare(slot, collection, subject);
  }

  /** Rebroadcasts the prepare certificate that this collector built for a stalled slot. */
  repeat({ collection }: Slot): void {
    const { view, context } = this.#instance;
    if (collection?.prepareCertificate?.view === view) context.port.broadcast(collection.prepareCertificate);
  }

  /** Stops waiting for fast path shares, because their view has ended. */
  restart(): void {
    this.#stopwatches.clear();
    this.#stopTimerIfIdle();
  }

  /** Advances the stopwatches by one tick. Ignores timers other than `UntrustedTimer.FastPath`. */
  onTimer(timer: TimerId): void {
    if (timer !== UntrustedTimer.FastPath) return;
    this.#isTimerSet = false;
    for (const [slot, stopwatch] of this.#stopwatches) {
      const { elapsed, deadline } = stopwatch;
      stopwatch.elapsed += this.#tick;
      // A quorum is timed for one retry's pause at most, which bounds the wait.
      if (elapsed <= (deadline ?? pullPause(this.#instance.context, 0))) continue;
      this.#stopwatches.delete(slot);
      if (deadline !== null && slot.collection !== null) this.#giveUp(slot, slot.collection);
    }
    if (this.#stopwatches.size > 0) this.#startTimer();
  }

  /** Ends the wait. Only the first collector must get all shares, so another one marks only it as late. */
  #giveUp(slot: Slot, collection: Collection): void {
    const { self, faults } = this.#instance.context;
    const first = this.#firstCollectorOf(slot);
    const awaited = first === self ? peersOf(self, faults.n) : [first];
    for (const peer of awaited) if (!collection.shares.has(peer)) this.#patience.late.add(peer);
    this.#startSlowPath(slot, collection);
  }

  /** Stops waiting for the fast path and starts the slow path. */
  #startSlowPath(slot: Slot, collection: Collection): void {
    collection.slowPathView = this.#instance.view;
    this.collect(slot);
  }

  /** The slot of a vote, or null outside the window. Asks a sender in a later view for its NewView. */
  #slotOf(from: ReplicaId, { seq, view }: { seq: SequenceNumber; view: number }): Slot | null {
    const { slots, low, active } = this.#instance;
    if (seq <= low) return null;
    if (!slots.contains(seq)) {
      // This is not misbehaviour: the sender may have a newer stable checkpoint.
      this.#enclosing.pursue(seq);
      return null;
    }
    const ahead = view > this.#instance.view || (view === this.#instance.view && !active);
    if (ahead) this.#enclosing.ahead(from, view);
    return slots.obtain(seq);
  }

  #sendProof(to: ReplicaId, { proof }: Slot): void {
    if (proof !== null && to !== this.#instance.self) this.#instance.context.port.send(to, proof);
  }

  /**
   * Reports the slot as in use only after `f + 1` shares, which prove that a correct replica has the
   * proposal. With fewer shares the slot is only fetched, so faulty voters cannot get the primary suspected
   * (dqbft.md H22).
   */
  #noteSlotInUse({ proposal, seq }: Slot, { shares }: Collection): void {
    if (proposal?.view === this.#instance.view) return;
    if (shares.size >= this.#instance.context.faults.oneCorrect) this.#enclosing.see(seq);
    else this.#enclosing.pursue(seq);
  }

  /**
   * Whether this replica may combine shares now. The fallback collectors (ranks 1 to c) act only after a
   * delay that grows with the rank (sbft.md 1).
   */
  #isTurnToCollect({ seq, age }: Slot): boolean {
    const { context, self, view } = this.#instance;
    const rank = collectorsOf(context, view, seq).indexOf(self);
    return rank < 1 || rank > context.faults.c || age > rank;
  }

  /** Starts combining the fast path proof if enough shares are present, and returns whether they are. */
  #combineFast(slot: Slot, collection: Collection, subject: SlotDigest): boolean {
    const { context, jobs } = this.#instance;
    const shares = sharesOf(collection.shares, subject, collection.fast, ({ fast }) => fast);
    if (shares.length < context.faults.fastQuorum) return false;
    if (collection.fast.view === subject.view) return true;
    collection.fast.view = subject.view;
    jobs.combineFrom(collection.fast, fastClaim(context.instance, subject), shares, (aggregate) => {
      if (slot.proof !== null) return;
      if (aggregate !== null) return this.#publishProof(slot, MessageKind.SbftFast, subject, aggregate);
      if (subject.view === this.#instance.view) this.#startSlowPath(slot, collection);
    });
    return true;
  }

  #mayStartSlowPath(slot: Slot, collection: Collection): boolean {
    if (collection.slowPathView === this.#instance.view) return true;
    const stopwatch = this.#stopwatchOf(slot, pullPause(this.#instance.context, 0));
    if (stopwatch.deadline === null) this.#patience.measure(stopwatch.elapsed);
    stopwatch.deadline ??= stopwatch.elapsed + this.#patience.wait;
    return this.#needsLateReplica(collection, this.#firstCollectorOf(slot));
  }

  /** Whether the fast path needs the share of a late replica, or of the slot's silent first collector. */
  #needsLateReplica({ shares }: Collection, first: ReplicaId): boolean {
    const { faults, silent } = this.#instance.context;
    const { late } = this.#patience;
    let missing = 0;
    for (const peer of silent.has(first) ? new Set(late).add(first) : late)
      if (!shares.has(peer)) missing += 1;
    return faults.n - missing < faults.fastQuorum;
  }

  #combinePrepare(slot: Slot, collection: Collection, subject: SlotDigest): void {
    const { prepare } = collection;
    const { context, jobs } = this.#instance;
    const shares = sharesOf(collection.shares, subject, prepare, ({ share }) => share);
    if (prepare.view === subject.view || shares.length < context.faults.quorum) return;
    prepare.view = subject.view;
    jobs.combineFrom(prepare, proposalClaim(context.instance, subject), shares, (aggregate) => {
      if (slot.proof !== null || subject.view !== this.#instance.view) return;
      if (aggregate === null) return this.collect(slot);
      collection.prepareCertificate = certificate(MessageKind.SbftPrepare, subject, aggregate);
      context.port.broadcast(collection.prepareCertificate);
      this.#events.prepared(collection.prepareCertificate);
    });
  }

  /** Builds the slow path proof once a quorum has sent commit shares in one view, whichever view that is. */
  #combineCommits(slot: Slot, collection: Collection): void {
    const { commit, commits } = collection;
    const { context, jobs } = this.#instance;
    const agreed = slot.proof === null ? commits.reached(context.faults.quorum) : null;
    if (agreed === null) return;
    const { view, digest } = agreed;
    const subject = { view, seq: slot.seq, digest };
    const shares = sharesOf(commits, subject, commit, ({ share }) => share);
    if (commit.view === view || shares.length < context.faults.quorum) return;
    commit.view = view;
    jobs.combineFrom(commit, preparedClaim(context.instance, subject), shares, (aggregate) => {
      if (slot.proof !== null) return;
      if (aggregate === null) return this.#combineCommits(slot, collection);
      this.#publishProof(slot, MessageKind.SbftSlow, subject, aggregate);
    });
  }

  #publishProof(slot: Slot, kind: MessageKind, subject: SlotDigest, aggregate: Uint8Array): void {
    const proof = certificate(kind, subject, aggregate);
    this.#instance.context.port.broadcast(proof);
    this.#events.decided(slot, proof);
  }

  #reportMisbehaviour(peer: ReplicaId, reason: Misbehaviour): void {
    this.#instance.context.port.report(peer, reason);
  }

  #startTimer(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.#instance.context.port.setTimer(UntrustedTimer.FastPath, this.#tick);
  }

  get #tick(): Micros {
    return Math.ceil(this.#instance.context.parameters.pullDelay / TICKS_PER_PULL);
  }

  #stopTimerIfIdle(): void {
    if (!this.#isTimerSet || this.#stopwatches.size > 0) return;
    this.#isTimerSet = false;
    this.#instance.context.port.cancelTimer(UntrustedTimer.FastPath);
  }
}

function certificate(
  kind: MessageKind,
  { view, seq, digest }: SlotDigest,
  aggregate: Uint8Array,
): Certificate {
  return new Certificate({ kind, view, seq, digest, extension: 0, aggregate });
}

/**
 * The shares for one view and digest, without those that `combination` has found invalid. `of`
 * selects the fast or the slow path's share from a vote.
 */
function sharesOf<Ballot extends { readonly view: View; readonly digest: Digest }>(
  votes: Votes<Ballot>,
  { digest, view }: SlotDigest,
  combination: Combination,
  of: (vote: Ballot) => Uint8Array,
): Share[] {
  return votes
    .supporting(digest, view)
    .filter(([signer]) => !combination.isCulprit(signer))
    .map(([signer, vote]) => ({ signer, share: of(vote) }));
}
