import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { hasSession, isUserSession } from "@destiny/core/wire/client-id";
import type { Notice } from "@destiny/core/wire/client-link";
import { type PlainReply, type ProvenReply, RefusalCode, type Reply } from "@destiny/core/wire/reply";
import { ClosedError, SupersededError } from "../client-errors.ts";
import { type ReplyProof, toVerifiedReply } from "../proofs/verified-reply.ts";
import { Ranking } from "../ranking/ranking.ts";
import { AwaitedProofs } from "./awaited-proofs.ts";
import { Coordination } from "./coordination.ts";
import { CoordinatorChoice } from "./coordinator-choice.ts";
import { Links } from "./links.ts";
import { PastTimestamps } from "./past-timestamps.ts";
import type { CallQueue } from "./queue/call-queue.ts";
import { Refusals } from "./refusals.ts";
import { countPlainReply, startVerification } from "./reply-checks.ts";
import { RequestSender } from "./request-sender.ts";
import type { RequestSigner } from "./request-signer.ts";
import { Retries } from "./retries.ts";
import { BusyPause, RetrySchedule, RetryStep } from "./retry-schedule.ts";
import type { SendWindow } from "./send-window.ts";
import type { ProofJob, SessionOptions, SessionPort } from "./session-port.ts";
import { SHORT_BYTES_MAX, type Submission } from "./submission.ts";
import { Submissions } from "./submissions.ts";
import { UploadPermit } from "./upload-permit.ts";
import { Witnesses } from "./witnesses.ts";

const KEY_USED_UP_MESSAGE = "this key has used up its timestamps: take another key";

