import { UNDER_WAY_MIN } from "@destiny/core/kernel/flow";
import type { Micros } from "@destiny/core/kernel/ids";
import { needsOwnRequest } from "@destiny/core/key-value/refusal";
import { CLIENT_BYTES_MAX } from "@destiny/core/replica/state/retention/kept-replies";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { LIMITS } from "@destiny/core/wire/limits";
import type { Timing } from "@destiny/system/time/running-time";
import { DeadlineError, OverloadedError, SupersededError } from "../../client-errors.ts";
import type { VerifiedReply } from "../../proofs/verified-reply.ts";
import type { Settlement } from "../requests/session-port.ts";
import { BundleCount } from "./bundle-count.ts";
import { BundlePacer, holdMillisOf, returningBytesOf } from "./bundle-pacer.ts";
import { type LaneName, type OperationCall, rejectCall } from "./call.ts";
import { type Bundle, Lane } from "./lane.ts";
import { nextBundle, type PackedCalls, packCalls } from "./next-bundle.ts";
import { ResultBudgets } from "./result-budgets.ts";
import { exceedsKeptBytes, isQuery, isReturned, isStoreRead, ResultWindow } from "./result-window.ts";
import type { Sequencing } from "./sequencing.ts";
import type { Takers } from "./takers.ts";

/** `waitMillisMax` applies to a lane with more operations or bytes. Fewer are normal for callers that await their replies. */
const SHORT_LANE = { operations: 256, bytes: 4_194_304 };
const REPLY_LOST_MESSAGE = `the reply was lost, and replicas keep only the last ${CLIENT_BYTES_MAX} bytes of a client's results`;

/** What a client's callers expect of their operations. */
export interface QueuePolicy {
  /**
   * Maximum time in a long lane. Operations that would be or have been queued for longer are rejected
   * with {@link OverloadedError}. By default, operations wait until their deadline.
   */
  waitMillisMax: number;
  /** Whether a query must never see the effect of a command that was submitted after it; false by default. */
  isOrdered: boolean;
  /** Whether the callers are in other processes, so that their next operations come a moment after a reply. */
  hasRemoteCallers: boolean;
}

/** Running totals over all sent bundles: the number of commands, and the maximum size of the results. */
interface SentTotals {
  readonly commands: number;
  readonly resultBytes: number;
}

/** A bundle in flight, with the totals without and with that bundle. */
interface Sent extends PackedCalls {
  readonly before: SentTotals;
  readonly after: SentTotals;
  readonly at: Micros;
}

/**
 * A lane that packs many operations into few requests. Operations that arrive together, or while a request of
 * the lane is in flight, are sent together; an idle lane adds no delay ({@link BundlePacer}). Operations keep
 * their order, except as their {@link Sequencing} says. When results are large, fewer requests are in flight
 * ({@link ResultWindow}).
 */
export class BundlingLane extends Lane<OperationCall> {
  readonly results: ResultWindow = new ResultWindow();
  /** The waiting operations that are sent before the others, in bundles of their own. */
  readonly urgent: Set<OperationCall> = new Set();
  readonly #name: LaneName;
  readonly #policy: Readonly<QueuePolicy>;
  readonly #budgets = new ResultBudgets(this.results);
  readonly #count = new BundleCount();
  readonly #timing: Timing;
  readonly #pacer: BundlePacer;
  /** False while the pacer gathers further operations. */
  #isDue = false;
  /** The barrier of a call that was sent and has not ended. Until then, only urgent operations are sent. */
  #barrier: Sequencing | undefined;
  readonly #inFlight = new Set<readonly OperationCall[]>();
  #sentAt: Micros = 0;
  #sentTotals: SentTotals = { commands: 0, resultBytes: 0 };

  constructor(name: LaneName, takers: Takers, policy: Readonly<QueuePolicy>, timing: Timing) {
    super(takers);
    this.#name = name;
    this.#timing = timing;
    this.#policy = policy;
    const send = (): void => {
      this.#isDue = true;
      if (this.waiting.size > 0) this.offer(timing.runningMillis() * 1000);
    };
    this.#pacer = new BundlePacer(timing, send, () =>
      holdMillisOf(this.#inFlight.size, takers, timing.runningMillis() * 1000 - this.#sentAt),
    );
  }

  /** Whether an urgent operation waits only for the pacer. */
  get isGatheringUrgent(): boolean {
    return this.urgent.size > 0 && !this.#isDue;
  }

