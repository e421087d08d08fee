import { DeadlineError } from "@destiny/client/client-errors";
import { PROCESS_READS } from "@destiny/client/reads/process-reads";
import type { Digest } from "@destiny/core/kernel/ids";
import { asError } from "@destiny/core/kernel/thrown";
import { type OrderPosition, START } from "@destiny/core/replica/base/order-position";
import type { RunObserver } from "@destiny/core/replica/base/request-observer";
import type { OnOrdered } from "@destiny/core/replica/reads/barriers/barrier-finder";
import type { StateAnswer } from "@destiny/core/replica/reads/gateway/state-queries";
import {
  READ_TICK_MILLIS,
  type ReadResult,
  StateReads,
  type StateReadsOptions,
} from "@destiny/core/replica/reads/gateway/state-reads";
import { sourceOf } from "@destiny/system/network/source";
import { Phase, TurnTask } from "@destiny/system/time/turn";
import { HttpError, RETRY_HEADERS } from "../http/http-error.ts";
import type { GatewayReply, Reads } from "./backend.ts";
import { WriteTokens } from "./write-tokens.ts";

/** A barrier waits for at most this many turns of the event loop that each bring further reads. */
const GATHERING_TURNS_MAX = 8;

export interface GatewayReadsOptions extends Pick<StateReadsOptions, "caller" | "source" | "waitingMax"> {
  /** The cluster's identity. */
  readonly cluster: Digest;
  /** Submits an operation under the key `caller`, as `GatewayBackend.execute` does. */
  readonly execute: (
    operation: Uint8Array,
    deadlineMillis: number,
    resultBytesMax?: number,
  ) => Promise<StateAnswer>;
  /** The deadline of a barrier. No read has a longer one. */
  readonly deadlineMillis: number;
  /** Begins to measure a read. `end` gives its times if the replica's state has answered it. */
  readonly measure?: (query: Uint8Array) => { observer: RunObserver; end(): GatewayReply["times"] };
}

/** Runs the core's {@link StateReads} on timers and promises, and turns its refusals into HTTP errors. */
export class GatewayReads implements Reads {
  readonly tokens: WriteTokens;
  readonly #options: GatewayReadsOptions;
  readonly #reads: StateReads;
  #ticker: NodeJS.Timeout | undefined;

  constructor(options: GatewayReadsOptions) {
    this.#options = options;
    this.tokens = new WriteTokens(options.cluster);
    this.#reads = new StateReads({
      caller: options.caller,
      source: options.source,
      waitingMax: options.waitingMax,
      holderOf: sourceOf,
      now: () => performance.now(),
      setTimer,
      submit: (operation, done) => report(options.execute(operation, options.deadlineMillis, 0), done),
      requestFlush: () => this.#gather(GATHERING_TURNS_MAX),
    });
  }

  /**
   * Answers a query from the replica's state, or through the order if the state cannot answer. `localAfter`
   * is null for a linearizable read. Rejects with an {@link HttpError}, or like `execute`.
   */
  read(
    operation: Uint8Array,
    deadlineMillis: number,
    localAfter: OrderPosition | null,
    address?: string,
  ): Promise<GatewayReply> {
    const measured = this.#options.measure?.(operation);
    this.#ticker ??= setInterval(() => this.#tick(), READ_TICK_MILLIS).unref();
    return new Promise((resolve, reject) => {
      const settle = (result: ReadResult): void => {
        count(result);
        if (result.type === "answered") resolve({ times: measured?.end(), ...result.answer });
        else if (result.type === "needs order") resolve(this.#options.execute(operation, result.millisLeft));
        else if (result.type === "failed") reject(result.error);
        else reject(this.#refusal(result.type, localAfter));
      };
      this.#reads.open({
        operation,
        localAfter,
        address,
        deadlineMillis,
        observer: measured?.observer,
        settle,
      });
    });
  }

  alsoAsBarrier<Reply extends OrderPosition>(reply: Promise<Reply>): Promise<Reply> {
    const done = this.#reads.barriers.onWrite();
    if (done !== null) report(reply, done);
    return reply;
  }

  /**
   * Seeks the barrier after the first turn of the event loop that brings no further read. Callers whose
   * reads were just answered can then share the barrier with the reads that have waited.
   */
  #gather(turnsLeft: number, gatheredBefore = 0): void {
    setImmediate(() => {
      const { barriers } = this.#reads;
      if (turnsLeft > 0 && barriers.gathering > gatheredBefore)
        this.#gather(turnsLeft - 1, barriers.gathering);
      else barriers.flush();
    });
  }

  #tick(): void {
    this.#reads.tick();
    if (!this.#reads.isIdle) return;
    clearInterval(this.#ticker);
    this.#ticker = undefined;
  }

  #refusal(reason: "late" | "unavailable" | "busy", localAfter: OrderPosition | null): Error {
    if (localAfter === null) return new DeadlineError("no reply that could be verified came in time", true);
    if (reason === "busy") {
      const limit = `${this.#options.waitingMax} local reads that wait for the replica`;
      return new HttpError(
        503,
        "busy",
        `This address has reached its share of the gateway's limit of ${limit}.`,
        RETRY_HEADERS,
      );
    }
    if (localAfter === START) {
      const message = "This replica is no member, is fetching the state, or is changing its epoch.";
      return new HttpError(503, "not-serving", `${message} Ask another replica.`, RETRY_HEADERS);
    }
    const message = `This replica cannot show slot ${localAfter.seq}, which the token names, in time.`;
    return new HttpError(504, "not-visible", `${message} Ask another replica.`, RETRY_HEADERS);
  }
}

function report(reply: Promise<OrderPosition>, done: OnOrdered): void {
  reply.then(done, (error: unknown) => done(asError(error)));
}

/** The expiry follows the input of its turn, so that an answer that has arrived does not count as late. */
function setTimer(millis: number, expire: () => void): () => void {
  let isCancelled = false;
  const timer = setTimeout(
    () => new TurnTask(Phase.Timers, () => isCancelled || expire()).schedule(),
    millis,
  );
  return () => {
    isCancelled = true;
    clearTimeout(timer);
  };
}

function count(result: ReadResult): void {
  if ("reason" in result) PROCESS_READS.add(result.reason);
}
