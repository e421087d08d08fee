import { BULK_BYTES_MIN } from "@destiny/core/kernel/flow";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import type { Ranking } from "../../ranking/ranking.ts";
import type { Submission } from "../requests/submission.ts";
import type { Credits } from "../sending/credits.ts";
import type { RequestSender, SessionParts } from "../sending/request-sender.ts";
import { Stopwatch } from "../sending/stopwatch.ts";
import { MoveBudget } from "./move-budget.ts";
import { Preferences } from "./preferences.ts";

const NEVER = Number.POSITIVE_INFINITY;
/** A call is late after so many times `retryMicros`. A client that was told to stay waits longer. */
const RETRIES = { usual: 2.5, staying: 4 };
/** A move sends the requests in flight again, so a client waits up to this much longer for each of their bytes. */
const MICROS_PER_BYTE = 200;
/** A client without a choice signs without a credit after one to two times this multiple of `retryMaxMicros`. */
const STARVATION = 3;

interface MoveParts extends SessionParts {
  readonly ranking: Ranking;
  readonly sender: RequestSender;
  readonly credits: Credits;
}

/**
 * The rule for leaving a coordinator (docs/design.md#admission-control). A client whose coordinator is gone looks for
 * another one at once, and one whose call waits does so for a token. It dials one candidate, and moves when that
 * candidate has given it a credit. Where clients cannot choose, it turns to all replicas instead.
 */
export class Moves {
  readonly preferences: Preferences;
  /** The replica that the client asks for a credit in order to move there. Only this class changes it. */
  candidate: ReplicaId | null = null;
  /** Whether the client would leave a linked coordinator, and has found no other. Only this class changes it. */
  lacksCandidate = false;
  readonly #parts: MoveParts;
  readonly #budget: MoveBudget;
  readonly #replyWait: Stopwatch;
  readonly #creditWait: Stopwatch;
  /** The part of that wait since the replica's last answer. */
  readonly #creditSilence: Stopwatch;
  /** A number that differs among clients, and a factor from 1 to 2 that follows from it. */
  #seed: number;
  readonly #jitter: number;
  #searchedAt: Micros = -NEVER;
  #forgottenAt: Micros = -NEVER;
  /** A search that ends before this time, and before the candidate's answer, gets its token back. */
  #refundUntil: Micros = 0;
  /** The preferred replica to which the client moves when its long requests are answered. */
  #next: ReplicaId | null = null;
  /** The bytes that were in flight at the last reply. */
  #measuredBytes = 0;

