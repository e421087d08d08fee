import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { LIMITS } from "@destiny/core/wire/limits";
import { RefusalCode } from "@destiny/core/wire/reply";
import { BUNDLE_BYTES_MAX, REQUEST_OVERHEAD_BYTES, type Request } from "@destiny/core/wire/request";
import { DeadlineError, describeRefusal, OverloadedError, RefusedError } from "../client-errors.ts";
import type { VerifiedReply } from "../proofs/verified-reply.ts";
import { Backlog, lateError } from "./backlog.ts";
import { Claims } from "./released/claims.ts";
import type { RequestSigner } from "./request-signer.ts";
import { SendWindow } from "./send-window.ts";
import type { SessionOptions, SessionPort, Settlement } from "./session-port.ts";
import type { Submission } from "./submission.ts";

/**
 * A request up to this size fits in one packet. Sending it costs no more than asking about it, and it needs
 * no room in the window.
 */
export const SHORT_BYTES_MAX = 1_024;
/** A request up to this size needs no permit. It fits in the first round trip of a TCP connection. */
const UNASKED_BYTES_MAX = 8_192;

interface Permit {
  check(submission: Submission, now: Micros): boolean | "refused";
}

type Options = Pick<SessionOptions, "pipeline" | "queueMax" | "epoch" | "namesPredecessors" | "mayBeLarge">;

/**
 * Holds a session's unsettled submissions: the signed ones, which are in flight, and the queued ones, which
 * wait for room in the pipeline and in the window.
 *
 * This class keeps the order of execution. Submissions get their timestamps in the order of arrival, and
 * replicas never execute a timestamp below one that has executed. From feature level 4, each request also
 * names the previous one in flight, so that replicas skip none. Below that level, a skipped request is signed
 * again, and may then execute after later ones (docs/adr/call-order.md).
 */
