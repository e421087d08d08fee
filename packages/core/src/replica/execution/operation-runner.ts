import type { Digest } from "../../kernel/ids.ts";
import { encodeOperation, OperationKind } from "../../service/interface/operation.ts";
import {
  InvalidArguments,
  MalformedOperation,
  MissingRole,
  type Service,
} from "../../service/interface/service.ts";
import { type ServiceTraits, StepsPending } from "../../service/interface/service-traits.ts";
import { withDetails } from "../../service/values/failure-details.ts";
import { failureText } from "../../service/values/failure-text.ts";
import { type CallUsage, WORK, type WorkMeter } from "../../service/values/work.ts";
import { DamagedStateError } from "../../state-tree/hot-nodes.ts";
import { traitsOf } from "../../traits/traits-of.ts";
import { encodeCursorResult } from "../../wire/clients/cursor-result.ts";
import { isAboutMessages } from "../../wire/clients/outgoing-messages.ts";
import { encodeOutcome, isEncodingOf, type Outcome, OutcomeCode } from "../../wire/clients/reply.ts";
import type { ResultBudget } from "../../wire/clients/result-budget.ts";
import { LIMITS } from "../../wire/limits.ts";
import type { UserRunner } from "../state/users/user-runner.ts";
import type { UserTable } from "../state/users/user-table.ts";
import { AttachmentRunner, isAboutUpload } from "./attachment-runner.ts";
import type { FailureRunner } from "./failure-runner.ts";
import type { Caller } from "./invocation/caller-reads.ts";
import { type InvocationOptions, nameOfCaller, type Occasion } from "./invocation/occasion.ts";
import { RunningInvocation } from "./invocation/running-invocation.ts";
import { isKeyed, type KeyedRunner } from "./keyed-runner.ts";
import { bytesOf } from "./time/deferred-requests.ts";
import type { TimeReaders } from "./time/time-readers.ts";

/** One run of a command or query. Its arrays are valid only while the observer runs. */
export interface ObservedCall {
  /** The `OperationKind`, followed by the bytes that the service got. */
  readonly operation: Uint8Array;
  readonly occasion: Occasion;
  /** Null if the run was discarded, and is repeated when the order has given it a time. */
  readonly outcome: Outcome | null;
  /** What the service threw. Unlike the outcome, it may differ between replicas. */
  readonly error: unknown;
  readonly usage?: CallUsage | undefined;
}

export interface OperationRunnerOptions extends InvocationOptions {
  readonly service: Service;
  /** Selected for the service if absent. */
  readonly traits?: ServiceTraits | undefined;
  /** The runner of queries outside the order has neither `keyed` nor `userRunner`. */
  readonly keyed?: KeyedRunner | undefined;
  readonly userRunner?: UserRunner | undefined;
  readonly failureRunner?: FailureRunner | undefined;
  /** Absent outside a replica, where no key is certified. */
  readonly users?: UserTable | undefined;
  /**
   * Whether a failed command's reply includes the message that the service threw. Must be equal at all
   * replicas, because replies are part of the replicated state. Only simulations leave it out, whose model of the
   * store knows no messages.
   */
  readonly explainsFailures?: boolean | undefined;
  /** Called after each run of a command or query. Must neither throw nor change anything that it gets. */
  readonly onCall?: ((call: ObservedCall) => void) | undefined;
  /** The same for each operation on the table of users. */
  readonly onUserCall?: ((call: ObservedCall) => void) | undefined;
}

/** Maximum UTF-8 bytes per UTF-16 code unit. */
const UTF8_BYTES_MAX = 3;
const TOO_LARGE: Outcome = { ok: false, code: OutcomeCode.ResultTooLarge };
const MALFORMED: Outcome = { ok: false, code: OutcomeCode.Malformed };

interface RunLimits {
  readonly workMax?: number;
  readonly budget?: ResultBudget | undefined;
}

/** What the next operation of a request waits for: the agreed time, or a turn of its identity. */
export type Awaited = "time" | "turn";

/**
 * Passes operations to the service, and turns what the service returns or throws into outcomes that are equal
 * at all replicas.
 */
