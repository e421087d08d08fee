import type { Digest } from "../../kernel/ids.ts";
import { rulesOf } from "../../kernel/rules.ts";
import type { Delivery } from "../../ordering/orderer.ts";
import type { Parameters } from "../../parameters.ts";
import { OperationKind } from "../../service/interface/operation.ts";
import { hasSession } from "../../wire/clients/client-id.ts";
import { encodeOutcome, OutcomeCode } from "../../wire/clients/reply.ts";
import type { Request } from "../../wire/clients/request.ts";
import { outcomeOfUserRefusal } from "../../wire/clients/user-refusal.ts";
import { LIMITS } from "../../wire/limits.ts";
import { isBatchReading, subjectOf } from "../../wire/peers/batch-reading.ts";
import { readingOf } from "../../wire/peers/clock-reading.ts";
import type { RequestObserver } from "../base/request-observer.ts";
import type { ClientTable } from "../state/clients/client-table.ts";
import type { ClientChange } from "../state/members/client-change.ts";
import type { EpochState } from "../state/members/epoch-state.ts";
import { NO_TIME, type Occasion, type TimeAnswer } from "./invocation/occasion.ts";
import { type Awaited, OperationRunner } from "./operation-runner.ts";
import { roundTasks, type TaskParts } from "./round-tasks.ts";
import type { ScheduledParts } from "./run-scheduled.ts";
import { runDueCommands } from "./run-scheduled.ts";
import type { RoundDemand } from "./time/agreed-time.ts";
import { type AgreedTime, Ending } from "./time/agreed-time.ts";
import { batchClockOf } from "./time/batch-clock.ts";
import { bytesOf, type Deferred } from "./time/deferred-requests.ts";
import { Rounds } from "./time/rounds.ts";
import { WORK_LIMITS } from "./time/work-limits.ts";

export interface RequestRunnerOptions extends Omit<TaskParts, "operations" | "epoch" | "onWork" | "onStep"> {
  readonly clients: Pick<ClientTable, "isWithinBudget" | "setWithinBudget">;
  readonly parameters: Parameters;
  readonly epoch: Pick<EpochState, "hasEnded" | "clientChange" | "isPreparing" | "trySwitch">;
  /**
   * Called when a request was deferred or a clock reading was executed. The request gets no reply now, but
   * must not be proposed again.
   */
  readonly taken?: ((client: Digest, timestamp: number) => void) | undefined;
  readonly requestObserver?: RequestObserver | undefined;
}

/** A request with the encoded outcome of each of its operations. */
export interface ExecutedRequest {
  readonly request: Request;
  readonly results: readonly Uint8Array[];
  /** Whether the request has waited for the agreed time, so that its coordinator need not be the entry's. */
  readonly wasDeferred?: boolean;
}

/** The entry that is executing. */
export interface RunningEntry {
  readonly delivery: Delivery;
  /** The requests that have finished during this entry. */
  readonly executed: ExecutedRequest[];
  /** The total size of the results in `executed`. */
  bytes: number;
  /** Whether the batch has brought a time for its requests. */
  readonly hasTime: boolean;
}

/** A request with the outcomes of the operations that have run. */
interface RunningRequest {
  readonly request: Request;
  readonly results: Uint8Array[];
  /** The work that is not charged to the request's identity. */
  readonly freeWork?: number;
  /** As in {@link Deferred}. */
  readonly firstTime?: number | undefined;
}

const TOO_MANY_WAITING_MESSAGE = "too many requests wait for the agreed time; try again later";
const REMOVED_OUTCOME = encodeOutcome({
  ok: false,
  code: OutcomeCode.ServiceFailed,
  text: "the client's key was removed while this operation waited for the agreed time",
});
const RETURNED_OUTCOME = encodeOutcome({ ok: false, code: OutcomeCode.Returned });
const OVERLOADED_OUTCOME = encodeOutcome({ ok: false, code: OutcomeCode.Overloaded });

/**
 * Runs requests, and defers those that need the agreed time or have used their turn
 * (docs/design.md#work-limits). The tasks of `round-tasks.ts` continue them.
 */
export class RequestRunner {
  /** The whole units of work that were charged to identities since the start. */
  chargedWork = 0;
  readonly rounds: Rounds<RunningEntry>;
  readonly #options: RequestRunnerOptions;
  readonly #operations: OperationRunner;
  #steps = 0;
  readonly #parts: TaskParts;

