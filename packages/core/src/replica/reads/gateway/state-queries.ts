import type { Digest } from "../../../kernel/ids.ts";
import type { Outcome } from "../../../wire/clients/reply.ts";
import { isBefore, type OrderPosition } from "../../base/order-position.ts";
import type { RunObserver } from "../../base/request-observer.ts";
import type { SharedResults } from "../live/shared-results.ts";
import type { ServedState } from "../served/served-state.ts";
import type { PollSource } from "../unanimous/polls.ts";

/** The outcome of a query, and the position of the state that the query has seen. */
export interface StateAnswer extends OrderPosition {
  readonly outcome: Outcome;
}

/** A query that a replica answers from its own state. */
export interface StateQuery {
  readonly caller: Digest;
  /** A query, encoded by `encodeOperation`. */
  readonly operation: Uint8Array;
  /** The query waits until the replica has executed this position. */
  readonly after: OrderPosition;
  /** A local read needs no quorum, so a cache in the service does not make it ordered. */
  readonly isLocal?: boolean;
  readonly observer?: RunObserver | undefined;
  /** Gets null if the query needs what only a slot gives: the agreed time, an id or random numbers. */
  reply(answer: StateAnswer | null): void;
}

/** The queries of one running replica. A driver makes `open` and `cancel` events. */
export interface QuerySource
  extends Pick<ServedState, "admits" | "hasReached">,
    Pick<StateQueries, "open" | "cancel"> {
  readonly polls?: PollSource | undefined;
}

/**
 * Answers the queries of the replica's own gateway from the state, without a slot, a signature or a kept reply
 * (docs/design.md#reads). The caller limits the number of waiting queries.
 */
export class StateQueries {
  readonly #served: ServedState;
  readonly #results: SharedResults;
  readonly #waiting = new Set<StateQuery>();
  /** No waiting query needs an earlier position; null if no query waits. */
  #earliest: OrderPosition | null = null;

  constructor(served: ServedState, results: SharedResults) {
    this.#served = served;
    this.#results = results;
  }

  open(query: StateQuery): void {
    if (this.#served.hasReached(query.after)) return this.#answer(query);
    this.#waiting.add(query);
    if (this.#earliest === null || isBefore(query.after, this.#earliest)) this.#earliest = query.after;
  }

  cancel(query: StateQuery): void {
    this.#waiting.delete(query);
  }

  /** Answers the queries whose positions are reached. Must be called between entries. */
  proceed(): void {
    if (this.#earliest === null || !this.#served.hasReached(this.#earliest)) return;
    const queries = [...this.#waiting];
    this.#waiting.clear();
    this.#earliest = null;
    for (const query of queries) this.open(query);
  }

  #run({ operation, caller, isLocal }: StateQuery): Outcome | null {
    if (isLocal === true) return this.#served.runner.runBorrowed(operation, caller, true);
    return this.#served.isOverdue ? null : this.#results.read(operation, caller);
  }

  #answer(query: StateQuery): void {
    const { seq, entry } = this.#served.position;
    query.observer?.onRunning(query.caller, 1);
    const borrowed = this.#run(query);
    query.observer?.onStopped();
    // The result is copied, because a service may use its buffer again before the answer has left.
    const outcome =
      borrowed?.ok === true ? { ok: true as const, result: new Uint8Array(borrowed.result) } : borrowed;
    this.#served.whenDurable(() => query.reply(outcome && { outcome, seq, entry }));
  }
}
