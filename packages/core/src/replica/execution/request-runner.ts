import type { Digest } from "../../kernel/ids.ts";
import { rulesOf } from "../../kernel/rules.ts";
import type { Delivery } from "../../ordering/orderer.ts";
import { retryMillisOf } from "../../service/collections/errors.ts";
import { DELETION_LIMITS } from "../../service/key-value/limits.ts";
import { DELETION_STEP_TAG } from "../../service/key-value/pending-deletion.ts";
import { encodeOperation, OperationKind } from "../../service/operation.ts";
import { LIMITS } from "../../wire/limits.ts";
import { encodeOutcome, type Outcome, OutcomeCode } from "../../wire/reply.ts";
import type { Request } from "../../wire/request.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import { Writer } from "../../wire/writer.ts";
import type { ClientChange } from "../state/members/client-change.ts";
import type { EpochState } from "../state/members/epoch-state.ts";
import { QUOTA_LIMITS } from "../state/quota/state-quota.ts";
import { NO_TIME, type TimeAnswer } from "./invocation/running-invocation.ts";
import type { ScheduledCommand } from "./invocation/schedule-changes.ts";
import { type Awaited, OperationRunner, type OperationRunnerOptions } from "./operation-runner.ts";
import type { AgreedTime } from "./time/agreed-time.ts";
import { bytesOf, type Deferred } from "./time/deferred-requests.ts";
import { TIME_LIMITS } from "./time/limits.ts";
import { WORK_LIMITS } from "./time/work-limits.ts";

export interface RequestRunnerOptions extends OperationRunnerOptions {
  /** The state of the agreed time; absent if the cluster has no agreed time. */
  readonly time?: AgreedTime | undefined;
  readonly epoch?: Pick<EpochState, "hasEnded" | "clientChange"> | undefined;
  /**
   * Called when a request was deferred or a clock reading was executed. The request gets no reply now, but
   * must not be proposed again.
   */
  readonly taken?: ((client: Digest, timestamp: number) => void) | undefined;
  /** Called when a scheduled command has failed. No client learns of the failure. */
  readonly onScheduledFailure?: ((scheduled: ScheduledCommand, outcome: Outcome) => void) | undefined;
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
}

/** A request with the outcomes of the operations that have run. */
interface RunningRequest {
  readonly request: Request;
  readonly results: Uint8Array[];
  /** The work that is not charged to the request's identity. */
  readonly freeWork?: number;
}

const TOO_MANY_WAITING_MESSAGE = "too many requests wait for the agreed time; try again later";
const REMOVED_OUTCOME = encodeOutcome({
  ok: false,
  code: OutcomeCode.ServiceFailed,
  text: "the client's key was removed while this operation waited for the agreed time",
});
const OVERLOADED_OUTCOME = encodeOutcome({ ok: false, code: OutcomeCode.Overloaded });
const DELETION_STEP = Uint8Array.of(OperationKind.Command, DELETION_STEP_TAG);
const SCHEDULED_PREFIX = encodeUtf8("destiny scheduled");

/**
 * Runs requests, and defers those that need the agreed time or have used their turn
 * (docs/adr/work-limits.md). When a round of clock readings ends, this class runs the scheduled commands that
 * are due, and then the deferred requests.
 */
export class RequestRunner {
  readonly #options: RequestRunnerOptions;
  readonly #operations: OperationRunner;
  #steps = 0;

  constructor(options: RequestRunnerOptions) {
    this.#options = options;
    this.#operations = new OperationRunner(options);
  }

  /** Background steps run since the start. */
  get steps(): number {
    return this.#steps;
  }

  /** Executes the request if it is a reading of a replica's clock. Returns whether it is one. */
  takeReading(request: Request): boolean {
    const { time, taken } = this.#options;
    if (time?.isReading(request) !== true) return false;
    if (request.valid !== true) return true;
    time.executeReading(request);
    this.#options.quota?.takeReading(request);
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
    const isFirst = time === undefined || time.deferred.of(request.client).length === 0;
    const answer = time?.isAvailable === true ? null : NO_TIME;
    const freeWork = request.bytes.length / WORK_LIMITS.freeBytesPerUnit;
    const awaited = isFirst ? this.#runOperations({ request, results, freeWork }, entry, answer) : "earlier";
    if (awaited === null)
      // The results are copied to drop the array's spare capacity, because the reply keeps them for a long
      // time.
      return end(entry, { request, results: results.slice() });
    if (time?.deferred.hasRoom(request, results) === true) {
      time.defer(request, results, awaited === "time");
      return taken?.(request.client, request.timestamp);
    }
    this.release(request.client, entry);
    this.#finishAtOnce({ request, results }, entry);
    end(entry, { request, results });
  }

