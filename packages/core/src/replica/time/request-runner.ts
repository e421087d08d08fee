import type { Digest } from "../../kernel/ids.ts";
import { rulesOf } from "../../kernel/rules.ts";
import type { Delivery } from "../../ordering/orderer.ts";
import { retryMillisOf } from "../../service/collections/errors.ts";
import { encodeOperation, OperationKind } from "../../service/operation.ts";
import { LIMITS } from "../../wire/limits.ts";
import { encodeOutcome, type Outcome, OutcomeCode } from "../../wire/reply.ts";
import type { Request } from "../../wire/request.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import { Writer } from "../../wire/writer.ts";
import type { ClientChange } from "../epochs/client-change.ts";
import type { EpochState } from "../epochs/epoch-state.ts";
import { OperationRunner, type OperationRunnerOptions } from "../operations/operation-runner.ts";
import { NO_TIME, type TimeAnswer } from "../operations/running-invocation.ts";
import type { ScheduledCommand } from "../operations/schedule-changes.ts";
import { QUOTA_LIMITS } from "../quota/state-quota.ts";
import type { AgreedTime } from "./agreed-time.ts";
import { bytesOf, type Deferred } from "./deferred-requests.ts";
import { TIME_LIMITS } from "./limits.ts";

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

const TOO_MANY_WAITING_MESSAGE = "too many requests wait for the agreed time; try again later";
const REMOVED_OUTCOME = encodeOutcome({
  ok: false,
  code: OutcomeCode.ServiceFailed,
  text: "the client's key was removed while this operation waited for the agreed time",
});
const SCHEDULED_PREFIX = encodeUtf8("destiny scheduled");

/**
 * Runs requests, and defers those that need the agreed time. When a round of clock readings ends, this class
 * runs the scheduled commands that are due, and then the deferred requests.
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
   * Runs a client's new request. The request is deferred if an operation needs the time, or if an earlier
   * request of the client is deferred.
   */
  run(request: Request, entry: RunningEntry): void {
    const { time, taken } = this.#options;
    const results: Uint8Array[] = [];
    const isFirst = time === undefined || time.deferred.of(request.client).length === 0;
    if (
      isFirst &&
      this.#runRemainingOperations(request, results, entry, time?.isAvailable === true ? null : NO_TIME)
    )
      // The results are copied to drop the array's spare capacity, because the reply keeps them for a long
      // time.
      return end(entry, { request, results: results.slice() });
    if (time?.deferred.hasRoom(request, results) === true) {
      time.defer(request, results, isFirst);
      return taken?.(request.client, request.timestamp);
    }
    this.release(request.client, entry);
    this.#runRemainingOperations(request, results, entry, TOO_MANY_WAITING_MESSAGE);
    end(entry, { request, results });
  }

  /**
   * Finishes a client's deferred requests at once, because a later request of the client cannot be deferred
   * behind them. Operations that need the time fail.
   */
  release(client: Digest, entry: RunningEntry): void {
    const { time } = this.#options;
    if (time === undefined) return;
    for (const deferred of time.deferred.of(client))
      this.#resume(time, deferred, entry, TOO_MANY_WAITING_MESSAGE);
  }

  /**
   * Called after the requests of each entry. If a round has ended, runs a background step, the due scheduled
   * commands and then the deferred requests, so a request sees the effects of all commands that were due at its time.
   */
  endEntry(entry: RunningEntry): void {
    const { time, epoch } = this.#options;
    if (epoch?.hasEnded === true) return this.#endEpoch(epoch.clientChange, entry);
    if (time?.endEntry() !== true) return;
    if (time.hasBackgroundWork) {
      this.#options.service.state.background?.step();
      this.#steps += 1;
    }
    for (let count = 0; time.hasDueCommand; count += 1) {
      if (count === TIME_LIMITS.scheduledPerEntryMax) return;
      this.#runScheduled(time, entry.delivery);
    }
    this.#resumeAll(time, entry);
  }

  /**
   * Ends the last entry of an epoch. The waiting operations of removed keys fail without running.
   * Their requests still get a reply, so that the operations that have run cannot run again if the key is admitted again.
   */
  #endEpoch(change: ClientChange | null, entry: RunningEntry): void {
    const { time } = this.#options;
    if (change === null || time === undefined) return;
    for (const deferred of time.deferred.all()) {
      const { request } = deferred;
      if (change.lossOf(request.identity) !== "admission") continue;
      const results = request.operations.map((_, index) => deferred.results[index] ?? REMOVED_OUTCOME);
      time.onResumed();
      time.deferred.remove(deferred);
      end(entry, { request, results, wasDeferred: true });
    }
    time.checkLeases(change);
  }

  /**
   * Runs the requests that were deferred to the round that has ended. Requests queued behind them run until
   * they need the time themselves.
   */
  #resumeAll(time: AgreedTime, entry: RunningEntry): void {
    for (const deferred of time.deferred.all()) {
      if (time.deferred.of(deferred.request.client)[0] !== deferred) continue;
      if (deferred.round <= time.agreedRound) this.#resume(time, deferred, entry, time.now);
      else if (!deferred.needsTime) this.#resume(time, deferred, entry, null);
      if (entry.bytes >= LIMITS.entryResultsBytesMax) return;
    }
  }

  #resume(time: AgreedTime, deferred: Deferred, entry: RunningEntry, answer: TimeAnswer): void {
    const { request } = deferred;
    const results = [...deferred.results];
    time.onResumed();
    if (!this.#runRemainingOperations(request, results, entry, answer)) {
      if (time.deferred.advance(deferred, results)) return;
      this.#runRemainingOperations(request, results, entry, TOO_MANY_WAITING_MESSAGE);
    }
    time.deferred.remove(deferred);
    end(entry, { request, results, wasDeferred: true });
  }

  /** Runs the operations that have no result yet. Returns false if one of them must wait. */
  #runRemainingOperations(
    request: Request,
    results: Uint8Array[],
    { delivery }: RunningEntry,
    time: TimeAnswer,
  ): boolean {
    const { identity: caller, digest: origin, operations } = request;
    const { seq, entry } = delivery;
    return this.#operations.run(
      operations,
      { caller, origin, isScheduled: false, seq, entry, time, serviceTime: this.#options.time?.serviceTime },
      results,
    );
  }

  #runScheduled(time: AgreedTime, { seq, entry }: Delivery): void {
    const { hash, onScheduledFailure, parameters = {} } = this.#options;
    const scheduled = time.takeDueCommand();
    // These bytes are shorter than any request, so no request has this digest.
    const origin = hash(new Writer(32).raw(SCHEDULED_PREFIX).u48(scheduled.number).finish());
    const occasion = {
      ...{ caller: scheduled.caller, origin, isScheduled: true, scheduledBytes: scheduled.command.length },
      ...{ seq, entry, time: time.now, serviceTime: time.serviceTime },
    };
    const operation = encodeOperation(OperationKind.Command, scheduled.command);
    const outcome = this.#operations.runOne(operation, occasion, 0);
    if (outcome?.ok !== false) return;
    if (outcome.code === OutcomeCode.QuotaExceeded) return time.postpone(scheduled, QUOTA_LIMITS.retryMillis);
    const retryMillis = rulesOf(parameters).largeCollections ? retryMillisOf(outcome) : undefined;
    if (retryMillis === undefined) onScheduledFailure?.(scheduled, outcome);
    else time.postpone(scheduled, retryMillis);
  }
}

/** Records a finished request, whose operations all have results, in the entry. */
export function end(entry: RunningEntry, executed: ExecutedRequest): void {
  entry.executed.push(executed);
  entry.bytes += bytesOf(executed.results);
}
