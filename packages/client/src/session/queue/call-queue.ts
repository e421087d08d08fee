import { RATE_MICROS } from "@destiny/core/kernel/flow";
import type { Micros } from "@destiny/core/kernel/ids";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import { ClosedError, DeadlineError, describeRefusal } from "../../client-errors.ts";
import type { Settlement } from "../requests/session-port.ts";
import type { Submission } from "../requests/submission.ts";
import { lateError } from "./backlog.ts";
import { BundlingLane, type QueuePolicy } from "./bundling-lane.ts";
import { type Call, type LaneName, type OperationCall, type RequestCall, rejectCall } from "./call.ts";
import type { Bundle, Lane } from "./lane.ts";
import { RequestLane } from "./request-lane.ts";
import { type Taker, Takers } from "./takers.ts";

/** The deadlines of more calls than this are checked at most once in this time. */
const MANY_CALLS = { count: 2_048, micros: 25_000 };
const CLOSED_MESSAGE = "the client is closed";

/**
 * Holds a client's unsettled calls with their deadlines. The calls wait in lanes, and a session takes a bundle
 * when it has room: urgent commands first, then from each lane in turn (docs/design.md#admission-control).
 */
export class CallQueue {
  readonly takers: Takers = new Takers();
  readonly policy: QueuePolicy = {
    waitMillisMax: Number.POSITIVE_INFINITY,
    isOrdered: false,
    hasRemoteCallers: false,
  };
  /** When {@link expire} is due. The sessions' timers watch this time, so a call needs no timer of its own. */
  expireAt: Micros = Number.POSITIVE_INFINITY;
  /** The number of requests that have ended without a reply. */
  failures = 0;
  #afterRequest: (() => void) | undefined;
  readonly #queueMax: number;
  readonly #timing: Timing;
  readonly #requests = new RequestLane(this.takers);
  /** Each is created with its first call. */
  readonly #bundling: { [Name in LaneName]?: BundlingLane } = {};
  /** All lanes. The one that was served last is at the end. */
  readonly #lanes: Lane[] = [this.#requests];
  readonly #taken = new Map<
    Submission,
    { readonly bundle: Bundle; readonly taker: Taker; readonly lane: Lane }
  >();
  #isClosed = false;

  /** `queueMax` limits the whole requests that wait. Only single operations use `timing`. */
  constructor(queueMax: number, timing: Timing = REAL_TIMING) {
    this.#queueMax = queueMax;
    this.#timing = timing;
  }

  /** The number of calls that no session has taken. */
  get waiting(): number {
    return this.#lanes.reduce((sum, { waiting }) => sum + waiting.size, 0);
  }

  get isEmpty(): boolean {
    return this.#taken.size + this.waiting === 0;
  }