  /**
   * Finishes a client's deferred requests at once, because a later request of the client cannot be deferred
   * behind them. Operations that must wait fail.
   */
  release(client: Digest, entry: RunningEntry): void {
    const { time } = this.#options;
    if (time === undefined) return;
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
    const { time, epoch } = this.#options;
    if (epoch?.hasEnded === true) return this.#endEpoch(epoch.clientChange, entry);
    if (time === undefined) return;
    const { turns } = time;
    const hasRoundEnded = time.endEntry();
    turns?.repay(hasRoundEnded);
    this.#options.quota?.sequences?.pace.advance(time.isStalled(hasRoundEnded) ? null : time.now);
    if (hasRoundEnded) this.#endRound(time, entry);
    if (turns !== undefined && turns.waiting.size > 0)
      turns.giveTurns((identity) => this.#runTurn(time, identity, entry));
    this.#options.quota?.trim();
  }

  /**
   * Runs a background step, the due scheduled commands and then the deferred requests, so a request sees the
   * effects of all commands that were due at its time. Only checks of leases may be left for later rounds.
   */
  #endRound(time: AgreedTime, entry: RunningEntry): void {
    if (time.hasBackgroundWork) {
      const { background } = this.#options.service.state;
      if (background?.isPending() === true) background.step();
      this.#steps += 1;
    }
    const { work } = this.#operations;
    work.units = 0;
    this.#options.quota?.sequences?.begin();
    this.#runDeletionSteps(time, entry.delivery);
    for (let count = 0; time.hasDueCommand; count += 1) {
      if (count === TIME_LIMITS.scheduledPerEntryMax) break;
      if (time.turns !== undefined && work.units >= WORK_LIMITS.scheduledMax) break;
      this.#runScheduled(time, entry.delivery);
    }
    if (!time.awaitsDueCommands) this.#resumeAll(time, entry);
  }

