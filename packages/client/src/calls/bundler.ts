import { present } from "@destiny/core/kernel/invariant";
import { CLIENT_BYTES_MAX } from "@destiny/core/replica/state/retention/kept-replies";
import { FAILURE_TEXT_BYTES_MAX } from "@destiny/core/service/failure-text";
import { needsOwnRequest } from "@destiny/core/service/key-value/refusal";
import { encodeOperation, OperationKind } from "@destiny/core/service/operation";
import { LIMITS } from "@destiny/core/wire/limits";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import { DeadlineError, OverloadedError, SupersededError } from "../client-errors.ts";
import type { Executed, VerifiedReply } from "../proofs/verified-reply.ts";
import { Backlog } from "../session/backlog.ts";
import { BundlePacer, returningBytesOf } from "./bundle-pacer.ts";
import type { Client } from "./client.ts";
import { Deadlines } from "./deadlines.ts";
import { type BundledOperation, nextBundle } from "./next-bundle.ts";
import type { ReceiptOption } from "./receipt-option.ts";
import { exceedsKeptBytes, isQuery, isStoreRead, ResultWindow } from "./result-window.ts";
import type { Sequencing } from "./sequencing.ts";

/** An upper bound on the encoding overhead of a result. */
const RESULT_OVERHEAD_BYTES = 64;
/** Maximum number of bundles in flight, equal to a client's default pipeline depth. */
const BUNDLES_MAX = 8;
/** `waitMillisMax` applies to a queue with more operations or bytes. A shorter one is normal for callers that await their replies. */
const SHORT_QUEUE = { operations: 256, bytes: 4_194_304 };
const REPLY_LOST_MESSAGE = `the reply was lost, and replicas keep only the last ${CLIENT_BYTES_MAX} bytes of a client's results`;
const NO_LIMITS: Readonly<Record<"bytes" | "bundleBytes" | "replyMicros", number>> = {
  bytes: Number.POSITIVE_INFINITY,
  bundleBytes: Number.POSITIVE_INFINITY,
  replyMicros: 0,
};

/** The client of a bundler. Without a window, only the limits of a request apply. */
interface Submitter extends Pick<Client, "submit"> {
  readonly window?: Readonly<typeof NO_LIMITS>;
  readonly sessionCount?: number;
}

/** Options of one operation. */
export interface ExecuteOptions {
  /** Time in milliseconds from now by which the promise resolves or rejects. */
  readonly deadlineMillis: number;
  /** Maximum size of the operation's result if it succeeds. Defaults to the limit for all operations. */
  readonly resultBytesMax?: number | undefined;
  /**
   * Cancels the operation: the promise rejects with the signal's reason. An operation that was already sent
   * may still execute.
   */
  readonly signal?: AbortSignal | undefined;
  readonly receipt?: ReceiptOption | undefined;
  readonly sequencing?: Sequencing | undefined;
}

/** Options of a {@link Bundler}. */
export interface BundlerOptions {
  /**
   * Maximum time in a long queue. Operations that would be or have been queued for longer are rejected
   * with {@link OverloadedError}. If absent, operations wait until their deadline.
   */
  readonly waitMillisMax?: number;
  /** Whether a query must never see the effect of a command that was submitted after it; false by default. */
  readonly isOrdered?: boolean;
  /** Whether the callers are in other processes, so that their next operations come a moment after a reply. */
  readonly hasRemoteCallers?: boolean;
  readonly timing?: Timing;
}

/** Running totals over all sent bundles: the number of commands, and the maximum size of the results. */
interface SentTotals {
  readonly commands: number;
  readonly resultBytes: number;
}

/** An operation that has not settled. `since` is the time at which the operation was queued. */
interface PendingOperation extends BundledOperation {
  readonly bytes: number;
  readonly since: number;
  readonly deadline: number;
  readonly resolve: (executed: Executed) => void;
  readonly reject: (reason: unknown) => void;
  /** Stops listening to the operation's signal. */
  release: (() => void) | undefined;
}

/**
 * Packs many operations into few signed requests. Operations that are submitted together, or while a request
 * is in flight, are sent together; an idle bundler adds no delay ({@link BundlePacer}). Operations keep their
 * order of submission, except as their {@link Sequencing} says. When results are large, fewer requests are in
 * flight: see {@link ResultWindow}. What exceeds the client's window waits here, unless the {@link Backlog} refuses it.
 */
