import { OperationKind } from "@destiny/core/service/interface/operation";
import { FAILURE_TEXT_BYTES_MAX } from "@destiny/core/service/values/failure-text";
import { LIMITS } from "@destiny/core/wire/limits";
import type { Timing } from "@destiny/system/time/running-time";
import type { Executed, VerifiedReply } from "../proofs/verified-reply.ts";
import type { UnanimousReader } from "../reads/unanimous/unanimous-reader.ts";
import type { QueuePolicy } from "../session/queue/bundling-lane.ts";
import {
  type Call,
  type LaneName,
  type OperationCall,
  type Pack,
  requestCall,
} from "../session/queue/call.ts";
import type { CallQueue } from "../session/queue/call-queue.ts";
import type { Sequencing } from "../session/queue/sequencing.ts";
import type { ReceiptOption } from "../session/requests/receipt-option.ts";
import { checkMillis } from "./connect-options.ts";

/** An upper bound on the encoding overhead of a result. */
const RESULT_OVERHEAD_BYTES = 64;

/** Options of one operation. */
export interface ExecuteOptions {
  /** Time in milliseconds from now by which the promise resolves or rejects. */
  readonly deadlineMillis: number;
  /**
   * Maximum size of the operation's result if it succeeds. Defaults to the limit for all operations. In the
   * lane `reads` it defaults to the size of recent results, so a read may fail with `ResultTooLarge`.
   */
  readonly resultBytesMax?: number | undefined;
  /**
   * Cancels the operation: the promise rejects with the signal's reason. An operation that was already sent
   * may still execute.
   */
  readonly signal?: AbortSignal | undefined;
  readonly receipt?: ReceiptOption | undefined;
  readonly sequencing?: Sequencing | undefined;
  /** `commands` by default. */
  readonly lane?: LaneName;
  /** Must be the same for all operations of a lane. */
  readonly pack?: Pack;
  /** Whether a query may do without a slot and a proof. Without this option, it is ordered and not counted. */
  readonly mayBeUnanimous?: boolean | undefined;
}

/** The unsettled calls that have one signal, and their listener. */
interface Watched {
  readonly calls: Set<Call>;
  readonly abort: () => void;
}

/** Gives the calls of a {@link CallQueue} their promises and signals. */
export class Calls {
  /** While this is set, each new call is rejected with the error that it makes. */
  refusal: (() => Error) | undefined;
  readonly queue: CallQueue;
  unanimous: UnanimousReader | undefined;
  readonly #timing: Timing;
  readonly #watched = new Map<AbortSignal, Watched>();
  #count = 0;

  constructor(queue: CallQueue, timing: Timing) {
    this.queue = queue;
    this.#timing = timing;
  }

  /** Changes the policy for all operations of the client. */
  configure(policy: Partial<QueuePolicy>): this {
    Object.assign(this.queue.policy, policy);
    return this;
  }

  /**
   * Executes one operation, encoded by `encodeOperation`, in a request that it may share with others. Rejects
   * like `Client.submit`.
   */
  execute(operation: Uint8Array, options: ExecuteOptions): Promise<Executed> {
    const { deadlineMillis, signal, receipt, sequencing, pack, lane = "commands" } = options;
    const expected = lane === "reads" ? this.queue.recentReadBytes : LIMITS.resultBytesMax;
    const { resultBytesMax = Math.min(expected, LIMITS.resultBytesMax) } = options;
    return new Promise((resolve, reject) => {
      const queuedAt = this.#timing.runningMillis() * 1000;
      this.#count += 1;
      const call: OperationCall = {
        operation,
        bytes: operation.length,
        // An operation with a short result can still fail with a long text.
        resultBytes: Math.max(resultBytesMax, FAILURE_TEXT_BYTES_MAX) + RESULT_OVERHEAD_BYTES,
        number: this.#count,
        queuedAt,
        deadline: queuedAt + checkMillis("deadlineMillis", Math.max(1, deadlineMillis)) * 1000,
        receipt,
        sequencing,
        pack,
        resolve,
        reject,
        submission: null,
        isSettled: false,
      };
      this.#admit(call, signal);
      if (lane === "live" && this.unanimous) return this.unanimous.live.add(call, lane);
      if (options.mayBeUnanimous !== undefined && operation[0] === OperationKind.Query && this.unanimous)
        return this.unanimous.add(call, lane, options.mayBeUnanimous);
      this.unanimous?.beforeOrdered(call);
      this.queue.addOperation(call, lane);
    });
  }

  /** Executes operations as one request of their own. */
  submit(
    operations: readonly Uint8Array[],
    deadlineMillis: number,
    signal?: AbortSignal,
  ): Promise<VerifiedReply> {
    return new Promise((resolve, reject) => {
      const now = this.#timing.runningMillis() * 1000;
      const deadline = now + checkMillis("deadlineMillis", deadlineMillis) * 1000;
      const call = requestCall(operations, deadline, ({ reply }) => resolve(reply), reject);
      this.#admit(call, signal);
      this.queue.addRequest(call, now);
    });
  }

  /** Throws if the call must not be queued. */
  #admit(call: Call, signal: AbortSignal | undefined): void {
    signal?.throwIfAborted();
    if (this.refusal !== undefined) throw this.refusal();
    if (signal) this.#watch(call, signal);
  }

  /** Cancels the call when the signal aborts. A signal has one listener while it has unsettled calls. */
  #watch(call: Call, signal: AbortSignal): void {
    const { calls, abort } = this.#watched.get(signal) ?? this.#listenTo(signal);
    calls.add(call);
    const releasing =
      <Value>(settle: (value: Value) => void) =>
      (value: Value): void => {
        settle(value);
        calls.delete(call);
        if (calls.size > 0) return;
        this.#watched.delete(signal);
        signal.removeEventListener("abort", abort);
      };
    call.resolve = releasing(call.resolve);
    call.reject = releasing(call.reject);
  }

  #listenTo(signal: AbortSignal): Watched {
    const calls = new Set<Call>();
    const abort = (): void => this.queue.cancel(calls, signal.reason, this.#timing.runningMillis() * 1000);
    const watched = { calls, abort };
    signal.addEventListener("abort", abort);
    this.#watched.set(signal, watched);
    return watched;
  }
}