  constructor(options: RequestRunnerOptions) {
    this.#options = options;
    this.#operations = new OperationRunner(options, options.time.readers);
    this.#parts = this.#taskParts();
    const tasks = roundTasks<RunningEntry>(this.#parts, {
      resumeAll: (entry) => this.#resumeAll(options.time, entry),
      runTurn: (identity, entry) => this.#runTurn(options.time, identity, entry),
    });
    this.rounds = new Rounds(tasks);
  }

  #taskParts(): TaskParts {
    const { time, keys, unfinished } = this.#options;
    const { service, hash, parameters, epoch, quota, workLimiter, onScheduledFailure } = this.#options;
    return {
      service,
      hash,
      parameters,
      epoch,
      quota,
      workLimiter,
      onScheduledFailure,
      time,
      keys,
      unfinished,
      operations: this.#operations,
      users: this.#options.users,
      attachments: this.#options.attachments,
      onQueueBehind: this.#options.onQueueBehind,
      onWork: (units: number) => this.#addWork(units),
      onStep: () => {
        this.#steps += 1;
      },
    };
  }

  #addWork(units: number): void {
    this.chargedWork += Math.max(0, Math.floor(units));
  }

  /** Background steps run since the start. */
  get steps(): number {
    return this.#steps;
  }

  /** Called before the requests of each entry. */
  beginEntry(delivery: Delivery, requests: readonly Request[]): RunningEntry {
    const hasTime = takeBatchTime(this.#parts, this.rounds, delivery, requests);
    return { delivery, executed: [], bytes: 0, hasTime };
  }

  /** Executes the request if it is a reading of a replica's clock. Returns whether it is one. */
  takeReading(request: Request): boolean {
    const { time, taken } = this.#options;
    if (!time.isReading(request)) return false;
    if (request.valid !== true) return true;
    time.executeReading(request, this.rounds);
    const held = readingOf(request)?.held;
    if (held === undefined) this.#options.quota.takeReading(request);
    else this.#options.attachments.addHolder(request.client, held);
    taken?.(request.client, request.timestamp);
    return true;
  }

  /**
   * Runs a client's new request. The request is deferred if an operation must wait, or if an earlier
   * request of the client is deferred.
   */
  run(request: Request, entry: RunningEntry): void {
    const { time, taken } = this.#options;
    const results: Uint8Array[] = [];
    const isFirst = time.deferred.of(request.client).length === 0;
    const hasTime = entry.hasTime && !request.operations.some(this.#needsRound);
    const now = hasTime && !time.commands.holdsTime ? time.now : null;
    const answer = time.isAvailable ? now : NO_TIME;
    const freeWork = request.bytes.length / WORK_LIMITS.freeBytesPerUnit;
    const awaited = isFirst ? this.#runOperations({ request, results, freeWork }, entry, answer) : "earlier";
    if (awaited === null)
      // The results are copied to drop the array's spare capacity, because the reply keeps them for a long
      // time.
      return end(entry, { request, results: results.slice() });
    if (time.deferred.hasRoom(request, results)) {
      time.defer(request, results, awaited === "time", hasTime);
      return taken?.(request.client, request.timestamp);
    }
    this.release(request.client, entry);
    this.#finishAtOnce({ request, results }, entry);
    end(entry, { request, results });
  }

  /**
   * A proposer can keep a batch with its readings. That time is too old for a receipt, which dates the state that
   * its call has seen, and for a certificate, which may have expired since.
   */
  readonly #needsRound = (operation: Uint8Array): boolean =>
    operation[0] === OperationKind.Receipt || operation[0] === OperationKind.Users;

  /**
   * Finishes a client's deferred requests at once, because a later request of the client cannot be deferred
   * behind them. Operations that must wait fail.
   */
  release(client: Digest, entry: RunningEntry): void {
    const { time } = this.#options;
    for (const deferred of time.deferred.of(client)) {
      const running = { request: deferred.request, results: [...deferred.results] };
      time.onChange();
      this.#finishAtOnce(running, entry);
      time.deferred.remove(deferred);
      end(entry, { ...running, wasDeferred: true });
    }
  }

  /** Called after the requests of each entry. Runs what has waited for the end of a round or for a turn. */
  endEntry(entry: RunningEntry): void {
    const { time, epoch, workLimiter, quota } = this.#options;
    if (epoch.hasEnded) return this.#endEpoch(epoch.clientChange, entry);
    const ending = time.endEntry(this.rounds);
    workLimiter.refill(ending !== Ending.Entry);
    quota.sequences?.pace.advance(time.isStalled(ending) ? null : time.now);
    this.rounds.run(ending, entry);
  }

  /**
   * Ends the last entry of an epoch. The waiting operations of removed keys fail without running. Their
   * requests still get a reply, so that the operations that have run cannot run again if the key is admitted
   * again.
   */
  #endEpoch(change: ClientChange | null, entry: RunningEntry): void {
    const { time } = this.#options;
    if (change === null) return;
    for (const deferred of time.deferred.all()) {
      const { request } = deferred;
      const isOfUser = this.#options.users.keys.get(request.identity) !== undefined;
      if (isOfUser || change.lossOf(request.identity) !== "admission") continue;
      const results = request.operations.map((_, index) => deferred.results[index] ?? REMOVED_OUTCOME);
      time.onChange();
      time.deferred.remove(deferred);
      end(entry, { request, results, wasDeferred: true });
    }
    time.commands.onClientChange(change);
  }

  /**
   * Runs the requests that were deferred to the round that has ended. Requests queued behind them run until
   * they need the time themselves.
   */
  #resumeAll(time: AgreedTime, entry: RunningEntry): void {
    for (const deferred of time.deferred.all()) {
      if (
        !this.#options.workLimiter.waiting.has(this.#callerOf(deferred.request)) &&
        this.#resume(time, deferred, entry) &&
        entry.bytes >= LIMITS.entryResultsBytesMax
      )
        return;
    }
  }

  /** Continues the requests of an identity, oldest first, until the identity must wait again. */
  #runTurn(time: AgreedTime, identity: Digest, entry: RunningEntry): void {
    for (const deferred of time.deferred.ofCaller(identity)) {
      this.#resume(time, deferred, entry);
      if (this.#options.workLimiter.waiting.has(identity)) return;
    }
  }

  /**
   * Continues a deferred request as far as possible. Returns false if the request waits for an earlier one of
   * its client.
   */
  #resume(time: AgreedTime, deferred: Deferred, entry: RunningEntry): boolean {
    const { request } = deferred;
    if (time.deferred.of(request.client)[0] !== deferred) return false;
    const hasTime = deferred.round <= time.agreedRound && !time.commands.holdsTime;
    if (deferred.needsTime && !hasTime) return true;

    const results = [...deferred.results];
    time.onChange();
    if (hasTime && time.commands.isAnyBehind) deferred.firstTime ||= time.now;
    const { firstTime } = deferred;
    const awaited = this.#runOperations({ request, results, firstTime }, entry, hasTime ? time.now : null);
    if (awaited !== null) {
      if (time.deferred.advance(deferred, results, awaited === "time")) return true;
      this.#finishAtOnce({ request, results }, entry);
    }
    time.deferred.remove(deferred);
    end(entry, { request, results, wasDeferred: true });
    return true;
  }

  /** Gives each remaining operation a result, because the request has no room to wait. */
  #finishAtOnce(running: RunningRequest, entry: RunningEntry): void {
    if (this.#runOperations(running, entry, TOO_MANY_WAITING_MESSAGE) === null) return;
    const { request, results } = running;
    for (let left = request.operations.length - results.length; left > 0; left -= 1)
      results.push(OVERLOADED_OUTCOME);
  }

  /**
   * Runs the operations that have no result yet, and returns those beyond a budget to the client
   * (docs/design.md#large-results). Returns null if all have a result.
   */
  #runOperations(running: RunningRequest, entry: RunningEntry, time: TimeAnswer): Awaited | null {
    const { request, results } = running;
    const { clients, quota, users } = this.#options;
    // A key can end while its request waits.
    const refusal = users.refusalOf(request.client, request);
    if (refusal) {
      const outcome = encodeOutcome(outcomeOfUserRefusal(refusal));
      while (results.length < request.count) results.push(outcome);
      return null;
    }
    quota.sequences?.begin();
    const stop = this.#runAllowed(running, entry, time);
    if (typeof time === "number") this.#options.time.commands.onTimedRequest(time);
    const hasEnded = stop === null || stop === "exceeded";
    const seconds =
      quota.sequences?.charge(this.#callerOf(request), hasEnded ? request.bytes.length : 0) ?? 0;
    if (seconds > 0) quota.sequences?.pace.add(this.#callerOf(request), seconds);
    if (!hasEnded) return stop;
    if (request.budget !== undefined) clients.setWithinBudget(request.client, stop === null);
    while (results.length < request.count) results.push(RETURNED_OUTCOME);
    return null;
  }

  /** Runs operations within the allowance of their identity. */
  #runAllowed(
    { request, results, freeWork = 0, firstTime }: RunningRequest,
    { delivery }: RunningEntry,
    time: TimeAnswer,
  ): Awaited | "exceeded" | null {
    const { operations, budget } = request;
    const occasion = this.#occasionOf(request, delivery, time);
    const { caller } = occasion;
    // A turn needs rounds, and so a cluster with an agreed time.
    const workLimiter = this.#options.time.isAvailable ? this.#options.workLimiter : undefined;
    if (workLimiter !== undefined && this.#mustWait(caller, firstTime)) workLimiter.waiting.add(caller);
    workLimiter?.onRequest(caller);
    const allowance = workLimiter?.allowanceOf(caller) ?? Number.POSITIVE_INFINITY;
    // A returned request takes room in the log, so it waits for its turn like any other.
    if (allowance > 0 && budget?.follows === true && !this.#options.clients.isWithinBudget(request.client))
      return "exceeded";
    const observer = this.#options.requestObserver?.runOf(request);
    observer?.onRunning(caller, request.count);
    const awaited = this.#operations.run(operations, occasion, results, {
      workMax: allowance > 0 ? allowance + freeWork : 0,
      budget,
    });
    observer?.onStopped();
    const { units } = this.#operations.work;
    if (units > freeWork) workLimiter?.charge(caller, units - freeWork);
    this.#addWork(units - freeWork);
    if (awaited === "turn") workLimiter?.waiting.add(caller);
    return awaited;
  }

  /** Whether the request, if it is deferred, waits for what its own account has done, and not for the cluster. */
  waitsForOwnAccount(request: Request): boolean {
    const caller = this.#callerOf(request);
    return this.#options.workLimiter.isThrottled(caller) || this.#mustWait(caller, undefined);
  }

  /** Whether the caller has written too much lately, or must follow due commands of its own account. */
  #mustWait(caller: Digest, firstTime: number | undefined): boolean {
    const { quota, time } = this.#options;
    if (quota.sequences?.pace.mustWait(caller) === true) return true;
    return time.commands.isBehind(caller, firstTime || time.now);
  }

  #callerOf({ identity }: Request): Digest {
    return this.#options.users.callerOf(identity);
  }

  #occasionOf(request: Request, { seq, entry }: Delivery, time: TimeAnswer): Occasion {
    const { identity: key, digest: origin, timestamp } = request;
    const certified = this.#options.users.keys.get(key);
    const caller = certified?.caller ?? key;
    const user = certified?.user;
    const serviceTime = this.#options.time.serviceTime;
    // A replica's gateway asks for its receipts without a session too.
    const isForOldLibrary =
      !rulesOf(this.#options.parameters).uniformReads &&
      !hasSession(request.client) &&
      request.operations[0]?.[0] !== OperationKind.Receipt;
    return {
      caller,
      user,
      key,
      origin,
      timestamp,
      isScheduled: false,
      seq,
      entry,
      time,
      serviceTime,
      isForOldLibrary,
    };
  }
}

