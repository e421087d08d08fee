import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { isUserSession } from "@destiny/core/wire/clients/client-id";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import { type PlainReply, type ProvenReply, RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import { ClosedError, SupersededError } from "../client-errors.ts";
import { type ReplyProof, toVerifiedReply } from "../proofs/verified-reply.ts";
import { Ranking } from "../ranking/ranking.ts";
import { Moves } from "./moving/moves.ts";
import type { CallQueue } from "./queue/call-queue.ts";
import { AwaitedProofs } from "./replies/awaited-proofs.ts";
import { Refusals } from "./replies/refusals.ts";
import { countPlainReply, startVerification } from "./replies/reply-checks.ts";
import { PastTimestamps } from "./requests/past-timestamps.ts";
import type { RequestSigner } from "./requests/request-signer.ts";
import type { SendWindow } from "./requests/send-window.ts";
import type { ProofJob, SessionOptions, SessionPort } from "./requests/session-port.ts";
import { SHORT_BYTES_MAX, type Submission } from "./requests/submission.ts";
import { Coordination } from "./sending/coordination.ts";
import { Credits } from "./sending/credits.ts";
import { Links } from "./sending/links.ts";
import { RequestSender } from "./sending/request-sender.ts";
import { Submissions } from "./sending/submissions.ts";

const KEY_USED_UP_MESSAGE = "this key has used up its timestamps: take another key";

/**
 * The client side of the protocol (DQBFT 3.2.6, linear-hybster.md 5) as a state machine without IO. The
 * driver passes in events with the current time, and the session acts through its {@link SessionPort}.
 * `advance` takes a bundle from the queue, if {@link Credits} allows that, signs it, and sends it to the
 * coordinator, which {@link Moves} chooses. `receive` passes a reply with a certificate to the port for verification, and
 * `verified` then settles the submission. A reply is accepted only with a valid certificate, from f + 1
 * replicas that agree, or from a replica that the port trusts.
 */
export class Session {
  /** The limits on the bytes in flight and on a bundle. The sessions of later epochs have the same object. */
  readonly window: SendWindow;
  readonly queue: CallQueue;
  readonly ranking: Ranking;
  readonly #options: SessionOptions;
  readonly #port: SessionPort;
  readonly #signer: RequestSigner;
  readonly #links: Links;
  readonly #submissions: Submissions;
  /** Tracks which replica is this client's coordinator, and a pending request for another one. */
  readonly #coordination: Coordination;
  readonly #sender: RequestSender;
  readonly #credits: Credits;
  readonly #moves: Moves;
  readonly #refusals: Refusals;
  readonly #awaitedProofs: AwaitedProofs;
  readonly #pastTimestamps: PastTimestamps;
  /** Short requests from before this time have waited for a failover, so their latency says nothing about the links. */
  #recoveredAt: Micros = 0;
  #closed = false;

  /** `from` is the client's queue, or the session whose submissions this one continues. */
  constructor(options: SessionOptions, signer: RequestSigner, port: SessionPort, from: CallQueue | Session) {
    this.#options = options;
    this.#port = port;
    this.#signer = signer;
    this.#links = new Links(options.faults.n, port);
    this.queue = from instanceof Session ? from.queue : from;
    this.#submissions =
      from instanceof Session ? from.#submissions.enter(options, this) : new Submissions(options, from, this);
    this.window = this.#submissions.window;
    this.ranking = new Ranking(options.faults.n, options.retryMicros);
    this.#coordination = new Coordination(options.faults, this.ranking);
    const parts = {
      options,
      port,
      signer,
      ranking: this.ranking,
      links: this.#links,
      submissions: this.#submissions,
      coordination: this.#coordination,
    };
    const sender = new RequestSender(parts);
    this.#sender = sender;
    this.#credits = new Credits(parts, this.queue);
    this.#moves = new Moves({ ...parts, sender, credits: this.#credits });
    this.#pastTimestamps = new PastTimestamps(options.faults, options.retryMicros);
    this.#refusals = new Refusals({ ...parts, sender, pastTimestamps: this.#pastTimestamps });
    this.#awaitedProofs = new AwaitedProofs(this.#submissions);
  }

  /** The replica that this client believes to be its coordinator; null until a replica has named one. */
  get coordinator(): ReplicaId | null {
    return this.#coordination.coordinator;
  }

  /** Opens the first links. Call it once. */
  start(now: Micros): void {
    // Requests that were signed in an earlier epoch are broadcast, because any replica can answer a request
    // that has already executed.
    this.#sender.askAll();
    if (this.#options.plainReplies) this.#links.dialAll();
    else this.#links.dial(this.#options.firstReplica);
    // A user's welcome may wait for a registration, which each further replica would submit again.
    this.#links.expectOneBy(now + (isUserSession(this.#signer.client) ? 3 : 1) * this.#options.retryMicros);
    this.advance(now);
  }

  /**
   * Ends this session and returns one for a later epoch. Only the submissions carry over, because replica ids
   * may change. The driver closes the old links, then starts the new session.
   */
  follow(options: SessionOptions): Session {
    this.#closed = true;
    return new Session(options, this.#signer, this.#port, this);
  }

  /** Asks to move to this coordinator, if the protocol allows that. Requests in flight are still answered. */
  prefer(replica: ReplicaId, now: Micros): void {
    if (this.#closed) return;
    this.#moves.preferences.prefer(replica, now);
    this.advance(now);
  }

  dialAll(): void {
    if (!this.#closed) this.#links.dialAll();
  }

  get isLinked(): boolean {
    return this.coordinator !== null && this.#links.isUp(this.coordinator);
  }

  /** Whether a call waits for this link. A coordinator that is back after an outage is enough while it serves. */
  awaitsLink(replica: ReplicaId, isCoordinatorBack: boolean): boolean {
    if (this.queue.isEmpty) return false;
    const needsOthers = this.isLinked
      ? this.#sender.asksAll || this.#moves.lacksCandidate
      : !isCoordinatorBack;
    const needsAll = this.#options.plainReplies || needsOthers;
    return needsAll || replica === (this.coordinator ?? replica) || !this.#links.isDown(replica);
  }

  describeLinks(): string {
    return `coordinator ${this.coordinator ?? "unknown"}; ${this.#links.describe()}`;
  }

  /** Rejects all pending submissions with {@link ClosedError}. */
  close(): void {
    this.#closed = true;
    this.queue.detach(this.#submissions);
    this.rejectAll(() => new ClosedError("the client was closed"));
  }

  /** Rejects all pending submissions. */
  rejectAll(error: (isSent: boolean) => Error): void {
    this.#submissions.rejectAll(error);
  }

  rejectUnsent(error: Error, hasLeft: (message: Uint8Array) => boolean): void {
    this.#submissions.rejectUnsent(error, hasLeft);
  }

  /** Called when a replica has proved its identity and has named this client's coordinator. */
  linkUp(replica: ReplicaId, coordinator: ReplicaId, now: Micros, roundTrip: Micros = 0): void {
    if (this.#closed) return;
    this.#links.set(replica, "up");
    this.ranking.onRoundTrip(replica, roundTrip);
    this.#credits.forget(replica);
    this.#onHint(replica, coordinator, now);
    if (replica === this.coordinator || this.#sender.asksAll) this.#sender.sendTo(replica);
    this.advance(now);
  }

  /**
   * Handles a replica's notice, which includes this client's latest used timestamp. If fewer than f + 1
   * replicas say that our next timestamp is used, the other replicas are asked too.
   */
  notice(replica: ReplicaId, notice: Notice, now: Micros): void {
    if (this.#closed) return;
    const { latest, assigns, queue, moveTo } = notice;
    this.#coordination.hintChoice(replica, assigns);
    if (queue !== undefined) this.#links.onReport(replica, queue);
    this.#sender.onNotice(replica, notice);
    this.#credits.onNotice(replica, notice, now);
    if (moveTo !== undefined && replica === this.coordinator) this.#moves.preferences.advised(moveTo, now);
    this.#pastTimestamps.record(replica, latest);
    this.#signer.timestamps.pass(this.#pastTimestamps.confirmed);
    if (latest >= this.#signer.timestamps.upcoming) this.#links.dialAll();
    this.advance(now);
  }

  /** Called when the link to a replica broke, or an attempt to open the link failed. */
  linkDown(replica: ReplicaId, now: Micros): void {
    if (this.#closed) return;
    this.#links.set(replica, "down");
    if (this.coordinator === null) this.#links.dialAll();
    this.#credits.forget(replica);
    this.advance(now);
  }

  /** Handles a reply or a refusal from a replica. */
  receive(replica: ReplicaId, reply: Reply, now: Micros): void {
    if (this.#closed) return;
    const submission = this.#submissions.byTimestamp(reply.timestamp);
    if (reply.client !== this.#signer.client) this.#port.report(replica, Misbehaviour.NotForUs);
    else if (reply.type === "refusal" && reply.code === RefusalCode.NoHome)
      this.#onNoHome(replica, reply.away);
    // A reply to a settled submission is not misbehaviour, because several replicas may answer.
    else if (submission !== undefined) this.#onReply(replica, reply, submission, now);
    this.advance(now);
  }

  /** Handles the result of {@link SessionPort.verify}: a certificate that proves the root, or null. */
  verified(job: ProofJob, aggregate: Uint8Array | null, now: Micros): void {
    if (this.#closed) return;
    job.submission.proofsUnderWay -= 1;
    const { reply, root, submission } = job;
    const { index, count, path, isJoined } = reply;
    if (aggregate === null) this.#port.report(job.from, Misbehaviour.BadCertificate);
    else if (this.#submissions.byTimestamp(reply.timestamp) === submission)
      this.#acceptReply(submission, reply, { root, aggregate, index, count, path, isJoined }, now);
    this.advance(now);
  }

  /**
   * Called when {@link SessionPort.verify} ended without a verdict. The replica is not blamed, and may send
   * its proof again.
   */
  verificationFailed({ submission, from }: ProofJob): void {
    submission.forgetProof(from);
  }

  /** Handles the timer requested by {@link SessionPort.wake}. Early or extra calls are harmless. */
  tick(now: Micros): void {
    if (this.#closed) return;
    if (this.queue.expire(this.#submissions, now)) this.#moves.onExpired();
    this.#links.tick(now);
    this.advance(now);
  }

  #onReply(replica: ReplicaId, reply: Reply, submission: Submission, now: Micros): void {
    if (reply.type !== "proven" && this.#awaitedProofs.has(submission)) return;
    if (reply.type === "refusal") {
      if (reply.code === RefusalCode.NotCoordinator) return this.#onHint(replica, reply.coordinator, now);
      return this.#refusals.onRefusal(replica, reply, submission);
    }
    if (!submission.matches(reply)) return this.#port.report(replica, Misbehaviour.WrongResult);
    submission.onReply(reply, replica === this.coordinator);
    if (reply.type === "proven") startVerification({ from: replica, reply, submission }, this.#port);
    else if (countPlainReply({ from: replica, reply, submission }, this.#port, this.#options))
      this.#onAgreedReply(submission, reply, now);
  }

  #onAgreedReply(submission: Submission, reply: PlainReply, now: Micros): void {
    const waits = !this.#options.plainReplies && this.#awaitedProofs.keep(submission, reply, now);
    if (!waits) this.#acceptReply(submission, reply, null, now);
    else if (submission.proofsUnderWay === 0) this.#sender.askForProof(submission);
  }

  /** Handles a replica's hint that `named` is our coordinator. */
  #onHint(from: ReplicaId, named: ReplicaId, now: Micros): void {
    if (named >= this.#options.faults.n) return this.#port.report(from, Misbehaviour.BadFrame);
    const left = this.coordinator;
    if (this.#coordination.hint(from, named)) {
      this.#links.dial(named);
      this.#sender.onMoved(named);
      this.#moves.onRedirected(left, now);
    } else if (from === this.coordinator) this.#sender.onRedirect(from);
  }

  /** A refusal that names no absent coordinator means that the request needs the other replicas. */
  #onNoHome(from: ReplicaId, away: readonly ReplicaId[] = []): void {
    this.#coordination.hintAway(from, away);
    if (away.length === 0) this.#sender.askAll();
    else if (from === this.coordinator) this.#sender.onRedirect(from);
  }

  #acceptReply(
    submission: Submission,
    reply: ProvenReply | PlainReply,
    proof: ReplyProof | null,
    now: Micros,
  ): void {
    if (this.#sender.asksAll || this.#coordination.hasMoved) this.#recoveredAt = now;
    // On full links every long request is that late. Without its latency, calls would be sent only to time out.
    if (submission.sentAt >= this.#recoveredAt || submission.bytes > SHORT_BYTES_MAX)
      this.window.onAnswered(submission, now);
    this.#credits.onAnswered(submission, now);
    this.#moves.onAnswered(submission, now, proof?.count ?? 1);
    if (this.#submissions.isOldest(submission)) {
      this.#sender.onServed();
      this.#coordination.served(submission.timestamp);
    }
    this.#signer.timestamps.accepted();
    const verified = toVerifiedReply(reply, proof);
    this.#submissions.accept(submission, this.#port.addLineage?.(verified) ?? verified, now);
  }

  #signAndSend(now: Micros): void {
    if (this.#sender.isPaused || this.#moves.isDraining) return this.#credits.want(0, now);
    for (const submission of this.#submissions.admit(this.#signer, this.#credits, now)) {
      // The coordinator's own credit ends the search for another coordinator.
      if (submission.heldMicros > 0 && this.#submissions.isOldest(submission)) this.#moves.endSearch(now);
      this.#sender.sendNew(submission);
    }
  }

  /** Runs at the end of each event. Signs and sends the submissions that may be sent, and sets the timer. */
  advance(now: Micros): void {
    if (this.#closed) return;
    this.#awaitedProofs.release(now, (submission, reply) => this.#acceptReply(submission, reply, null, now));
    this.#refusals.leapOver(this.#submissions.resolveSkipped());
    if (this.#signer.timestamps.exhausted)
      this.#submissions.rejectAll(() => new SupersededError(KEY_USED_UP_MESSAGE));
    const { timestamps } = this.#signer;
    const signs = timestamps.exhausted
      ? Number.POSITIVE_INFINITY
      : this.#pastTimestamps.signsAt(timestamps, now);
    const maySign = signs <= now;
    this.#sender.remind(now);
    if (maySign) this.#moves.complete(now);
    if (maySign) this.#signAndSend(now);
    const movesAt = maySign ? this.#moves.search(now) : signs;
    const creditsAt = this.#credits.advance(this.#moves.candidate, now);
    this.#sender.advance(now);
    const linksAt = Math.min(this.#links.at, this.#links.trim(this.#onlyLink(), now));
    const callsAt = Math.min(this.queue.expireAt, this.#awaitedProofs.at, this.#sender.at);
    const at = Math.min(movesAt, creditsAt, linksAt, callsAt);
    if (at !== Number.POSITIVE_INFINITY) this.#port.wake(at);
  }

  /** Returns the coordinator if no link to another replica is needed now; otherwise null. */
  #onlyLink(): ReplicaId | null {
    const needsOthers = this.#submissions.underWay && (this.#sender.asksAll || this.#coordination.hasMoved);
    return needsOthers || this.#options.plainReplies || this.#moves.isUnderWay ? null : this.coordinator;
  }
}
