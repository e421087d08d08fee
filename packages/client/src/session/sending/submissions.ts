import type { Micros } from "@destiny/core/kernel/ids";
import { isEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { BUNDLE_BYTES_MAX, REQUEST_OVERHEAD_BYTES, type Request } from "@destiny/core/wire/clients/request";
import { LIMITS } from "@destiny/core/wire/limits";
import { RefusedError } from "../../client-errors.ts";
import type { VerifiedReply } from "../../proofs/verified-reply.ts";
import { lateError } from "../queue/backlog.ts";
import type { CallQueue } from "../queue/call-queue.ts";
import type { Taker } from "../queue/takers.ts";
import type { RequestSigner } from "../requests/request-signer.ts";
import { SendWindow } from "../requests/send-window.ts";
import type { SessionOptions, Settlement } from "../requests/session-port.ts";
import { SHORT_BYTES_MAX, type Submission } from "../requests/submission.ts";

/** As the methods of `Credits`. */
interface Credit {
  allowance(now: Micros): number;
  use(now: Micros): Micros;
  want(bytes: number, now: Micros): void;
}

type Options = Pick<SessionOptions, "pipeline" | "distantPipeline" | "epoch">;

/**
 * Takes bundles from the client's queue while the pipeline and the window have room, and holds them until
 * they settle.
 *
 * This class keeps the order of execution. Submissions get their timestamps in the order of arrival, and
 * replicas never execute a timestamp below one that has executed. Each request also names the previous one
 * in flight, so that replicas skip none (docs/design.md#the-order-of-calls).
 */
export class Submissions implements Taker {
  session: Taker["session"];
  readonly window: SendWindow;
  #options: Options;
  readonly #queue: CallQueue;
  /** The submissions in flight by timestamp, in ascending order. */
  readonly #signed = new Map<number, Submission>();
  /** Submissions that replicas skipped and that must be signed again, and at most one new one that waits for a timestamp. Oldest first. */
  #unsigned = new Set<Submission>();
  #signedBytes = 0;
  #signedCount = 0;
  /** The number of submissions in flight whose requests the replicas have skipped. */
  #skippedCount = 0;
  #hasHadReply = false;

  constructor(options: Options, queue: CallQueue, session: Taker["session"]) {
    this.#options = options;
    this.#queue = queue;
    this.session = session;
    this.window = new SendWindow(options.pipeline, options.distantPipeline);
    queue.attach(this);
  }

  /** Enters a later epoch. The signed requests stay as they are, so that each executes at most once. */
  enter(options: Options, session: Taker["session"]): this {
    this.session = session;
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

  get unsignedCount(): number {
    return this.#unsigned.size;
  }

  /** Whether a request that fits in one packet is in flight or waits. */
  get hasShortCall(): boolean {
    const isShort = ({ bytes }: Submission): boolean => bytes <= SHORT_BYTES_MAX;
    return this.#all().some(isShort) || this.#queue.nextBytes(this, SHORT_BYTES_MAX) > 0;
  }

  /** The submissions in flight, oldest first. */
  signed(): Iterable<Submission> {
    return this.#signed.values();
  }

  #all(): Submission[] {
    return [...this.#signed.values(), ...this.#unsigned.values()];
  }

  byTimestamp(timestamp: number): Submission | undefined {
    return this.#signed.get(timestamp);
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

  flawOf(operations: readonly Uint8Array[]): Error | null {
    const flaw = flawOf(operations);
    return flaw === null ? null : new RefusedError(RefusalCode.Malformed, [], flaw);
  }

  /** Settles an answered submission, and refuses the unsigned ones that can no longer be served in time. */
  accept(submission: Submission, reply: VerifiedReply, now: Micros): void {
    this.settle(submission, { ok: true, reply, at: now });
    for (const each of this.#unsigned)
      if (now + this.window.replyMicros > each.deadline)
        this.settle(each, { ok: false, error: lateError(0) });
  }

  /** Takes, signs and returns submissions, in order, while there is room. */
  admit(signer: RequestSigner, credit: Credit, now: Micros): Submission[] {
    const admitted: Submission[] = [];
    this.#takeNext(credit, now);
    // The loop also visits the submissions that are taken while it runs.
    for (const submission of this.#unsigned) {
      const request = submission.bytes <= this.#room() && this.#sign(signer, submission);
      if (!request) break;
      this.#putInFlight(submission, request, now);
      admitted.push(submission);
      this.#takeNext(credit, now);
    }
    return admitted;
  }

  /** Takes a bundle for which there is a credit, if none waits to be signed. Refuses malformed ones. */
  #takeNext(credit: Credit, now: Micros): void {
    while (this.#unsigned.size === 0) {
      const room = this.#room();
      const allowed = Math.min(room, credit.allowance(now));
      const submission = allowed < 0 ? undefined : this.#queue.take(this, allowed);
      if (submission === undefined)
        return credit.want(allowed < room ? this.#queue.nextBytes(this, room) : 0, now);
      const error = this.flawOf(submission.operations);
      if (error === null) {
        submission.heldMicros = credit.use(now);
        this.#unsigned.add(submission);
      } else this.#queue.settle(submission, { ok: false, error });
    }
  }

  #putInFlight(submission: Submission, request: Request, now: Micros): void {
    this.#unsigned.delete(submission);
    submission.sign(request, this.#signedCount);
    submission.since = this.#options.epoch ?? 0;
    submission.sentAt = now;
    submission.servedBefore = this.window.servedBytes;
    this.#signedBytes += submission.bytes;
    this.#signedCount += 1;
    this.#signed.set(submission.timestamp, submission);
  }

  /**
   * Returns null if the newest request in flight is too old to be named. The submission then waits for that
   * request.
   */
  #sign(signer: RequestSigner, { operations, budget }: Submission): Request | null {
    let newest = 0;
    for (const timestamp of this.#signed.keys()) newest = timestamp;
    return newest === 0
      ? signer.request(operations, budget)
      : signer.requestAfter(newest, operations, budget);
  }

  /** Records that the submission's request has not executed and never will. */
  skip(submission: Submission): void {
    if (submission.isAbandoned) return this.#remove(submission);
    if (!submission.isSkipped) this.#skippedCount += 1;
    submission.isSkipped = true;
  }

  /**
   * If all requests in flight were skipped, their submissions are the next to be signed. Returns the
   * highest timestamp of these requests, or 0.
   */
  resolveSkipped(): number {
    if (this.#skippedCount === 0 || this.#skippedCount < this.#signed.size) return 0;
    const skipped = [...this.#signed.values()];
    for (const submission of skipped) submission.unsign();
    this.#unsigned = new Set([...skipped, ...this.#unsigned]);
    this.#signed.clear();
    this.#signedBytes = 0;
    this.#skippedCount = 0;
    return skipped.at(-1)?.timestamp ?? 0;
  }

  /** Removes a submission and reports its outcome. */
  settle(submission: Submission, settlement: Settlement): void {
    this.#remove(submission);
    this.#hasHadReply ||= settlement.ok;
    this.#queue.settle(submission, settlement);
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
    this.#queue.settle(submission, { ok: false, error });
  }

  /** Removes a submission, and the abandoned ones that were in flight only as its predecessors. */
  #remove(submission: Submission): void {
    if (submission.isSkipped) this.#skippedCount -= 1;
    if (this.#signed.delete(submission.timestamp)) this.#signedBytes -= submission.bytes;
    this.#unsigned.delete(submission);
    const predecessor = this.#signed.get(submission.predecessor);
    if (predecessor?.isAbandoned === true) this.#remove(predecessor);
  }

  /** Rejects the session's submissions. A queue's first session also rejects the calls that wait there. */
  rejectAll(error: (isSent: boolean) => Error): void {
    for (const submission of this.#all())
      this.settle(submission, { ok: false, error: error(submission.message !== null) });
    if (this.#queue.takers.first === this) this.#queue.rejectWaiting(() => error(false));
  }

  /** Like {@link rejectAll}, but spares the requests that have left this process. */
  rejectUnsent(error: Error, hasLeft: (message: Uint8Array) => boolean): void {
    for (const submission of this.#all())
      if (submission.message === null || !hasLeft(submission.message))
        this.settle(submission, { ok: false, error });
    if (this.#queue.takers.first === this) this.#queue.rejectWaiting(() => error);
  }

  /**
   * The size of the largest request that may be signed now, or -1 if none may.
   *
   * The pipeline is counted from the oldest unanswered request and
   * includes answered ones, because replicas keep only that many of a client's latest replies. Until the
   * first reply, only one request is in flight, in case the cluster has seen timestamps of this key that are
   * ahead of our clock. A new request would overtake a skipped one, so none is signed until that one is
   * resolved.
   */
  #room(): number {
    const [oldest] = this.#signed.values();
    if (oldest === undefined) return Number.POSITIVE_INFINITY;
    const { pipeline, distantPipeline = pipeline } = this.#options;
    const places = this.#hasHadReply ? Math.min(this.window.places, distantPipeline) : 1;
    if (this.#skippedCount > 0 || this.#signedCount - oldest.place >= places) return -1;
    return this.#signedBytes < this.window.bytes ? Number.POSITIVE_INFINITY : SHORT_BYTES_MAX;
  }
}

/** Returns the reason why these operations cannot form a request, or null if they can. */
function flawOf(operations: readonly Uint8Array[]): string | null {
  if (operations.length === 0) return "a request without operations";
  const { requestCommandsMax, operationBytesMax, requestBytesMax } = LIMITS;
  if (operations.length > requestCommandsMax)
    return `a request holds at most ${requestCommandsMax} operations`;
  let size = REQUEST_OVERHEAD_BYTES;
  for (const operation of operations) {
    if (operation.length > operationBytesMax)
      return flawOfLarge(operation, operations.length === 1 && isEtcdRequest(operation.subarray(1)));
    size += 4 + operation.length;
  }
  return size > BUNDLE_BYTES_MAX ? `a request has at most ${requestBytesMax} bytes` : null;
}

function flawOfLarge(operation: Uint8Array, mayBeLarge: boolean): string | null {
  const limit = mayBeLarge ? LIMITS.largeBytesMax : LIMITS.operationBytesMax;
  return operation.length > limit ? `an operation has at most ${limit} bytes` : null;
}