  /** Queues a call, or rejects it if it would wait too long. */
  add(call: OperationCall): void {
    const { sequencing, bytes } = call;
    // The next attempt of the call that holds the barrier keeps the place of the first attempt.
    const isUrgent =
      sequencing !== undefined && (sequencing.isUrgent === true || sequencing === this.#barrier);
    if (this.isBacklogged && !isUrgent) {
      const refusal = this.backlog.refusalOf(this.waiting.size, call.deadline - call.queuedAt, this.#waitMax);
      if (refusal !== null) return rejectCall(call, refusal);
    }
    this.waiting.add(call);
    this.backlog.bytes += bytes;
    if (isUrgent) this.urgent.add(call);
    // Operations that have waited for room stay due, or else the other lanes would take all free places.
    if (!this.isBacklogged) this.#isDue = false;
    this.#pacer.onQueued(!isUrgent && this.#inFlight.size > 0 && this.#name !== "largeReads", bytes);
  }

  nextBytes(bytesMax: number): number {
    return this.#next(bytesMax)?.calls.reduce((sum, { bytes }) => sum + bytes, 0) ?? 0;
  }

  #next(bytesMax: number) {
    if (!this.#isDue || this.#budgets.awaitsReturns) return undefined;
    const calls = this.#nextCalls(bytesMax);
    if (calls.length === 0) return undefined;
    const budget = this.#budgets.budgetFor(calls, !this.takers.isSpread);
    if (budget === null || !this.#hasRoomForResults(calls, budget !== undefined)) return undefined;
    return { calls, budget };
  }

  take(bytesMax: number): Bundle | undefined {
    const { calls, budget } = this.#next(bytesMax) ?? {};
    if (calls === undefined) return undefined;
    const before = this.#sentTotals;
    const after = { ...before };
    for (const call of calls) {
      this.remove(call);
      if (!isQuery(call)) after.commands += 1;
      after.resultBytes += call.resultBytes;
    }
    this.#sentTotals = after;
    this.#raiseBarrier(calls.at(-1)?.sequencing);
    this.#inFlight.add(calls);
    const sent = { ...packCalls(calls), before, after, at: this.#timing.runningMillis() * 1000 };
    this.#sentAt = sent.at;
    sent.submission.budget = budget;
    if (budget !== undefined) this.#budgets.onSent(budget);
    return {
      submission: sent.submission,
      calls,
      outlastsCalls: true,
      end: (ended) => this.#end(sent, ended),
    };
  }

  protected override *refusable(): Iterable<OperationCall> {
    for (const call of this.waiting) if (!this.urgent.has(call)) yield call;
  }

  protected override remove(call: OperationCall): void {
    super.remove(call);
    this.urgent.delete(call);
  }

  get #waitMax(): Micros {
    // Bytes that wait for a window to open are no sign of overload.
    const hasManyBytes = this.backlog.bytes > SHORT_LANE.bytes && this.backlog.isRateSteady;
    const isLong = this.waiting.size > SHORT_LANE.operations || hasManyBytes;
    return isLong ? this.#policy.waitMillisMax * 1000 : Number.POSITIVE_INFINITY;
  }

  /** The calls of the next bundle. Rejects the calls before them that ask for a receipt in vain. */
  #nextCalls(bytesMax: number): readonly OperationCall[] {
    const estimates =
      this.#name === "commands"
        ? {
            callsMax: this.#count.max,
            expectedBytesOf: (call: OperationCall) => this.results.expectedBytesOf(call),
          }
        : undefined;
    for (;;) {
      const sendable = this.urgent.size > 0 || this.#barrier !== undefined ? this.urgent : this.waiting;
      const calls = nextBundle(sendable, this.takers.bundleBytes, bytesMax, estimates);
      const [first] = calls;
      if (first?.receipt?.refusal === undefined) return calls;
      this.reject(first, first.receipt.refusal);
    }
  }

  #hasRoomForResults(calls: readonly OperationCall[], hasBudget: boolean): boolean {
    if (hasBudget && this.#budgets.inFlight === this.#inFlight.size) return true;
    // The replicas execute one large read while the client verifies the other.
    if (this.#name === "largeReads") return this.#inFlight.size < UNDER_WAY_MIN;
    return this.#inFlight.size === 0 || this.results.fits([...this.#inFlight, calls]);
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

  #end(sent: Sent, settlement: Settlement): void {
    const { calls, bytes } = sent;
    this.#inFlight.delete(calls);
    const { budget } = sent.submission;
    if (budget !== undefined)
      this.#budgets.onEnded(budget, settlement.ok && isReturned(settlement.reply.outcomes.at(-1)));
    if (settlement.ok) this.#onReply(sent, settlement.reply, settlement.at);
    else this.#onFailure(sent, settlement.error);
    if (calls.length === 1 && this.waiting.size === 0) return;
    this.#isDue = false;
    this.#pacer.gather(this.#policy.hasRemoteCallers ? returningBytesOf(calls.length, bytes) : 0);
  }

  /** Resolves a bundle's operations, and repeats those that the store has refused because of their large results. */
  #onReply(sent: Sent, reply: VerifiedReply, now: Micros): void {
    const { calls, positions, after } = sent;
    this.results.observe(sent, reply.outcomes);
    this.#count.onReply(calls.length, now - sent.at);
    const large: OperationCall[] = [];
    for (const [index, call] of calls.entries()) {
      const position = positions?.[index] ?? index;
      const outcome = reply.outcomes[position];
      if (call.isSettled || isReturned(outcome)) continue;
      const isLarge = outcome?.ok === false && calls.length > 1 && needsOwnRequest(outcome.text);
      call.isSettled = !(isLarge && this.#mayRepeat(calls.slice(index), after));
      if (call.isSettled) call.resolve({ reply, position, times: sent.submission.times });
      else large.push(call);
    }
    for (const call of large) call.resultBytes = LIMITS.largeBytesMax;
    this.#repeat(large);
    this.#takeBack(calls, reply.outcomes);
    if (this.isBacklogged) this.#refuseOverdue(sent, now);
  }

  /** Puts the calls that have not run at their places in the lane. Replies may come in any order. */
  #takeBack(calls: readonly OperationCall[], outcomes: readonly Outcome[]): void {
    if (!isReturned(outcomes.at(-1))) return;
    const first = outcomes.findIndex(isReturned);
    const call = calls[first];
    const outcome = outcomes[first];
    if (call !== undefined && outcome?.ok === false && needsOwnRequest(outcome.text))
      call.resultBytes = LIMITS.largeBytesMax;
    this.#repeat(calls.slice(first));
    this.waiting = new Set([...this.waiting].sort((a, b) => a.number - b.number));
    // Calls that were urgent only because of a barrier that has ended must not overtake these.
    for (const each of this.waiting)
      if (this.urgent.delete(each) && (this.#barrier !== undefined || each.sequencing?.isUrgent === true))
        this.urgent.add(each);
  }

  /** Whether the first of a bundle's last operations may execute after all that have been sent. */
  #mayRepeat(rest: readonly OperationCall[], after: SentTotals): boolean {
    return (
      !this.#policy.isOrdered || (this.#sentTotals.commands === after.commands && rest.every(isStoreRead))
    );
  }

  /**
   * Rejects a bundle's operations. If the results of later bundles have displaced its reply at the replicas,
   * a bundle of queries is sent again, unless a command was sent with or after those queries: a query must
   * not see the effect of a later command. The callers of the reads' lanes repeat their reads themselves.
   */
  #onFailure({ calls, before, after }: Sent, error: unknown): void {
    const totals = this.#sentTotals;
    const isDisplaced = totals !== after && exceedsKeptBytes(totals.resultBytes - before.resultBytes);
    const isLost = error instanceof SupersededError && isDisplaced && this.#name === "commands";
    if (isLost) this.results.reset();
    if (isLost && totals.commands === before.commands) return this.#repeat(calls);
    for (const call of calls) rejectCall(call, isLost ? lostReplyError(call) : error);
  }

  /**
   * Rejects operations that have waited for too long, or will be late. Called only after a reply, which shows
   * that the cluster works and that the wait is caused by overload.
   */
  #refuseOverdue({ bytes, calls }: Sent, now: Micros): void {
    this.backlog.onServed({ bytes, count: calls.length }, this.waiting.size, now);
    for (const call of this.waiting) {
      if (now - call.queuedAt <= this.#waitMax) return;
      const message = `the command has waited for its turn longer than the limit of ${this.#policy.waitMillisMax} ms`;
      this.reject(call, new OverloadedError(message, {}, this.backlog.waitOf(this.waiting.size)));
    }
  }

  /** Returns the unsettled operations of a bundle to the front of the lane. */
  #repeat(calls: readonly OperationCall[]): void {
    const unsettled = calls.filter(({ isSettled }) => !isSettled);
    if (unsettled.length === 0) return;
    this.waiting = new Set([...unsettled, ...this.waiting]);
    for (const call of unsettled) {
      call.submission = null;
      this.backlog.bytes += call.bytes;
      // The call that holds a barrier cannot end while its operation waits behind that barrier.
      if (this.#barrier !== undefined || call.sequencing?.isUrgent === true) this.urgent.add(call);
    }
  }
}

function lostReplyError(call: OperationCall): Error {
  return isQuery(call)
    ? new OverloadedError(REPLY_LOST_MESSAGE)
    : new DeadlineError(REPLY_LOST_MESSAGE, true);
}