export class OperationRunner {
  /** The work of the last call of `run`. `runOne` adds to the count. */
  readonly work: WorkMeter;
  /** The `CallerPart`s that the last query outside the order has read. */
  callerReads = 0;
  /** Whether that query has read replicated data outside the service's state. */
  hasReadReplica = false;
  /** Whether that query has asked for the agreed time. */
  hasAskedTime = false;
  readonly traits: ServiceTraits;
  /** Undefined without a table of attachments. */
  readonly attachments: AttachmentRunner | undefined;
  readonly #options: OperationRunnerOptions;
  /** The invocation that the service gets with each operation. */
  readonly #invocation: RunningInvocation;
  readonly #readers: TimeReaders | undefined;
  readonly #operationBytesMax: number;
  readonly #resultBytesMax: number;
  /** What the last operation of `run` waits for, if it has no outcome. */
  #awaited: Awaited = "time";
  #lastEncoded: Uint8Array = new Uint8Array(0);

  constructor(options: OperationRunnerOptions, readers?: TimeReaders) {
    this.#options = options;
    this.#readers = readers;
    this.traits = options.traits ?? traitsOf(options.service);
    const large = this.traits.largeBytesMax;
    this.#operationBytesMax = large ?? LIMITS.operationBytesMax;
    this.#resultBytesMax = large ?? LIMITS.resultBytesMax;
    this.#invocation = new RunningInvocation(options, large);
    this.work = this.#invocation.work;
    this.attachments =
      options.attachments &&
      new AttachmentRunner(options.attachments, options, (query, occasion) =>
        this.runOne(query, occasion, 0),
      );
  }

  /**
   * Runs the operations of one request that have no result in `results` yet, and appends their encoded
   * outcomes. Stops before an operation that must wait for the agreed time, or once the work has reached
   * `workMax`. Returns null if all have run. The results must fit into one reply, so an outcome that exceeds
   * the remaining space is reduced to an error code. A request with a budget stops long before that, and
   * also at an operation that needs a request of its own; "exceeded" is returned then.
   */
  run(
    operations: readonly Uint8Array[],
    occasion: Occasion,
    results: Uint8Array[],
    { workMax = Number.POSITIVE_INFINITY, budget }: RunLimits = {},
  ): Awaited | "exceeded" | null {
    const { work } = this;
    work.units = 0;
    this.#awaited = "time";
    let bytes = bytesOf(results);
    const bytesMax = budget?.bytes ?? Number.POSITIVE_INFINITY;
    const isBundled = operations.length > 1;
    const mayReturn = isBundled && budget !== undefined;
    for (let index = results.length; index < operations.length; index += 1) {
      if (work.units >= workMax) return "turn";
      const outcome = this.runOne(operations[index] as Uint8Array, occasion, index, isBundled);
      if (outcome === null) return this.#awaited;
      work.units += workOf(outcome);
      if (mayReturn && !outcome.ok && this.traits.needsOwnRequest(outcome.text)) {
        results.push(encodeOutcome({ ok: false, code: OutcomeCode.Returned, text: outcome.text }));
        return "exceeded";
      }
      const result = this.#encode(within(LIMITS.requestResultsBytesMax - bytes, outcome));
      results.push(result);
      bytes += result.length;
      if (bytes >= bytesMax) return "exceeded";
    }
    return null;
  }

  /**
   * Encodes an outcome. Consecutive equal outcomes share one array: results are kept for a long time, a small
   * array has hundreds of bytes of overhead, and the results of writes are mostly equal.
   */
  #encode(outcome: Outcome): Uint8Array {
    if (!isEncodingOf(this.#lastEncoded, outcome)) this.#lastEncoded = encodeOutcome(outcome);
    return this.#lastEncoded;
  }

  /**
   * Runs one operation. Returns null if the operation must wait for the agreed time or for background steps; nothing
   * has changed then.
   */
  runOne(operation: Uint8Array, occasion: Occasion, index: number, isBundled = false): Outcome | null {
    if (operation.length > this.#operationBytesMax) return MALFORMED;
    if (operation[0] === OperationKind.Read)
      return this.runOne(
        encodeOperation(OperationKind.Query, operation.subarray(1)),
        occasion,
        index,
        isBundled,
      );
    if ((operation[0] as number) > OperationKind.Query && isKeyed(operation))
      return this.#runKeyed(operation, occasion, index, isBundled);
    if (operation[0] === OperationKind.Users) return this.#runOnUsers(operation, occasion);
    if (operation[0] === OperationKind.Failures)
      return this.#options.failureRunner?.run(operation, occasion.key, this.work) ?? MALFORMED;
    if (isAboutUpload(operation)) return this.#runOnUploads(operation, occasion);
    this.#invocation.begin(occasion, index, isBundled);
    if (operation[0] === OperationKind.Cursor) return this.#callForCursor(operation.subarray(1), occasion);
    return operation[0] === OperationKind.Receipt
      ? this.#callForReceipt(operation.subarray(1), occasion)
      : this.#call(operation, occasion);
  }

  #runOnUploads(operation: Uint8Array, occasion: Occasion): Outcome | null {
    if (this.attachments === undefined) return MALFORMED;
    this.work.units += WORK.attachment;
    return this.attachments.run(operation, occasion);
  }

  #runOnUsers(operation: Uint8Array, occasion: Occasion): Outcome | null {
    const { userRunner, onUserCall } = this.#options;
    const { key, time } = occasion;
    if (userRunner === undefined || key === undefined) return MALFORMED;
    const outcome = userRunner.run(operation, { key, time, work: this.work });
    onUserCall?.({ operation, occasion, outcome, error: undefined });
    return outcome;
  }