/**
 * The client side of the protocol (DQBFT 3.2.6, linear-hybster.md 5) as a state machine without IO. The
 * driver passes in events with the current time, and the session acts through its {@link SessionPort}.
 * `advance` takes a bundle from the queue, signs it and sends it to the coordinator, and `tick` retries by
 * way of {@link Retries}. `receive` passes a reply with a certificate to the port for verification, and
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
  readonly #retrySchedule: RetrySchedule;
  readonly #retries: Retries;
  readonly #refusals: Refusals;
  readonly #awaitedProofs: AwaitedProofs;
  readonly #permit: UploadPermit;
  readonly #busyPause: BusyPause;
  readonly #pastTimestamps: PastTimestamps;
  readonly #coordinatorChoice: CoordinatorChoice;
  /**
   * The coordinator to which the client moves when its long requests are answered. Nothing is signed until
   * then.
   */
  #nextCoordinator: ReplicaId | null = null;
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
    this.#retrySchedule = new RetrySchedule(options.retryMicros, options.retryMaxMicros, port.graceMicros);
    const seed = signer.client.charCodeAt(signer.client.length - 1);
    this.#busyPause = new BusyPause(seed);
    const parts = {
      ...{ port, signer, links: this.#links, submissions: this.#submissions, ranking: this.ranking },
      ...{ coordination: this.#coordination, schedule: this.#retrySchedule, busyPause: this.#busyPause },
    };
    this.#sender = new RequestSender(parts);
    this.#retries = new Retries({ ...parts, sender: this.#sender, witnesses: new Witnesses(options) });
    const moveTo = this.#moveTo.bind(this);
    this.#permit = new UploadPermit({ ...options, ...parts, sender: this.#sender, seed, moveTo });
    this.#pastTimestamps = new PastTimestamps(options.faults, options.retryMicros);
    const judges = { faults: options.faults, retries: this.#retries, pastTimestamps: this.#pastTimestamps };
    this.#refusals = new Refusals({ ...parts, ...judges });
    this.#awaitedProofs = new AwaitedProofs(this.#submissions);
    const choice = { ...options, ...parts, seed, graceMicros: port.graceMicros };
    this.#coordinatorChoice = new CoordinatorChoice(this.#coordination, this.#links, choice);
  }

  /** The replica that this client believes to be its coordinator; null until a replica has named one. */
  get coordinator(): ReplicaId | null {
    return this.#coordination.coordinator;
  }

  /** Opens the first links. Call it once. */
  start(now: Micros): void {
    // Requests that were signed in an earlier epoch are broadcast, because any replica can answer a request
    // that has already executed.
    this.#retries.broadcastNow(now);
    if (this.#options.plainReplies) this.#links.dialAll();
    else this.#links.dial(this.#options.firstReplica);
    // A user's welcome may wait for a registration, which each further replica would submit again.
    this.#links.expectOneBy(now + (isUserSession(this.#signer.client) ? 3 : 1) * this.#options.retryMicros);
    this.advance(now);
  }

  /**
   * Ends this session and returns one for a later epoch. Only the submissions carry over, because replica ids
   * may change. The driver closes the old links, then starts the new session. The signer may change only
   * while no request is in flight.
   */
  follow(options: SessionOptions, signer: RequestSigner = this.#signer): Session {
    this.#closed = true;
    if (signer !== this.#signer) this.#submissions.dropReservation();
    return new Session(options, signer, this.#port, this);
  }

  /** Asks to move to this coordinator, if the protocol allows that. Requests in flight are still answered. */
  prefer(replica: ReplicaId, now: Micros): void {
    if (this.#closed) return;
    this.#coordinatorChoice.prefer(replica, now);
    this.advance(now);
  }

  dialAll(): void {
    if (!this.#closed) this.#links.dialAll();
  }

  get isLinked(): boolean {
    return this.coordinator !== null && this.#links.isUp(this.coordinator);
  }

  get hasBudgets(): boolean {
    return this.#options.hasBudgets === true && hasSession(this.#signer.client);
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
    const moved = this.#onHint(replica, coordinator, now);
    const serves = replica === this.coordinator && !moved;
    if (serves || this.#retrySchedule.step >= RetryStep.Broadcast) this.#sender.sendAllTo(replica);
    this.advance(now);
  }

  /**
   * Handles a replica's notice, which includes this client's latest used timestamp. If fewer than f + 1
   * replicas say that our next timestamp is used, the other replicas are asked too.
   */
  notice(replica: ReplicaId, notice: Notice, now: Micros): void {
    if (this.#closed) return;
    const { latest, assigns } = notice;
    this.#coordination.hintChoice(replica, assigns);
    this.#coordinatorChoice.onNotice(replica, notice, now);
    this.#retries.onNotice(replica, notice, now);
    this.#permit.onNotice(replica, notice, now);
    if (replica === this.coordinator) this.#onCoordinatorNotice(notice, now);
    this.#signer.reservation?.pass(latest);
    this.#pastTimestamps.record(replica, latest);
    this.#signer.timestamps.pass(this.#pastTimestamps.confirmed);
    if (latest >= this.#signer.timestamps.upcoming) this.#links.dialAll();
    this.advance(now);
    this.#permit.returnUnused();
  }

  #onCoordinatorNotice({ crowded, queue, moveTo }: Notice, now: Micros): void {
    if (crowded) this.#coordinatorChoice.crowded(now);
    if (moveTo !== undefined) this.#coordinatorChoice.advised(moveTo, now);
    if (queue !== undefined) this.window.onReport(queue, now);
  }

  /** Called when the link to a replica broke, or an attempt to open the link failed. */
  linkDown(replica: ReplicaId, now: Micros): void {
    if (this.#closed) return;
    this.#links.set(replica, "down");
    if (this.coordinator === null) this.#links.dialAll();
    this.#sender.onLinkDown(replica);
    this.advance(now);
  }

  /** Handles a reply or a refusal from a replica. */
  receive(replica: ReplicaId, reply: Reply, now: Micros): void {
    if (this.#closed) return;
    const submission = this.#submissions.byTimestamp(reply.timestamp);
    this.#signer.reservation?.pass(reply.timestamp);
    if (reply.client !== this.#signer.client) this.#port.report(replica, Misbehaviour.NotForUs);
    // A reply to a settled submission is not misbehaviour, because several replicas may answer.
    else if (submission !== undefined) this.#onReply(replica, reply, submission, now);
    this.advance(now);
  }

  /** Handles the result of {@link SessionPort.verify}: a certificate that proves the root, or null. */
  verified(job: ProofJob, aggregate: Uint8Array | null, now: Micros): void {
    if (this.#closed) return;
    job.submission.proofsUnderWay -= 1;
    const { reply, root, submission } = job;
    const { index, count, path } = reply;
    if (aggregate === null) this.#port.report(job.from, Misbehaviour.BadCertificate);
    else if (this.#submissions.byTimestamp(reply.timestamp) === submission)
      this.#acceptReply(submission, reply, { root, aggregate, index, count, path }, now);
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
    this.queue.expire(this.#submissions, now);
    this.#links.tick(now);
    const former = this.coordinator;
    this.#retries.tick(now);
    if (former !== null && former !== this.coordinator) this.#coordinatorChoice.onLeft(former, true, now);
    this.#permit.tick(now);
    this.advance(now);
  }

  #onReply(replica: ReplicaId, reply: Reply, submission: Submission, now: Micros): void {
    if (reply.type !== "proven" && this.#awaitedProofs.has(submission)) return;
    if (reply.type === "refusal") {
      if (reply.code === RefusalCode.NotCoordinator)
        return void this.#onHint(replica, reply.coordinator, now);
      return this.#refusals.onRefusal(replica, reply, submission, now);
    }
    // Another connection with this key may have claimed the same range. The other replicas then refuse this claim.
    if (!submission.matches(reply))
      return submission.isClaim
        ? this.#retries.onDisputed(submission, now)
        : this.#port.report(replica, Misbehaviour.WrongResult);
    submission.hasReply = true;
    if (reply.type === "proven")
      startVerification({ from: replica, reply, submission }, this.#port, this.#options);
    else if (countPlainReply({ from: replica, reply, submission }, this.#port, this.#options))
      this.#onAgreedReply(submission, reply, now);
  }

  #onAgreedReply(submission: Submission, reply: PlainReply, now: Micros): void {
    const waits = this.#options.provesAgain === true && this.#awaitedProofs.keep(submission, reply, now);
    if (!waits) this.#acceptReply(submission, reply, null, now);
    else if (submission.proofsUnderWay === 0) this.#sender.broadcast();
  }

  /**
   * Handles a replica's hint that `named` is our coordinator. Returns true if the coordinator changed; the
   * requests in flight are then sent to the new coordinator if its link is up.
   */
  #onHint(from: ReplicaId, named: ReplicaId, now: Micros): boolean {
    if (named >= this.#options.faults.n) {
      this.#port.report(from, Misbehaviour.BadFrame);
      return false;
    }
    if (!this.#coordination.hint(from, named)) return false;
    this.#links.dial(named);
    this.#sender.sendAllTo(named);
    this.#retrySchedule.again(now);
    return true;
  }

  #acceptReply(
    submission: Submission,
    reply: ProvenReply | PlainReply,
    proof: ReplyProof | null,
    now: Micros,
  ): void {
    this.#retries.onAnswered(submission, now);
    if (submission.bytes > SHORT_BYTES_MAX) this.#permit.onAnswered(submission, now);
    if (this.#nextCoordinator === null)
      this.#coordinatorChoice.answered(
        submission.sentAt - submission.heldMicros,
        this.#submissions.bytesInFlight,
        now,
      );
    this.#signer.timestamps.accepted();
    const verified = toVerifiedReply(reply, proof);
    this.#submissions.accept(submission, this.#port.addLineage?.(verified) ?? verified, now);
  }

  /**
   * Moves from a working coordinator to a preferred one. The new coordinator gets the requests in flight,
   * because those that are ordered after the move execute only if it proposes them, and before any later
   * request. Long requests would thus cross the links twice, so the move waits for their replies, unless the
   * coordinator has advised it.
   */
  #moveTo(next: ReplicaId, now: Micros): void {
    // When replies take this long, a request that begins again in another queue would miss its deadline.
    const mayRequeue = this.window.replyMicros < 2 * this.#options.retryMaxMicros;
    const isAdvisedMove = this.#coordinatorChoice.isAdvisedMove && mayRequeue;
    const isPossible = next !== this.coordinator && this.#links.isUp(next);
    const mayWait = !isAdvisedMove && !this.#coordinatorChoice.isOverdueMove;
    this.#nextCoordinator = isPossible && mayWait && this.#submissions.hasLongInFlight ? next : null;
    if (!isPossible || this.#nextCoordinator !== null) return;
    if (isAdvisedMove) this.#retrySchedule.reset(now, this.window.replyMicros);
    else if (!mayWait) this.#retrySchedule.again(now);
    this.#coordination.moveBy(this.#signer.assign(next));
    this.#sender.announce();
    this.#sender.sendRequestsTo(next);
  }

  #signAndSend(now: Micros): void {
    if (this.#options.isDraining === true)
      return this.#submissions.underWay ? undefined : this.#port.drained?.();
    if (this.#busyPause.active || this.#nextCoordinator !== null) return;
    for (const submission of this.#submissions.admit(this.#signer, this.#permit, now))
      this.#sender.sendNew(submission);
  }

  /** Runs at the end of each event. Signs and sends the submissions that may be sent, and sets the timer. */
  advance(now: Micros): void {
    if (this.#closed) return;
    this.#awaitedProofs.release(now, (submission, reply) => this.#acceptReply(submission, reply, null, now));
    this.#refusals.leapOver(this.#submissions.resolveSkipped());
    if (this.#signer.timestamps.exhausted)
      this.#submissions.rejectAll(() => new SupersededError(KEY_USED_UP_MESSAGE));
    const signs = this.#pastTimestamps.signsAt(this.#signer.timestamps, now);
    if (now >= this.#coordinatorChoice.overdueAt || this.#coordinatorChoice.isChoosing(now))
      this.#timeOldestCall(now);
    const preferred =
      signs <= now && !this.#signer.timestamps.exhausted
        ? (this.#coordinatorChoice.take() ?? this.#nextCoordinator)
        : null;
    if (preferred !== null) this.#moveTo(preferred, now);
    if (signs <= now) this.#signAndSend(now);
    this.#timeOldestCall(now);
    this.#retrySchedule.run(this.#submissions.underWay, now);
    const { coordinator } = this.#coordination;
    if (coordinator !== null && this.#links.isDown(coordinator)) this.#retries.onUnreachable(now);
    this.#setTimer(signs, now);
  }

  #setTimer(signs: Micros, now: Micros): void {
    const expireAt = Math.min(this.queue.expireAt, this.#awaitedProofs.at);
    const trimAt = this.#links.trim(this.#onlyLink(now), now, this.#coordinatorChoice.keepsLinksUntil);
    const at = Math.min(expireAt, this.#retrySchedule.at, this.#busyPause.until, this.#links.at, trimAt);
    const next = Math.min(at, this.#permit.at, this.#coordinatorChoice.overdueAt, signs > now ? signs : at);
    if (next !== Number.POSITIVE_INFINITY) this.#port.wake(next);
  }

  #timeOldestCall(now: Micros): void {
    const [oldest] = this.#submissions.signed();
    const since = Math.min(oldest?.sentAt ?? Number.POSITIVE_INFINITY, this.#permit.waitingSince);
    this.#coordinatorChoice.waiting(
      since,
      Math.max(this.#submissions.bytesInFlight, this.#permit.heldBytes),
      now,
    );
  }

  /** Returns the coordinator if no link to another replica is needed now; otherwise null. */
  #onlyLink(now: Micros): ReplicaId | null {
    const asksAll =
      this.#retrySchedule.step >= RetryStep.Broadcast || this.#coordination.reassignment !== null;
    if (
      this.#options.plainReplies ||
      this.#nextCoordinator !== null ||
      this.#coordinatorChoice.isChoosing(now)
    )
      return null;
    return asksAll && this.#submissions.underWay ? null : this.coordinator;
  }
}
