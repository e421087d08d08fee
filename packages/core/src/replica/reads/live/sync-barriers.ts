import type { Digest } from "../../../kernel/ids.ts";
import type { Request } from "../../../wire/clients/request.ts";
import type { Polls } from "../unanimous/polls.ts";
import { numbersOfBarrier } from "../unanimous/run-barrier.ts";
import type { Feed, FeedQuery } from "./feed.ts";
import { LIVE_LIMITS } from "./limits.ts";

export interface BarrierSource {
  /** Undefined if every barrier needs a slot. */
  readonly polls: Pick<Polls, "startForFeeds" | "awaitedRuns"> | undefined;
  /** A number that nobody else can predict, and another for each serial number. */
  drawSecret(serial: number): number;
}

interface SyncListener {
  /** The state now contains every write that was answered before the query's sync arrived. */
  onSynced(query: FeedQuery, syncNumber: number): void;
  /** The feed's client should order a barrier with these numbers. */
  askToOrder(feed: Feed, numbers: readonly number[]): void;
}

/** The search for one barrier. */
interface Search {
  readonly syncs: Map<FeedQuery, number>;
  isFound: boolean;
  ticks: number;
  /** Defined once a client was asked. A request that names this number was made after the search began. */
  secret: number | undefined;
  /** The callers that were asked, the tick at which further ones will be, and how many. */
  readonly asked: Set<Digest>;
  askAt: number;
  askCount: number;
}

/**
 * Finds one barrier for all syncs that wait (docs/design.md#live-queries). It is a poll of all members. If that is
 * late, one of the waiting clients orders an operation, because a replica is no client of its cluster.
 */
export class SyncBarriers {
  readonly #source: BarrierSource;
  readonly #listener: SyncListener;
  /** The syncs that have arrived after the search began. */
  #gathering = new Map<FeedQuery, number>();
  #search: Search | undefined;
  #searchCount = 0;
  /** Until a poll ends again, no search waits for its poll alone. */
  #arePollsLate: boolean;

  constructor(source: BarrierSource, listener: SyncListener) {
    this.#source = source;
    this.#listener = listener;
    this.#arePollsLate = source.polls === undefined;
  }

  /** Whether {@link onExecuted} needs the requests of each entry. */
  get awaitsRequest(): boolean {
    return this.#search?.secret !== undefined;
  }

  add(query: FeedQuery, syncNumber: number): void {
    this.#gathering.set(query, syncNumber);
  }

  remove(query: FeedQuery): void {
    this.#gathering.delete(query);
    this.#search?.syncs.delete(query);
    if (this.#search?.syncs.size === 0) this.#search = undefined;
  }

  onExecuted(requests: readonly Request[]): void {
    const search = this.#search;
    if (search?.secret === undefined) return;
    const { secret } = search;
    search.isFound ||= requests.some((request) => numbersOfBarrier(request).includes(secret));
  }

  /** No poll ends without that peer. */
  onLinkDown(): void {
    this.#arePollsLate = true;
  }

  /** Must be called between entries. */
  proceed(): void {
    if (this.#search?.isFound === true) this.#finish(this.#search);
    if (this.#search === undefined && this.#gathering.size > 0) this.#begin();
  }

  tick(): void {
    const search = this.#search;
    if (search === undefined || search.isFound) return;
    search.ticks += 1;
    if (search.ticks === LIVE_LIMITS.pollTicks) this.#arePollsLate = true;
    // No poll ends before a barrier has named the runs of members that have started.
    const needsOrder = this.#arePollsLate || (this.#source.polls?.awaitedRuns().length ?? 0) > 0;
    if (needsOrder && search.ticks >= search.askAt) this.#askToOrder(search);
  }

  #begin(): void {
    const search: Search = {
      syncs: this.#gathering,
      isFound: false,
      ticks: 0,
      secret: undefined,
      asked: new Set(),
      askAt: 0,
      askCount: 1,
    };
    this.#gathering = new Map();
    this.#search = search;
    this.#searchCount += 1;
    this.#source.polls?.startForFeeds(() => {
      search.isFound = true;
      this.#arePollsLate = false;
    });
    if (search.isFound) this.#finish(search);
    else if (this.#arePollsLate) this.#askToOrder(search);
  }

  #finish({ syncs }: Search): void {
    this.#search = undefined;
    for (const [query, syncNumber] of syncs) this.#listener.onSynced(query, syncNumber);
  }

  /** A client may ignore the request, so more and more are asked, also those that wait for the next barrier. */
  #askToOrder(search: Search): void {
    const { asked, syncs } = search;
    search.secret ??= this.#source.drawSecret(this.#searchCount);
    const numbers = [search.secret, ...(this.#source.polls?.awaitedRuns() ?? [])];
    let left = search.askCount;
    for (const { feed } of [...syncs.keys(), ...this.#gathering.keys()]) {
      if (left === 0 || asked.has(feed.caller)) continue;
      asked.add(feed.caller);
      this.#listener.askToOrder(feed, numbers);
      left -= 1;
    }
    if (left > 0) asked.clear();
    search.askAt = search.ticks + LIVE_LIMITS.orderTicks;
    search.askCount = Math.min(2 * search.askCount, LIVE_LIMITS.orderingClientsMax);
  }
}