export class Submissions {
  readonly window: SendWindow;
  #options: Options;
  readonly #port: Pick<SessionPort, "settle">;
  /** The submissions in flight by timestamp, in ascending order. */
  readonly #signed = new Map<number, Submission>();
  /** The queued submissions by ticket, in order of arrival. */
  #queued = new Map<number, Submission>();
  readonly #backlog: Backlog<Submission>;
  #signedBytes = 0;
  #signedCount = 0;
  /** The number of submissions in flight whose requests the replicas have skipped. */
  #skippedCount = 0;
  #hasHadReply = false;
  readonly #claims = new Claims({
    oldestQueued: () => this.#queued.values().next().value,
    isUnderWay: () => this.underWay,
    remove: (claim) => this.#remove(claim),
    settle: (call, settlement) => this.settle(call, settlement),
  });
  #deadline: Micros = Number.POSITIVE_INFINITY;

  constructor(options: Options, port: Pick<SessionPort, "settle">) {
    this.#options = options;
    this.#port = port;
    this.window = new SendWindow(options.pipeline);
    this.#backlog = new Backlog<Submission>({
      items: () => this.#queued.values(),
      replyMicros: () => this.window.replyMicros,
      deadlineOf: ({ deadline }) => deadline,
      refuse: (submission, error) => this.settle(submission, { ok: false, error }),
    });
  }

  /** Enters a later epoch. The signed requests stay as they are, so that each executes at most once. */
  enter(options: Options): this {
    this.#options = options;
    for (const submission of this.#signed.values()) submission.forgetResponses();
    return this;
  }

  /** Whether any signed request has no reply yet. */
  get underWay(): boolean {
    return this.#signed.size > 0;
  }

  /** Whether a request in flight is too long to be sent twice without need. */
  get hasLongInFlight(): boolean {
    return [...this.#signed.values()].some(({ bytes }) => bytes > SHORT_BYTES_MAX);
  }

  get bytesInFlight(): number {
    return this.#signedBytes;
  }

  /** A lower bound on the deadlines of all submissions. */
  get deadline(): Micros {
    return this.#deadline;
  }

  /** The submissions in flight, oldest first. */
  signed(): Iterable<Submission> {
    return this.#signed.values();
  }

  all(): Submission[] {
    return [...this.#signed.values(), ...this.#queued.values()];
  }

  byTimestamp(timestamp: number): Submission | undefined {
    return this.#signed.get(timestamp);
  }

  byTicket(ticket: number): Submission | undefined {
    return this.#queued.get(ticket) ?? [...this.#signed.values()].find((each) => each.ticket === ticket);
  }

  /** Whether this is the oldest submission whose request may still execute. */
  isOldest(submission: Submission): boolean {
    for (const each of this.#signed.values()) if (!each.isSkipped) return each === submission;
    return false;
  }

  /** Whether this submission is the last one that was signed. */
  isYoungest(submission: Submission): boolean {
    return submission.place === this.#signedCount - 1;
  }

  /**
   * Queues a submission. Rejects the submission at once if it is malformed, the queue is full, or it would be
   * late.
   */
  enqueue(submission: Submission, now: Micros): void {
    const flaw = flawOf(submission.operations, this.#options);
    if (flaw !== null) return this.refuse(submission, new RefusedError(RefusalCode.Malformed, [], flaw));
    const mayWait = this.#queued.size > 0 || submission.bytes > SHORT_BYTES_MAX;
    const overload = mayWait ? this.#overloadOf(submission, now) : null;
    if (overload !== null) return this.refuse(submission, overload);
    if (this.#queued.size === 0 && this.#signed.size > 0) this.#backlog.restart();
    this.#backlog.bytes += submission.bytes;
    this.#queued.set(submission.ticket, submission);
    this.#deadline = Math.min(this.#deadline, submission.deadline);
  }

  #overloadOf({ deadline }: Submission, now: Micros): OverloadedError | null {
    const { size } = this.#queued;
    if (size >= this.#options.queueMax)
      return new OverloadedError(`${size} submissions are waiting already`, {}, this.#backlog.waitOf(size));
    const wait = this.window.coordinatorWait(now);
    if (wait > 0 && now + wait > deadline) return lateError(wait);
    return size === 0 ? null : this.#backlog.refusalOf(size, deadline - now);
  }

  /** Settles an answered submission, and refuses the queued ones that can no longer be served in time. */
  accept(submission: Submission, reply: VerifiedReply, now: Micros): void {
    this.settle(submission, { ok: true, reply });
    const { size } = this.#queued;
    if (size > 0) this.#backlog.onServed({ bytes: submission.bytes, count: 1 }, size, now);
  }

  /** Rejects a submission that was never queued. */
  refuse(submission: Submission, error: Error): void {
    this.#port.settle(submission.ticket, { ok: false, error });
  }

  /** Signs and returns queued submissions, in order of arrival, while the pipeline has room. */
  admit(signer: RequestSigner, permit: Permit, now: Micros): Submission[] {
    const admitted: Submission[] = [];
    const claims = signer.reservation && this.#claims.update(signer.reservation, now);
    for (const submission of claims ?? this.#queued.values()) {
      const verdict = submission.message === null ? this.#maySign(submission, signer, permit, now) : "signed";
      if (typeof verdict === "string") continue;
      const request = verdict && this.#sign(signer, submission);
      if (!request) break;
      this.#putInFlight(submission, request, now);
      admitted.push(submission);
    }
    return admitted;
  }

  #maySign(
    submission: Submission,
    { reservation }: RequestSigner,
    permit: Permit,
    now: Micros,
  ): boolean | "refused" {
    if (!this.#hasRoom(submission) || reservation?.hasTimestamp(now) === false) return false;
    return submission.bytes <= UNASKED_BYTES_MAX || permit.check(submission, now);
  }

  #putInFlight(submission: Submission, request: Request, now: Micros): void {
    if (this.#queued.delete(submission.ticket)) this.#backlog.bytes -= submission.bytes;
    submission.sign(request, this.#signedCount);
    submission.since = this.#options.epoch ?? 0;
    submission.sentAt = now;
    submission.servedBefore = this.window.servedBytes;
    this.#signedBytes += submission.bytes;
    this.#signedCount += 1;
    this.#signed.set(submission.timestamp, submission);
  }

  /** Gives up the reserved range of timestamps, if there is one, with its unanswered claims. */
  dropReservation(): void {
    this.#claims.drop();
  }

  /**
   * Returns null if the newest request in flight is too old to be named. The submission then waits for that
   * request.
   */
  #sign(signer: RequestSigner, { operations }: Submission): Request | null {
    let newest = 0;
    if (this.#options.namesPredecessors === true)
      for (const timestamp of this.#signed.keys()) newest = timestamp;
    return newest === 0 ? signer.request(operations) : signer.requestAfter(newest, operations);
  }

  /** Records that the submission's request has not executed and never will. */
  skip(submission: Submission): void {
    if (submission.isAbandoned) return this.#remove(submission);
    if (!submission.isSkipped) this.#skippedCount += 1;
    submission.isSkipped = true;
  }

  /**
   * If all requests in flight were skipped, their submissions return to the front of the queue. Returns the
   * highest timestamp of these requests, or 0.
   */
  resolveSkipped(): number {
    if (this.#skippedCount === 0 || this.#skippedCount < this.#signed.size) return 0;
    const skipped = [...this.#signed.values()];
    for (const submission of skipped) submission.unsign();
    this.#queued = new Map([...skipped, ...this.#queued.values()].map((each) => [each.ticket, each]));
    this.#signed.clear();
    this.#backlog.bytes += this.#signedBytes;
    this.#signedBytes = 0;
    this.#skippedCount = 0;
    return skipped.at(-1)?.timestamp ?? 0;
  }

  /** Removes a queued or signed submission and reports its outcome. */
  settle(submission: Submission, settlement: Settlement): void {
    this.#remove(submission);
    this.#hasHadReply ||= settlement.ok;
    if (submission.isClaim) this.#claims.settle(submission, settlement);
    else if (!submission.isAbandoned) this.#port.settle(submission.ticket, settlement);
  }

  /**
   * Rejects a submission whose caller no longer waits. Its request stays in flight while a later request
   * names it as the predecessor, because the later request could not execute otherwise.
   */
  abandon(submission: Submission, error: unknown): void {
    if (submission.isAbandoned) return;
    const isNamed = (later: Submission): boolean => later.predecessor === submission.timestamp;
    const mayExecute = submission.message !== null && !submission.isSkipped;
    if (!mayExecute || ![...this.#signed.values()].some(isNamed))
      return this.settle(submission, { ok: false, error });
    submission.isAbandoned = true;
    this.#port.settle(submission.ticket, { ok: false, error });
  }

  /** Removes a submission, and the abandoned ones that were in flight only as its predecessors. */
  #remove(submission: Submission): void {
    if (submission.isSkipped) this.#skippedCount -= 1;
    if (this.#signed.delete(submission.timestamp)) this.#signedBytes -= submission.bytes;
    if (this.#queued.delete(submission.ticket)) this.#backlog.bytes -= submission.bytes;
    const predecessor = this.#signed.get(submission.predecessor);
    if (predecessor?.isAbandoned === true) this.#remove(predecessor);
  }

  rejectAll(error: (isSent: boolean) => Error): void {
    this.dropReservation();
    for (const submission of this.all())
      this.settle(submission, { ok: false, error: error(submission.message !== null) });
  }

  /** Rejects submissions whose deadline has passed. `links` and `coordinator` go into the error message. */
  expire(now: Micros, links: readonly ReplicaId[], coordinator: ReplicaId | null): void {
    if (now < this.#deadline) return;
    this.#deadline = Number.POSITIVE_INFINITY;
    for (const submission of this.all()) {
      if (submission.deadline > now) this.#deadline = Math.min(this.#deadline, submission.deadline);
      else this.abandon(submission, deadlineError(submission, links, coordinator));
    }
  }

  /**
   * Whether another request may be signed. The pipeline is counted from the oldest unanswered request and
   * includes answered ones, because replicas keep only that many of a client's latest replies. Until the
   * first reply, only one request is in flight, in case the cluster has seen timestamps of this key that are
   * ahead of our clock. A new request would overtake a skipped one, so none is signed until that one is
   * resolved.
   */
  #hasRoom({ bytes }: Submission): boolean {
    const [oldest] = this.#signed.values();
    if (oldest === undefined) return true;
    if (this.#skippedCount > 0) return false;
    if (bytes > SHORT_BYTES_MAX && this.#signedBytes >= this.window.bytes) return false;
    return (this.#hasHadReply || oldest.isClaim) && this.#signedCount - oldest.place < this.#options.pipeline;
  }
}

function deadlineError(
  submission: Submission,
  links: readonly ReplicaId[],
  coordinator: ReplicaId | null,
): DeadlineError {
  const sent = submission.message !== null;
  const refusals = [...submission.refusals].map(
    ([replica, code]) => `replica ${replica}: ${describeRefusal(code)}`,
  );
  const whom = coordinator === null ? "coordinator unknown" : `coordinator ${coordinator}`;
  const where = links.length === 0 ? "no replica is reachable" : `linked to ${links.join(", ")}`;
  const what = sent
    ? "no reply that could be verified came in time"
    : "the deadline passed before its turn came";
  return new DeadlineError([what, whom, where, ...refusals].join("; "), sent);
}

/** Returns the reason why these operations cannot form a request, or null if they can. */
function flawOf(operations: readonly Uint8Array[], { mayBeLarge }: Options): string | null {
  if (operations.length === 0) return "a request without operations";
  const { requestCommandsMax, operationBytesMax, requestBytesMax } = LIMITS;
  if (operations.length > requestCommandsMax)
    return `a request holds at most ${requestCommandsMax} operations`;
  let size = REQUEST_OVERHEAD_BYTES;
  for (const operation of operations) {
    if (operation.length > operationBytesMax)
      return flawOfLarge(operation, operations.length === 1 && mayBeLarge?.(operation) === true);
    size += 4 + operation.length;
  }
  // Both sizes include a session, so the operations have the same room at every level.
  return size > BUNDLE_BYTES_MAX ? `a request has at most ${requestBytesMax} bytes` : null;
}

function flawOfLarge(operation: Uint8Array, mayBeLarge: boolean): string | null {
  const limit = mayBeLarge ? LIMITS.largeBytesMax : LIMITS.operationBytesMax;
  return operation.length > limit ? `an operation has at most ${limit} bytes` : null;
}