/** Records a finished request, whose operations all have results, in the entry. */
export function end(entry: RunningEntry, executed: ExecutedRequest): void {
  entry.executed.push(executed);
  entry.bytes += bytesOf(executed.results);
}

/**
 * Advances the time by the readings with which a batch ends, and runs the scheduled commands that become due.
 * Returns whether the batch's requests may use the time. Otherwise those that read it wait for a round.
 */
function takeBatchTime(
  parts: ScheduledParts,
  demand: RoundDemand,
  delivery: Delivery,
  requests: readonly Request[],
): boolean {
  const { time, hash, unfinished, operations, quota } = parts;
  const last = requests.at(-1);
  if (last === undefined || !isBatchReading(last) || !time.isAvailable) return false;
  if (demand.holdsTime || unfinished.isPending) return false;
  const agreed = batchClockOf(requests, subjectOf(requests, hash), time.batchRule);
  if (agreed === null || !time.advanceByBatch(agreed.clock)) return false;

  // All batches between two rounds share one round's limit, so scheduled commands cannot slow every entry.
  if (time.commands.hasDue && time.commands.workInBatches < WORK_LIMITS.scheduledMax) {
    operations.work.units = time.commands.workInBatches;
    quota.sequences?.begin();
    const count = runDueCommands(parts, delivery);
    time.commands.workInBatches = Math.ceil(operations.work.units) + count;
  }
  return true;
}