  /**
   * Ends the last entry of an epoch. The waiting operations of removed keys fail without running. Their
   * requests still get a reply, so that the operations that have run cannot run again if the key is admitted
   * again.
   */
  #endEpoch(change: ClientChange | null, entry: RunningEntry): void {
    const { time } = this.#options;
    if (change === null || time === undefined) return;
    for (const deferred of time.deferred.all()) {
      const { request } = deferred;
      if (change.lossOf(request.identity) !== "admission") continue;
      const results = request.operations.map((_, index) => deferred.results[index] ?? REMOVED_OUTCOME);
      time.onChange();
      time.deferred.remove(deferred);
      end(entry, { request, results, wasDeferred: true });
    }
    time.commands.checkLeases(change);
  }

  /**
   * Runs the requests that were deferred to the round that has ended. Requests queued behind them run until
   * they need the time themselves.
   */
  #resumeAll(time: AgreedTime, entry: RunningEntry): void {
    for (const deferred of time.deferred.all()) {
      if (
        time.turns?.waiting.has(deferred.request.identity) !== true &&
        this.#resume(time, deferred, entry) &&
        entry.bytes >= LIMITS.entryResultsBytesMax
      )
        return;
    }
  }

  /** Continues the requests of an identity, oldest first, until the identity must wait again. */
  #runTurn(time: AgreedTime, identity: Digest, entry: RunningEntry): void {
    for (const deferred of time.deferred.ofIdentity(identity)) {
      this.#resume(time, deferred, entry);
      if (time.turns?.waiting.has(identity) === true) return;
    }
  }

  /**
   * Continues a deferred request as far as possible. Returns false if the request waits for an earlier one of
   * its client.
   */
  #resume(time: AgreedTime, deferred: Deferred, entry: RunningEntry): boolean {
    const { request } = deferred;
    if (time.deferred.of(request.client)[0] !== deferred) return false;
    const hasTime =
      deferred.round <= time.agreedRound && !(time.turns !== undefined && time.awaitsDueCommands);
    if (deferred.needsTime && !hasTime) return true;

    const results = [...deferred.results];
    time.onChange();
    const awaited = this.#runOperations({ request, results }, entry, hasTime ? time.now : null);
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
   * Runs the operations that have no result yet, within the allowance of their identity. Returns null if all
   * have run.
   */
  #runOperations(
    { request, results, freeWork = 0 }: RunningRequest,
    { delivery }: RunningEntry,
    time: TimeAnswer,
  ): Awaited | null {
    const { identity: caller, digest: origin, operations } = request;
    const { seq, entry } = delivery;
    const turns = this.#options.time?.turns;
    const sequences = this.#options.quota?.sequences;
    if (turns !== undefined && sequences?.pace.mustWait(caller) === true) turns.waiting.add(caller);
    sequences?.begin();
    const allowance = turns?.allowanceOf(caller) ?? Number.POSITIVE_INFINITY;
    const awaited = this.#operations.run(
      operations,
      { caller, origin, isScheduled: false, seq, entry, time, serviceTime: this.#options.time?.serviceTime },
      results,
      allowance > 0 ? allowance + freeWork : 0,
    );
    const { units } = this.#operations.work;
    if (units > freeWork) turns?.charge(caller, units - freeWork);
    if (awaited === "turn") turns?.waiting.add(caller);
    const seconds = sequences?.charge(caller, awaited === null ? request.bytes.length : 0) ?? 0;
    if (seconds > 0) sequences?.pace.add(caller, seconds);
    return awaited;
  }

  /** Runs the next steps of the store's pending deletion, if there is one. Each step requests the next. */
  #runDeletionSteps({ turns, now, serviceTime }: AgreedTime, { seq, entry }: Delivery): void {
    if (turns === undefined || turns.deleter === null) return;
    const caller = turns.deleter;
    const occasion = { caller, origin: caller, isScheduled: true, seq, entry, time: now, serviceTime };
    const { work } = this.#operations;
    let outcome: Outcome | null;
    do {
      turns.deleter = null;
      outcome = this.#operations.runOne(DELETION_STEP, occasion, 0);
    } while (turns.deleter !== null && work.units < DELETION_LIMITS.roundWork);
    if (outcome?.ok !== true) {
      // The store refuses no step, but a program that wraps the store may.
      turns.deleter = caller;
      if (outcome)
        this.#options.onScheduledFailure?.({ at: now, caller, command: DELETION_STEP.subarray(1) }, outcome);
    }
    this.#options.quota?.sequences?.charge(caller);
    turns.isBetweenSteps = turns.deleter !== null;
    turns.addDebt(caller, Math.min(work.units, WORK_LIMITS.deletionStepMax));
    this.#steps += 1;
  }

  #runScheduled(time: AgreedTime, { seq, entry }: Delivery): void {
    const { hash, onScheduledFailure, parameters = {} } = this.#options;
    const scheduled = time.commands.take();
    // These bytes are shorter than any request, so no request has this digest.
    const origin = hash(new Writer(32).raw(SCHEDULED_PREFIX).u48(scheduled.number).finish());
    const occasion = {
      ...{ caller: scheduled.caller, origin, isScheduled: true, scheduledBytes: scheduled.command.length },
      ...{ seq, entry, time: time.now, serviceTime: time.serviceTime },
    };
    const operation = encodeOperation(OperationKind.Command, scheduled.command);
    const before = this.#operations.work.units;
    const outcome = this.#operations.runOne(operation, occasion, 0);
    const { units } = this.#operations.work;
    this.#options.quota?.sequences?.charge(scheduled.caller);
    const charged = time.leaseTime === undefined ? units : Math.min(units, WORK_LIMITS.expiryDebtMax);
    if (charged > before) time.turns?.addDebt(scheduled.caller, charged - before);
    if (outcome?.ok !== false) return;
    if (outcome.code === OutcomeCode.QuotaExceeded)
      return time.commands.postpone(scheduled, QUOTA_LIMITS.retryMillis);
    const retryMillis = rulesOf(parameters).largeCollections ? retryMillisOf(outcome) : undefined;
    if (retryMillis === undefined) onScheduledFailure?.(scheduled, outcome);
    else time.commands.postpone(scheduled, retryMillis);
  }
}

/** Records a finished request, whose operations all have results, in the entry. */
export function end(entry: RunningEntry, executed: ExecutedRequest): void {
  entry.executed.push(executed);
  entry.bytes += bytesOf(executed.results);
}