  constructor(parts: MoveParts) {
    const { options, signer, port } = parts;
    const [high, low] = [2, 1].map((back) => signer.client.charCodeAt(signer.client.length - back)) as [
      number,
      number,
    ];
    this.#parts = parts;
    this.#replyWait = new Stopwatch(port);
    this.#creditWait = new Stopwatch(port);
    this.#creditSilence = new Stopwatch(port);
    this.#seed = 256 * high + low;
    this.#jitter = 1 + high / 256;
    this.#budget = new MoveBudget(options.faults.f, Math.ceil(options.retryMaxMicros * this.#jitter));
    this.preferences = new Preferences({ ...parts, budget: this.#budget, seed: low });
  }

  /** Whether nothing may be signed, because a move waits for the requests in flight. */
  get isDraining(): boolean {
    return this.#next !== null;
  }

  /** Whether links to other replicas than the coordinator must stay open. */
  get isUnderWay(): boolean {
    return this.candidate !== null || this.#next !== null || this.preferences.isPending;
  }

  /** Makes the move for which the new coordinator is ready. Runs before requests are signed. */
  complete(now: Micros): void {
    const { coordination, credits, submissions, sender } = this.#parts;
    const { candidate } = this;
    const preferred = this.preferences.take(now) ?? this.#next;
    if (preferred !== null) this.#moveByChoice(preferred);
    if (candidate === null || candidate !== this.candidate || !credits.isGranted(candidate)) return;
    if (!this.#isCandidate(candidate) || !this.#isWaiting) return;
    this.#leave(now);
    // Nonces come from the clock, which may have been set back since the last assignment that has executed.
    if (coordination.hasTriedAllReplicas) this.#parts.signer.timestamps.leap();
    this.#moveTo(candidate);
    if (submissions.underWay) credits.use(now);
    if (!coordination.offersChoice(candidate)) sender.askAll();
  }

  /** Begins or ends the search for a candidate. Runs after requests are signed, and returns when to call again. */
  search(now: Micros): Micros {
    const { submissions, coordination, sender } = this.#parts;
    this.#runStopwatches(now);
    if (!this.#isWaiting || coordination.coordinator === null) {
      this.endSearch(now);
      return NEVER;
    }
    const isGone = this.#isGone(coordination.coordinator);
    if (this.#lacksChoice && (isGone || now >= this.#censoredAt)) {
      sender.askAll();
      if (!submissions.underWay) return this.#waive(now);
    }
    const searchAt = this.#continueSearch(isGone, now);
    return Math.min(searchAt, this.#lacksChoice && !sender.asksAll ? this.#censoredAt : NEVER);
  }

  /** Called for each accepted reply, before its submission is settled. Its batch had `batchLength` requests. */
  onAnswered(submission: Submission, now: Micros, batchLength: number): void {
    const { submissions, options } = this.#parts;
    const since = submission.sentAt - submission.heldMicros;
    this.#measuredBytes = submissions.bytesInFlight;
    if (now - since < options.retryMicros) this.#budget.onPromptReply();
    if (submissions.isOldest(submission)) {
      this.endSearch(now);
      this.restart();
    }
    // A wait that is reason for a search must not cause a trial too.
    const hasQueued = submission.heldMicros > this.#creditPatience(submission.bytes);
    if (this.#next === null && !hasQueued)
      this.preferences.answered(since, submissions.bytesInFlight, now, batchLength);
  }

  /** A coordinator must not empty the budget by answering just after each search has begun. */
  endSearch(now: Micros): void {
    if (
      this.candidate !== null &&
      now < this.#refundUntil &&
      !this.#parts.credits.hasAnswered(this.candidate)
    )
      this.#budget.refund();
    this.lacksCandidate = false;
    this.candidate = null;
  }

  /** Only a first coordinator or a new primary gets its whole time, so that redirects cannot postpone a move. */
  onRedirected(left: ReplicaId | null, now: Micros): void {
    this.endSearch(now);
    if (left === null || !this.#parts.coordination.isChoiceOffered) this.restart();
    else this.#parts.ranking.demote(left, now);
  }

  /** Called when a call has missed its deadline. A coordinator that sends other bytes must not fail the next one too. */
  onExpired(): void {
    for (const wait of [this.#replyWait, this.#creditWait, this.#creditSilence]) wait.excuseNothing();
  }

  /** Gives the coordinator its whole time again. */
  restart(): void {
    this.candidate = null;
    this.#replyWait.reset();
    this.#creditWait.reset();
    this.#creditSilence.reset();
  }

  #runStopwatches(now: Micros): void {
    const { submissions, credits, coordination } = this.#parts;
    const awaitsCredit = credits.wanted > 0 && !submissions.underWay;
    this.#replyWait.run(submissions.underWay, now);
    this.#creditWait.run(awaitsCredit, now);
    if (submissions.underWay || credits.hasAnswered(coordination.coordinator ?? -1))
      this.#creditSilence.reset();
    else this.#creditSilence.run(awaitsCredit, now);
  }

  get #isLinked(): boolean {
    return this.#parts.links.isUp(this.#parts.coordination.coordinator ?? -1);
  }

  get #isWaiting(): boolean {
    return this.#parts.submissions.underWay || this.#parts.credits.wanted > 0;
  }

  /** Whether the client cannot rely on moving. One replica's statement is enough, because asking all does no harm. */
  get #lacksChoice(): boolean {
    return !this.#parts.coordination.hasChoice;
  }

  /** The time after which a signed request is late. No statement of a replica lengthens it. */
  get #patience(): Micros {
    const { options, submissions } = this.#parts;
    const { bytesInFlight: bytes, window } = submissions;
    const growth = Math.max(1, (bytes + BULK_BYTES_MIN) / (this.#measuredBytes + BULK_BYTES_MIN));
    const forBytes = Math.min(
      MICROS_PER_BYTE * bytes,
      2 * growth * window.replyMicros || NEVER,
      2 * options.retryMaxMicros,
    );
    // A short call must not wait as long as the long requests before it may take.
    const isUrgent =
      forBytes > options.retryMicros && this.#parts.coordination.hasChoice && submissions.hasShortCall;
    const extra = isUrgent ? options.retryMicros : forBytes;
    return RETRIES[options.leavesSlow ? "usual" : "staying"] * options.retryMicros + extra;
  }

  /** When a primary may be censoring this client. */
  get #censoredAt(): Micros {
    const patience = this.#patience;
    const starvedAt = this.#creditWait.reaches(
      STARVATION * this.#parts.options.retryMaxMicros * this.#jitter,
    );
    return Math.min(this.#replyWait.reaches(patience), this.#creditSilence.reaches(patience), starvedAt);
  }

  /** The time after which a request of this size has waited too long for its credit. */
  #creditPatience(bytes: number): Micros {
    const { followsAdvice = true, retryMicros, retryMaxMicros } = this.#parts.options;
    const forBytes = Math.min(MICROS_PER_BYTE * bytes, retryMaxMicros);
    return forBytes + (followsAdvice ? (retryMicros / 2) * this.#jitter : this.#patience);
  }

  #searchAt(isGone: boolean): Micros {
    const { retryMicros } = this.#parts.options;
    const patience = this.#patience;
    const { wanted, waitMax } = this.#parts.credits;
    // A call tries another coordinator before it is refused.
    const forCredit = Math.min(this.#creditPatience(wanted), waitMax / 2);
    const lateAt = isGone
      ? 0
      : Math.min(this.#replyWait.reaches(patience), this.#creditWait.reaches(forCredit));
    return Math.max(lateAt, this.#budget.at, Math.ceil(this.#searchedAt + RETRIES.usual * retryMicros));
  }

  #continueSearch(isGone: boolean, now: Micros): Micros {
    const { coordination, credits } = this.#parts;
    if (coordination.hasNoChoice) {
      this.candidate = null;
      return NEVER;
    }
    this.#chooseCandidate(isGone, now);
    return this.candidate !== null && credits.isGranted(this.candidate) ? now + 1 : this.#searchAt(isGone);
  }

  #chooseCandidate(isGone: boolean, now: Micros): void {
    const { coordination, links, ranking } = this.#parts;
    const { candidate } = this;
    if (this.#isQueuedAt(candidate) && this.#isQueuedAt(coordination.coordinator)) this.#budget.slowDown();
    // Links that keep closing must not make the client sign assignments without a pause.
    const isFree =
      candidate === null ? isGone && !coordination.hasTriedAllReplicas : !this.#isCandidate(candidate);
    if (!isFree && now < this.#searchAt(isGone)) return;
    if (!isFree && candidate !== null) ranking.demote(candidate, now);
    this.candidate = this.#successor(now);
    this.#searchedAt = now;
    this.lacksCandidate = this.candidate === null && this.#isLinked;
    if (this.candidate === null) return;
    if (!isFree) this.#budget.spend(now);
    this.#refundUntil = isFree ? 0 : now + this.#parts.options.retryMicros;
    // Clients that have chosen alike choose differently the next time.
    this.#seed = new Random(this.#seed).below(0x1_0000);
    links.dial(this.candidate);
  }

  /** If no other replica is left, those that were away are asked again, at most once in `retryMicros`. */
  #successor(now: Micros): ReplicaId | null {
    const { coordination, options } = this.#parts;
    const next = coordination.successor((replica) => this.#isCandidate(replica), this.#seed);
    if (next !== undefined || now <= this.#forgottenAt + options.retryMicros) return next ?? null;
    this.#forgottenAt = now;
    coordination.forgetAway();
    return this.#successor(now);
  }

  #isQueuedAt(replica: ReplicaId | null): boolean {
    const { credits } = this.#parts;
    return replica !== null && credits.hasAnswered(replica) && !credits.isGranted(replica);
  }

  #isGone(replica: ReplicaId): boolean {
    return this.#parts.links.isDown(replica) || this.#parts.coordination.isAway(replica);
  }

  #isCandidate(replica: ReplicaId): boolean {
    return !this.#isGone(replica) && !this.#parts.coordination.deniesChoice(replica);
  }

  #waive(now: Micros): Micros {
    this.#parts.credits.waive();
    this.#creditWait.reset();
    this.#creditSilence.reset();
    return now + 1;
  }

  #leave(now: Micros): void {
    const { coordination, ranking } = this.#parts;
    const left = coordination.coordinator ?? 0;
    if (this.#isGone(left)) ranking.demote(left, now);
    else this.preferences.onLeft(left, true, now);
  }

  /**
   * Requests that are ordered after a move execute only if the new coordinator proposes them. Long ones would thus
   * cross the links twice, so the move waits for their replies, unless the coordinator has advised it.
   */
  #moveByChoice(next: ReplicaId): void {
    const { coordination, links, submissions, options } = this.#parts;
    // When replies take this long, a request that begins again in another queue would miss its deadline.
    const mayRequeue =
      this.preferences.isAdvised && submissions.window.replyMicros < 2 * options.retryMaxMicros;
    const isPossible = next !== coordination.coordinator && links.isUp(next);
    this.#next = isPossible && !mayRequeue && submissions.hasLongInFlight ? next : null;
    if (isPossible && this.#next === null) this.#moveTo(next);
  }

  #moveTo(next: ReplicaId): void {
    const { coordination, signer, sender } = this.#parts;
    this.#next = null;
    this.restart();
    coordination.moveBy(signer.assign(next));
    sender.onMoved(next);
  }
}