  /** Whether a call is unsettled that is not the read of a live query. */
  get hasCallsBesideLive(): boolean {
    const { live } = this.#bundling;
    return (
      this.waiting > (live?.waiting.size ?? 0) || [...this.#taken.values()].some(({ lane }) => lane !== live)
    );
  }

  /** The earliest deadline of the calls at the heads of the lanes. */
  get firstDeadline(): Micros {
    return Math.min(
      ...this.#lanes.map(({ waiting: [first] }) => first?.deadline ?? Number.POSITIVE_INFINITY),
    );
  }

  get hasUrgentCall(): boolean {
    return (this.#bundling.commands?.urgent.size ?? 0) > 0;
  }

  /** The size of the largest recent result in the lane `reads`. */
  get recentReadBytes(): number {
    return this.#bundling.reads?.results.queryBytes ?? 0;
  }

  /** Queues a whole request. It may be sent or rejected before this method returns. */
  addRequest(call: RequestCall, now: Micros): void {
    if (this.#isClosed) return rejectCall(call, new ClosedError(CLOSED_MESSAGE));
    this.expireAt = Math.min(this.expireAt, call.deadline);
    this.#requests.add(call, this.#queueMax, now);
  }

  /** Queues an operation. It may be rejected before this method returns, but is sent only later. */
  addOperation(call: OperationCall, lane: LaneName): void {
    if (this.#isClosed) return rejectCall(call, new ClosedError(CLOSED_MESSAGE));
    this.expireAt = Math.min(this.expireAt, call.deadline);
    (this.#bundling[lane] ?? this.#createLane(lane)).add(call);
  }

  /** Rejects those of the calls that have not settled. A call that a session has taken may still execute. */
  cancel(calls: Iterable<Call>, reason: unknown, now: Micros): void {
    for (const call of calls) if (!call.isSettled) this.#cancel(call, reason);
    for (const { session } of this.takers.all) session.advance(now);
  }

  /** Adds a session. The first one takes from all lanes, and the others take only spread commands. */
  attach(taker: Taker): void {
    this.takers.all = [...this.takers.all, taker];
  }

  /** Called when a session closes. The queue closes with its first session. */
  detach(taker: Taker): void {
    if (taker === this.takers.first) this.#isClosed = true;
    else this.takers.all = this.takers.all.filter((each) => each !== taker);
  }

  /** Gives a session the next bundle of at most `bytesMax` bytes. The session must {@link settle} it. */
  take(taker: Taker, bytesMax: number): Submission | undefined {
    const { commands } = this.#bundling;
    if (commands !== undefined && commands.urgent.size > 0) {
      const urgent = this.#takeFrom(commands, taker, bytesMax);
      if (urgent !== undefined || commands.isGatheringUrgent) return urgent;
    }
    for (const lane of this.#lanes) {
      const submission = lane.waiting.size > 0 ? this.#takeFrom(lane, taker, bytesMax) : undefined;
      if (submission === undefined) continue;
      this.#lanes.push(...this.#lanes.splice(this.#lanes.indexOf(lane), 1));
      return submission;
    }
    return undefined;
  }

  /** The size of a bundle that {@link take} could give, or 0. */
  nextBytes(taker: Taker, bytesMax: number): number {
    for (const lane of this.#lanes) {
      const bytes = lane.waiting.size > 0 && this.#mayTake(lane, taker) ? lane.nextBytes(bytesMax) : 0;
      if (bytes > 0) return bytes;
    }
    return 0;
  }

  /** Refuses the calls that have spent half of their time since the wait for a credit began. */
  refuseLate(since: Micros, now: Micros, wait: Micros): void {
    // Other sessions may still serve spread commands.
    if (this.takers.isSpread && this.#taken.size > 0) return;
    for (const lane of this.#lanes)
      for (const call of lane.waiting)
        if (2 * now >= Math.max(since, call.queuedAt ?? 0) + call.deadline)
          lane.reject(call, lateError(wait));
  }

  /** When {@link refuseLate} is due, if it was last called at this time. */
  refusalAt(last: Micros): Micros {
    return Math.ceil(last + Math.max(MANY_CALLS.micros, Math.min((this.expireAt - last) / 2, RATE_MICROS)));
  }

  /** Passes a submission's outcome to its calls. Only the first outcome counts. */
  settle(submission: Submission, settlement: Settlement): void {
    const taken = this.#taken.get(submission);
    this.#taken.delete(submission);
    if (taken !== undefined && !settlement.ok) this.failures += 1;
    taken?.bundle.end(settlement);
    this.#afterRequest?.();
    this.#afterRequest = undefined;
  }

  /** Calls back when the next request has ended. Replaces an earlier callback, and must not make a call. */
  afterNextRequest(callback: () => void): void {
    this.#afterRequest = callback;
  }

  /** Rejects the calls that no session has taken. */
  rejectWaiting(error: () => Error): void {
    for (const lane of this.#lanes) for (const call of lane.waiting) lane.reject(call, error());
  }

  /**
   * Rejects the calls whose deadline has passed, and returns whether there were any. The session `caller`
   * advances by itself afterwards.
   */
  expire(caller: Taker, now: Micros): boolean {
    if (now < this.expireAt) return false;
    let hasLate = false;
    let earliest = Number.POSITIVE_INFINITY;
    let count = 0;
    const isLate = ({ deadline }: Pick<Call, "deadline">): boolean => {
      if (deadline > now) earliest = Math.min(earliest, deadline);
      else hasLate = true;
      count += 1;
      return deadline <= now;
    };
    this.#expireTaken(isLate);
    for (const lane of this.#lanes)
      for (const call of lane.waiting)
        if (isLate(call)) lane.reject(call, deadlineError(this.takers.first, false));
    this.expireAt = count > MANY_CALLS.count ? Math.max(earliest, now + MANY_CALLS.micros) : earliest;
    for (const taker of this.takers.all) if (taker !== caller) taker.session.advance(now);
    return hasLate;
  }

  #expireTaken(isLate: (item: Pick<Call, "deadline">) => boolean): void {
    for (const [submission, { bundle, taker }] of this.#taken) {
      if (isLate(submission))
        taker.abandon(submission, deadlineError(taker, submission.message !== null, submission));
      // A bundle that other calls wait for is sent whole, also if it is not signed yet.
      for (const call of bundle.calls)
        if (!call.isSettled && isLate(call)) rejectCall(call, deadlineError(taker, true, submission));
    }
  }

  #createLane(name: LaneName): BundlingLane {
    const lane = new BundlingLane(name, this.takers, this.policy, this.#timing);
    this.#bundling[name] = lane;
    this.#lanes.unshift(lane);
    return lane;
  }

  #mayTake(lane: Lane, taker: Taker): boolean {
    return lane === this.#bundling.commands
      ? this.takers.mayTakeCommands(taker)
      : taker === this.takers.all[0];
  }

  #takeFrom(lane: Lane, taker: Taker, bytesMax: number): Submission | undefined {
    const isCommands = lane === this.#bundling.commands;
    const bundle = this.#mayTake(lane, taker) ? lane.take(bytesMax) : undefined;
    if (bundle === undefined) return undefined;
    const { submission, calls } = bundle;
    if (isCommands) this.takers.onCommandsTaken(submission.bytes);
    for (const call of calls) call.submission = submission;
    this.#taken.set(submission, { bundle, taker, lane });
    return submission;
  }

  #cancel(call: Call, reason: unknown): void {
    const taken = call.submission && this.#taken.get(call.submission);
    if (!taken) this.#lanes.find(({ waiting }) => waiting.has(call))?.reject(call, reason);
    rejectCall(call, reason);
    if (!taken) return;
    const { submission, calls, outlastsCalls } = taken.bundle;
    if (outlastsCalls && submission.message !== null) return;
    if (calls.every(({ isSettled }) => isSettled)) taken.taker.abandon(submission, reason);
  }
}

function deadlineError({ session }: Taker, isSent: boolean, submission?: Submission): DeadlineError {
  const refusals = [...(submission?.refusals ?? [])].map(
    ([replica, code]) => `replica ${replica}: ${describeRefusal(code)}`,
  );
  const what = isSent
    ? "no reply that could be verified came in time"
    : "the deadline passed before its turn came";
  return new DeadlineError([what, session.describeLinks(), ...refusals].join("; "), isSent);
}