export class Bundler {
  readonly #client: Submitter;
  readonly #waitMillisMax: number;
  readonly #isOrdered: boolean;
  readonly #hasRemoteCallers: boolean;
  #queue = new Set<PendingOperation>();
  /** The queued operations that are sent before all others. They are also in `#queue`. */
  readonly #urgent = new Set<PendingOperation>();
  /** The barrier of a call that was sent and has not ended. Until then, only urgent operations are sent. */
  #barrier: Sequencing | undefined;
  readonly #bundlesInFlight = new Set<readonly PendingOperation[]>();
  #bytesInFlight = 0;
  /** Whether operations were left in the queue when bundles were last sent. */
  #isBacklogged = false;
  readonly #backlog: Backlog<PendingOperation>;
  readonly #window = new ResultWindow();
  #sentTotals: SentTotals = { commands: 0, resultBytes: 0 };
  readonly #timing: Timing;
  readonly #pacer: BundlePacer;
  /** All operations that have not settled. */
  readonly #unsettled: Deadlines<PendingOperation>;

  constructor(
    client: Submitter,
    {
      waitMillisMax = Number.POSITIVE_INFINITY,
      isOrdered = false,
      hasRemoteCallers = false,
      timing = REAL_TIMING,
    }: BundlerOptions = {},
  ) {
    this.#client = client;
    this.#timing = timing;
    this.#isOrdered = isOrdered;
    this.#hasRemoteCallers = hasRemoteCallers;
    this.#pacer = new BundlePacer(timing, () => {
      this.#sendBundles();
      if (this.#isBacklogged && this.#queue.size === 0) this.#backlog.restart();
      this.#isBacklogged = this.#queue.size > 0;
    });
    this.#unsettled = new Deadlines(timing, (each) => this.#reject(each, this.#deadlineError(each)));
    this.#waitMillisMax = waitMillisMax;
    this.#backlog = new Backlog<PendingOperation>({
      items: () => this.#waitingInOrder(),
      replyMicros: () => (client.window ?? NO_LIMITS).replyMicros,
      deadlineOf: ({ deadline }) => deadline * 1000,
      refuse: (each, error) => this.#reject(each, error),
    });
  }

  /** Number of queued operations. */
  get waiting(): number {
    return this.#queue.size;
  }

  /** Executes one operation, encoded by `encodeOperation`. Rejects like `Client.submit`. */
  execute(operation: Uint8Array, options: ExecuteOptions): Promise<Executed> {
    const { deadlineMillis, resultBytesMax = LIMITS.resultBytesMax, signal, receipt, sequencing } = options;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      // The next attempt of the call that holds the barrier keeps the place of the first attempt.
      const isUrgent =
        sequencing !== undefined && (sequencing.isUrgent === true || sequencing === this.#barrier);
      if (this.#isBacklogged && !isUrgent) this.#checkRoom(deadlineMillis);
      const since = this.#timing.runningMillis();
      const pending: PendingOperation = {
        operation,
        bytes: operation.length,
        // An operation with a short result can still fail with a long text.
        resultBytes: Math.max(resultBytesMax, FAILURE_TEXT_BYTES_MAX) + RESULT_OVERHEAD_BYTES,
        since,
        deadline: since + deadlineMillis,
        receipt,
        sequencing,
        resolve,
        reject,
        release: undefined,
      };
      if (signal !== undefined) this.#rejectOnAbort(pending, signal);
      this.#unsettled.add(pending);
      this.#queue.add(pending);
      this.#backlog.bytes += pending.bytes;
      if (isUrgent) this.#urgent.add(pending);
      this.#pacer.onQueued(!isUrgent && this.#bundlesInFlight.size > 0, pending.bytes);
    });
  }

  /** Throws {@link OverloadedError} if a new operation would wait too long. */
  #checkRoom(deadlineMillis: number): void {
    if (this.#queue.size === 0) return this.#backlog.restart();
    const refusal = this.#backlog.refusalOf(
      this.#queue.size,
      deadlineMillis * 1000,
      this.#isQueueLong ? this.#waitMillisMax * 1000 : Number.POSITIVE_INFINITY,
    );
    if (refusal !== null) throw refusal;
  }

  get #isQueueLong(): boolean {
    return this.#queue.size > SHORT_QUEUE.operations || this.#backlog.bytes > SHORT_QUEUE.bytes;
  }

  *#waitingInOrder(): Iterable<PendingOperation> {
    for (const each of this.#queue) if (!this.#urgent.has(each)) yield each;
  }

  #rejectOnAbort(pending: PendingOperation, signal: AbortSignal): void {
    const abort = (): void => this.#reject(pending, signal.reason);
    signal.addEventListener("abort", abort, { once: true });
    pending.release = () => signal.removeEventListener("abort", abort);
  }

  #resolve(pending: PendingOperation, executed: Executed): void {
    this.#forget(pending);
    pending.resolve(executed);
  }

  #reject(pending: PendingOperation, reason: unknown): void {
    this.#dequeue(pending);
    this.#forget(pending);
    pending.reject(reason);
  }

  #forget(pending: PendingOperation): void {
    this.#unsettled.delete(pending);
    pending.release?.();
  }

  /** The queued operations from which the next bundle is taken. Urgent operations have bundles of their own. */
  get #sendable(): ReadonlySet<PendingOperation> {
    return this.#urgent.size > 0 || this.#barrier !== undefined ? this.#urgent : this.#queue;
  }

  #dequeue(operation: PendingOperation): void {
    if (this.#queue.delete(operation)) this.#backlog.bytes -= operation.bytes;
    this.#urgent.delete(operation);
  }

  /** Holds back later operations until the call ends, if the operation is a barrier. */
  #raiseBarrier(sequencing: Sequencing | undefined): void {
    if (sequencing?.barrier?.isNeeded() !== true || this.#barrier !== undefined) return;
    this.#barrier = sequencing;
    void sequencing.barrier.ended.then(() => {
      this.#barrier = undefined;
      this.#pacer.onQueued(false);
    });
  }

  /** Creates the deadline error. An operation that is still queued is reported as not sent. */
  #deadlineError(waiting: PendingOperation): DeadlineError {
    return this.#queue.has(waiting)
      ? new DeadlineError("the deadline passed before its turn came", false)
      : new DeadlineError("no reply that could be verified came in time", true);
  }

  #hasRoom(): boolean {
    const isInWindow =
      this.#bytesInFlight < (this.#client.window ?? NO_LIMITS).bytes || this.#urgent.size > 0;
    return isInWindow && this.#bundlesInFlight.size < BUNDLES_MAX * (this.#client.sessionCount ?? 1);
  }

  #sendBundles(): void {
    while (this.#queue.size > 0 && this.#hasRoom()) {
      const bundle = nextBundle(this.#sendable, (this.#client.window ?? NO_LIMITS).bundleBytes);
      const [first] = bundle;
      if (first === undefined) return;
      if (first.receipt?.refusal !== undefined) {
        this.#reject(first, first.receipt.refusal);
        continue;
      }
      if (this.#bundlesInFlight.size > 0 && !this.#window.fits([...this.#bundlesInFlight, bundle])) return;
      for (const each of bundle) this.#dequeue(each);
      this.#raiseBarrier(bundle.at(-1)?.sequencing);
      this.#bundlesInFlight.add(bundle);
      void this.#submit(bundle);
    }
  }

  /** Submits a bundle with the latest deadline of its operations, and settles the operations. */
  async #submit(bundle: readonly PendingOperation[]): Promise<void> {
    const before = this.#sentTotals;
    const after = {
      commands: before.commands + bundle.filter((each) => !isQuery(each)).length,
      resultBytes: bundle.reduce((sum, each) => sum + each.resultBytes, before.resultBytes),
    };
    this.#sentTotals = after;
    let bytes = 0;
    for (const each of bundle) bytes += each.bytes;
    this.#bytesInFlight += bytes;
    try {
      const left =
        bundle.reduce((last, { deadline }) => Math.max(last, deadline), 0) - this.#timing.runningMillis();
      const operations = bundle.map(bytesToSend);
      const reply = await this.#client.submit(operations, { deadlineMillis: Math.max(1, left) });
      this.#window.observe(
        bundle,
        reply.outcomes.map((outcome) => (outcome.ok ? outcome.result.length : 0)),
      );
      present(reply.outcomes[bundle.length - 1], "one outcome per operation");
      this.#onReply(bundle, reply, after);
      if (this.#queue.size > 0) this.#refuseOverdue(bytes, bundle.length);
    } catch (error) {
      this.#onFailure(bundle, error, before, after);
    } finally {
      this.#bytesInFlight -= bytes;
      this.#bundlesInFlight.delete(bundle);
      if (bundle.length > 1 || this.#queue.size > 0)
        this.#pacer.gather(this.#hasRemoteCallers ? returningBytesOf(bundle.length, bytes) : 0);
    }
  }

  /** Resolves a bundle's operations, and repeats those that the store has refused because of their large results. */
  #onReply(bundle: readonly PendingOperation[], reply: VerifiedReply, after: SentTotals): void {
    const large: PendingOperation[] = [];
    for (const [position, each] of bundle.entries()) {
      const outcome = reply.outcomes[position];
      const isLarge = outcome?.ok === false && bundle.length > 1 && needsOwnRequest(outcome.text);
      if (isLarge && this.#mayRepeat(bundle.slice(position), after)) large.push(each);
      else this.#resolve(each, { reply, position });
    }
    for (const each of large) each.resultBytes = LIMITS.largeBytesMax;
    if (large.length > 0) this.#repeat(large);
  }

  /** Whether the first of a bundle's last operations may execute after all that have been sent. */
  #mayRepeat(rest: readonly PendingOperation[], after: SentTotals): boolean {
    return !this.#isOrdered || (this.#sentTotals.commands === after.commands && rest.every(isStoreRead));
  }

  /** Repeats or rejects a bundle's operations. `before` and `after` are the totals without and with the bundle. */
  #onFailure(
    bundle: readonly PendingOperation[],
    error: unknown,
    before: SentTotals,
    after: SentTotals,
  ): void {
    const displaced =
      this.#sentTotals !== after && exceedsKeptBytes(this.#sentTotals.resultBytes - before.resultBytes);
    const hasOnlyQueries = this.#sentTotals.commands === before.commands;
    if (error instanceof SupersededError && displaced) return this.#onReplyLost(bundle, hasOnlyQueries);
    for (const each of bundle) this.#reject(each, error);
  }

  /**
   * Rejects operations that have been queued for too long, or will be late. Called only after a reply, which shows that the
   * cluster works and that the wait is caused by overload.
   */
  #refuseOverdue(bytes: number, count: number): void {
    const limit = this.#waitMillisMax;
    const now = this.#timing.runningMillis();
    if (this.#isBacklogged) this.#backlog.onServed({ bytes, count }, this.#queue.size, now * 1000);
    for (const each of this.#queue) {
      if (now - each.since <= limit || !this.#isQueueLong) return;
      this.#reject(
        each,
        new OverloadedError(
          `the command has waited for its turn longer than the limit of ${limit} ms`,
          {},
          this.#backlog.waitOf(this.#queue.size),
        ),
      );
    }
  }

  /** Returns the unsettled operations of a bundle to the front of the queue. */
  #repeat(bundle: readonly PendingOperation[]): void {
    const unsettled = bundle.filter((each) => this.#unsettled.has(each));
    this.#queue = new Set([...unsettled, ...this.#queue]);
    for (const each of unsettled) this.#backlog.bytes += each.bytes;
    // The call that holds a barrier cannot end while its operation waits behind that barrier.
    for (const each of unsettled)
      if (this.#barrier !== undefined || each.sequencing?.isUrgent === true) this.#urgent.add(each);
  }

  /**
   * Called when the results of later bundles have displaced this bundle's reply at the replicas. A bundle of
   * queries is sent again, unless a command was sent with or after those queries: a query must not see the
   * effect of a later command.
   */
  #onReplyLost(bundle: readonly PendingOperation[], mayRepeat: boolean): void {
    this.#window.reset();
    if (mayRepeat) return this.#repeat(bundle);
    for (const each of bundle) {
      this.#reject(
        each,
        isQuery(each) ? new OverloadedError(REPLY_LOST_MESSAGE) : new DeadlineError(REPLY_LOST_MESSAGE, true),
      );
    }
  }
}

/**
 * Returns the bytes of an operation for its request, and marks the operation as sent. After that, the caller
 * can no longer ask for a receipt.
 */
function bytesToSend({ operation, receipt }: PendingOperation): Uint8Array {
  if (receipt === undefined) return operation;
  receipt.isSent = true;
  return receipt.isWanted ? encodeOperation(OperationKind.Receipt, operation) : operation;
}