  #runKeyed(operation: Uint8Array, occasion: Occasion, index: number, isBundled: boolean): Outcome | null {
    const { keyed, quota } = this.#options;
    if (keyed === undefined) return MALFORMED;
    return keyed.run(operation, occasion, quota?.areDisksFull === true, (plain) =>
      this.runOne(plain, occasion, index, isBundled),
    );
  }

  /**
   * Runs a query outside the order. Returns null if the query has asked for the agreed time, an id or a seed,
   * if the service orders the query and the read is not local, or if a certified key has ended.
   * The result is valid only until the service runs again.
   */
  runBorrowed(operation: Uint8Array, key: Digest, isLocal = false): Outcome | null {
    return this.#runOutside(operation, key, isLocal, { time: null });
  }

  /** Like {@link runBorrowed}, for a live query. It gets this time, and an id and a seed that follow from the time. */
  runLive(operation: Uint8Array, key: Digest, time: number | null): Outcome | null {
    return this.#runOutside(operation, key, false, { time, liveQuery: operation });
  }

  #runOutside(
    operation: Uint8Array,
    key: Digest,
    isLocal: boolean,
    { time, liveQuery }: Pick<Occasion, "time" | "liveQuery">,
  ): Outcome | null {
    this.work.units = 0;
    this.callerReads = 0;
    this.hasReadReplica = false;
    this.hasAskedTime = false;
    if (operation[0] !== OperationKind.Query) return MALFORMED;
    if (!isLocal && this.#options.service.readsWithSlot?.includes?.(operation.subarray(1))) return null;
    const reader = this.callerOf(key);
    if (reader === null) return null;
    const { caller, user } = reader;
    const occasion = { caller, user, origin: null, isScheduled: false, seq: 0, entry: 0, time, liveQuery };
    this.#invocation.begin(occasion, 0);
    const outcome = this.#call(operation, occasion);
    this.callerReads = this.#invocation.reads.callerReads;
    this.hasReadReplica = this.#invocation.reads.hasReadReplica;
    this.hasAskedTime = this.#invocation.hasAskedTime;
    return this.#invocation.needsTime ? null : outcome;
  }

  /** The caller that a query of this key has outside the order; null if the key is certified, and has ended. */
  callerOf(key: Digest): Caller | null {
    const { users } = this.#options;
    if (users?.refusalOfKey(key)) return null;
    const { caller = key, user } = users?.keys.get(key) ?? {};
    return { caller, user, name: nameOfCaller({ caller, user }, this.#options) };
  }

  /**
   * Runs a command or a query for a receipt, and stamps the outcome with the operation's digest and the
   * agreed time. Returns null while the time is not agreed. An outcome without a stamp means that nothing has
   * run.
   */
  #callForReceipt(operation: Uint8Array, occasion: Occasion): Outcome | null {
    const { time, user } = occasion;
    if (!isCall(operation)) return MALFORMED;
    if (time === null) return null;
    if (typeof time === "string") return { ok: false, code: OutcomeCode.ServiceFailed, text: time };
    const outcome = this.#call(operation, occasion);
    return (
      outcome && {
        ...outcome,
        stamp: { operation: this.#options.hash(operation), time, ...(user && { user }) },
      }
    );
  }

  #callForCursor(query: Uint8Array, occasion: Occasion): Outcome | null {
    const { events } = this.#options;
    const outcome = this.#call(encodeOperation(OperationKind.Query, query), occasion);
    if (outcome?.ok !== true) return outcome;
    const result = encodeCursorResult({ newestEvent: events?.count ?? 0, result: outcome.result });
    return result.length >= LIMITS.resultBytesMax ? TOO_LARGE : { ok: true, result };
  }

  /** Passes a command or a query to the service. */
  #call(operation: Uint8Array, occasion: Occasion): Outcome | null {
    const { service, onCall } = this.#options;
    const invocation = this.#invocation;
    const isCommand = operation[0] === OperationKind.Command;
    if (!isCall(operation)) return MALFORMED;
    if (this.#isAboutMessages(operation)) return invocation.runOnMessages(operation);
    if (this.#mayBeLate(occasion)) return null;
    const body = operation.subarray(1);
    const { units } = this.work;
    this.work.usage = onCall && {
      name: undefined,
      millis: 0,
      rowsRead: 0,
      workShare: undefined,
      units: undefined,
      withSizes: undefined,
    };
    let result: Uint8Array;
    if (isCommand) invocation.beginCommand();
    try {
      result = isCommand ? service.apply(body, invocation) : service.query(body, invocation);
    } catch (error) {
      return this.#endFailed(operation, occasion, error, units);
    } finally {
      if (invocation.hasAskedTime || occasion.time !== null) this.#noteUseOfTime(body, occasion);
    }
    // A service that has caught `TimeNeeded` and returned may have changed its state, so the operation must not run again.
    const outcome: Outcome =
      invocation.endCommand(true) ??
      (result.length > this.#resultBytesMax ? TOO_LARGE : { ok: true, result });
    onCall?.({ operation, occasion, outcome, error: undefined, usage: this.work.usage });
    return outcome;
  }

  /** Before feature level 10, the service gets these operations too. */
  #isAboutMessages(operation: Uint8Array): boolean {
    return isAboutMessages(operation) && this.#options.messages !== undefined;
  }

  /** Whether a scheduled command may be due. A call gets its time only after all due commands have run. */
  #mayBeLate({ time }: Occasion): boolean {
    return this.#options.schedule?.hasDeadline === true && typeof time !== "number";
  }

  #noteUseOfTime(body: Uint8Array, { isScheduled }: Occasion): void {
    if (!isScheduled) this.#readers?.note(body, this.#invocation.hasAskedTime);
  }

  /** Ends a run that has thrown. `units` is the work before that run. */
  #endFailed(operation: Uint8Array, occasion: Occasion, error: unknown, units: number): Outcome | null {
    const failure = this.#invocation.endCommand(false) ?? this.#failure(error);
    const repeats = this.#invocation.beginRepetition();
    this.#options.onCall?.({
      operation,
      occasion,
      outcome: repeats ? null : failure,
      error,
      usage: this.work.usage,
    });
    if (!repeats) return failure;
    // Other replicas may need only one run, and all must count the same work.
    this.work.units = units;
    return this.#call(operation, occasion);
  }

  #failure(error: unknown): Outcome | null {
    // Damage to this replica's own disk stops the replica. It must not become an outcome, which other
    // replicas lack.
    if (error instanceof DamagedStateError) throw error;
    if (this.#invocation.needsTime) return null;
    if (error instanceof StepsPending) {
      this.#awaited = "turn";
      this.work.units += WORK.failure;
      return null;
    }
    if (error instanceof MalformedOperation) return MALFORMED;
    if (error instanceof MissingRole)
      return { ok: false, code: OutcomeCode.Forbidden, text: failureText(error) };
    const text = withDetails(this.#options.explainsFailures === true ? failureText(error) : "", error);
    const code = error instanceof InvalidArguments ? OutcomeCode.InvalidArguments : OutcomeCode.ServiceFailed;
    return { ok: false, code, text };
  }
}

function isCall(operation: Uint8Array): boolean {
  return operation[0] === OperationKind.Command || operation[0] === OperationKind.Query;
}

/** Upper bound on the bytes of content that an outcome adds to a reply. */
function sizeOf(outcome: Outcome): number {
  return outcome.ok ? outcome.result.length : (outcome.text ?? "").length * UTF8_BYTES_MAX;
}

function workOf(outcome: Outcome): number {
  return outcome.ok ? WORK.operation + outcome.result.length / WORK.scannedBytesPerUnit : WORK.failure;
}

/** Drops the content of an outcome that exceeds the room. */
function within(room: number, outcome: Outcome): Outcome {
  if (sizeOf(outcome) <= room) return outcome;
  return { ok: false, code: outcome.ok ? OutcomeCode.ResultTooLarge : outcome.code };
}
