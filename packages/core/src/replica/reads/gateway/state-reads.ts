import type { Digest } from "../../../kernel/ids.ts";
import { Quotas } from "../../../kernel/quotas.ts";
import { type OrderPosition, START } from "../../base/order-position.ts";
import { planRead, type ReadReason } from "../../base/read-plan.ts";
import { ReadBarriers, type ReadBarriersOptions } from "../barriers/read-barriers.ts";
import type { QuerySource, StateAnswer, StateQuery } from "./state-queries.ts";

/** The period of {@link StateReads.tick}. */
export const READ_TICK_MILLIS = 50;
/**
 * How long a linearizable read waits for the replica to execute its barrier, before the read is ordered
 * itself.
 */
export const LAG_MILLIS_MAX = 250;
/**
 * How long a local read without a token waits for a replica that does not serve. A change of epoch takes
 * less.
 */
export const OUTAGE_MILLIS_MAX = 1_000;

/** How a read has ended. */
export type ReadResult =
  | { readonly type: "answered"; readonly answer: StateAnswer; readonly reason: ReadReason }
  /** The state cannot answer, so the caller must submit the query like a command. */
  | { readonly type: "needs order"; readonly millisLeft: number; readonly reason: ReadReason }
  /** The barrier has failed. */
  | { readonly type: "failed"; readonly error: Error }
  /** The deadline has passed; the replica does not serve; or too many local reads of this address wait. */
  | { readonly type: "late" | "unavailable" | "busy" };

/** A query of a caller who trusts this replica. */
export interface StateRead {
  /** A query, encoded by `encodeOperation`. */
  readonly operation: Uint8Array;
  /** Null for a linearizable read. For a local read, the position that must be visible, or `START`. */
  readonly localAfter: OrderPosition | null;
  readonly deadlineMillis: number;
  /** Where a local read comes from. Each address has a quota of the places for waiting reads. */
  readonly address?: string | undefined;
  readonly observer?: StateQuery["observer"];
  /** Called once. */
  readonly settle: (result: ReadResult) => void;
}

export interface StateReadsOptions extends ReadBarriersOptions {
  /** The key of the client that `submit` uses, which is also the caller of all queries. */
  readonly caller: Digest;
  /** The running replica, which is another object in each epoch; null while the machine runs no replica. */
  readonly source: () => QuerySource | null;
  /** The most local reads of one address that may wait for the replica. */
  readonly waitingMax: number;
  /** Gives the same name to addresses that have one share together. */
  readonly holderOf?: (address: string) => string;
}

interface PendingRead extends StateQuery {
  readonly read: StateRead;
  after: OrderPosition;
  reason: ReadReason;
  ageMillis: number;
  /** The age at which the read began to wait for the replica; null while the read waits for its barrier. */
  askedAtMillis: number | null;
  /** The replica that has the query. */
  source: QuerySource | null;
  /** Frees the place of a local read that the replica could not answer when it arrived. */
  readonly freePlace: (() => void) | null;
}

/**
 * The reads of a gateway (docs/design.md#reads). A linearizable read waits for a barrier, and then for
 * the replica to execute that barrier. A local read waits only for the position in its token. The reads
 * outlast the replica of an epoch.
 */
export class StateReads {
  readonly barriers: ReadBarriers<PendingRead>;
  readonly #options: StateReadsOptions;
  readonly #pending = new Set<PendingRead>();
  readonly #waitingPlaces: Quotas;

  constructor(options: StateReadsOptions) {
    this.#options = options;
    this.#waitingPlaces = new Quotas(options.waitingMax, options.holderOf);
    this.barriers = new ReadBarriers(options, (...found) => this.#release(...found));
  }

  /** Whether no read is under way, so that {@link tick} need not be called. */
  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  open(read: StateRead): void {
    const { caller } = this.#options;
    const { operation, localAfter } = read;
    const source = this.#options.source();
    const isReached = source?.hasReached(localAfter ?? START) === true;
    const { way, reason } = planRead({
      unsupported: source?.admits(caller) === false,
      local: localAfter !== null,
      "not-serving": !isReached,
    });
    if (way === "ordered")
      return read.settle({ type: "needs order", millisLeft: read.deadlineMillis, reason });
    if (!isReached && !this.#waitingPlaces.hasRoom(read.address)) return read.settle({ type: "busy" });

    const pending: PendingRead = {
      read,
      caller,
      operation,
      after: localAfter ?? START,
      isLocal: way === "local",
      observer: read.observer,
      reason,
      ageMillis: 0,
      askedAtMillis: null,
      source: null,
      freePlace: isReached ? null : this.#waitingPlaces.take(read.address),
      reply: (answer) => this.#onReply(pending, answer),
    };
    this.#pending.add(pending);
    if (way === "members") this.barriers.add(pending);
    else this.#ask(pending);
  }

  /** Ends the reads that have waited too long, and passes the others to the replica of a new epoch. */
  tick(): void {
    const source = this.#options.source();
    const serves = source?.hasReached(START) === true;
    for (const pending of this.#pending) {
      pending.ageMillis += READ_TICK_MILLIS;
      const { read, ageMillis, askedAtMillis } = pending;
      if (ageMillis >= read.deadlineMillis) this.#settle(pending, { type: "late" });
      else if (askedAtMillis !== null) this.#review(pending, ageMillis - askedAtMillis, serves);
    }
  }

  #review(pending: PendingRead, waitedMillis: number, serves: boolean): void {
    const { localAfter } = pending.read;
    if (localAfter === null && waitedMillis > LAG_MILLIS_MAX) this.#leaveToOrder(pending, "not-serving");
    else if (localAfter === START && !serves && waitedMillis > OUTAGE_MILLIS_MAX)
      this.#settle(pending, { type: "unavailable" });
    else if (pending.source !== this.#options.source()) this.#ask(pending);
  }

  #release(pending: PendingRead, barrier: OrderPosition | Error, reason: ReadReason): void {
    if (barrier instanceof Error) return this.#settle(pending, { type: "failed", error: barrier });
    // Other replicas may have answered the barrier before this replica has executed it.
    pending.after = barrier;
    pending.reason = reason;
    if (this.#pending.has(pending)) this.#ask(pending);
  }

  #ask(pending: PendingRead): void {
    pending.askedAtMillis ??= pending.ageMillis;
    pending.source = this.#options.source();
    if (pending.source?.admits(pending.caller) === false) this.#leaveToOrder(pending, "unsupported");
    else pending.source?.open(pending);
  }

  #onReply(pending: PendingRead, answer: StateAnswer | null): void {
    pending.source = null;
    if (answer === null) this.#leaveToOrder(pending, "query");
    else this.#settle(pending, { type: "answered", answer, reason: pending.reason });
  }

  #leaveToOrder(pending: PendingRead, reason: ReadReason): void {
    const millisLeft = pending.read.deadlineMillis - pending.ageMillis;
    this.#settle(pending, { type: "needs order", millisLeft, reason });
  }

  #settle(pending: PendingRead, result: ReadResult): void {
    if (!this.#pending.delete(pending)) return;
    pending.freePlace?.();
    this.barriers.delete(pending);
    pending.source?.cancel(pending);
    pending.read.settle(result);
  }
}
