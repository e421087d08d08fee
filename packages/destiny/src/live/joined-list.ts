import { resultOf } from "@destiny/client/calls/operation-result";
import type { Subscriber } from "@destiny/client/live/audience";
import { QUERY_OPERATIONS_MAX, sizeOfAll } from "@destiny/core/wire/clients/live-messages";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { DestinyError } from "../errors.ts";
import { checkedPage, type FailedPage, failedPage, type ListPage, type PageRange } from "./list-page.ts";
import { PageRanges } from "./page-ranges.ts";
import type { LoadedPages } from "./types.ts";

export type ListState = LoadedPages<unknown> | FailedPage;

interface JoinedListOptions {
  /** The name of the query. */
  readonly query: string;
  /** The number of entries that are loaded at a time. */
  readonly step: number;
  encode(range: PageRange): Uint8Array;
  decode(result: Uint8Array): unknown;
  subscribe(operations: readonly Uint8Array[], subscriber: Subscriber): () => void;
  /** The lists of the connection that have subscribers. */
  readonly active: Set<JoinedList>;
}

/** Keeps one subscription for all pages of a list, and replaces it when the list needs other ranges. */
export class JoinedList {
  /** The operation of the page whose failure the list shows. */
  failedOperation: Uint8Array | undefined;
  readonly #options: JoinedListOptions;
  /** For each subscriber, whether it has been told a state. */
  readonly #subscribers = new Map<Subscriber<ListState>, boolean>();
  /** Unchanged pages keep their entries' objects, so a component need not render them again. */
  readonly #decoded = new WeakMap<Outcome, unknown>();
  #plan: PageRanges | undefined;
  #newest: { close?: () => void } | undefined;
  /** The subscription that the newest replaces. It stays until then, so that equal pages are not sent again. */
  #closeReplaced: (() => void) | undefined;
  #nextState: PromiseWithResolvers<void> | undefined;
  /** Undefined while the list is loading or has failed. */
  #loaded: LoadedPages<unknown> | undefined;
  #isStale = false;

  constructor(options: JoinedListOptions) {
    this.#options = options;
  }

  /** While the list waits for other ranges: resolves when it shows them, or has ended. */
  get replacement(): Promise<void> | undefined {
    return this.#nextState?.promise;
  }

  readonly subscribe = (subscriber: Subscriber<ListState>): (() => void) => {
    this.#subscribers.set(subscriber, false);
    this.#options.active.add(this);
    this.#plan ??= new PageRanges(this.#options.step, QUERY_OPERATIONS_MAX.count);
    if (this.#isStale) subscriber.onStale?.(true);
    // A first state must be as current as a query, also if the list has other subscribers.
    this.#open(this.#plan);
    return () => {
      if (this.#subscribers.delete(subscriber) && this.#subscribers.size === 0) this.#stop();
    };
  };

  readonly loadMore = async (): Promise<void> => {
    const plan = this.#plan;
    if (plan === undefined) return;
    const before = this.#loaded;
    if (!plan.isFull && plan.extend()) {
      for (const [subscriber, isServed] of this.#subscribers)
        if (isServed && before !== undefined) subscriber.next({ ...before, isLoadingMore: true });
      this.#open(plan);
    }
    await this.replacement;
    const after = this.#loaded;
    if (!plan.isFull || after?.more !== true || after.entries.length > (before?.entries.length ?? 0)) return;
    const message = `the live list of ${this.#options.query} is at its limit of pages, bytes or work: narrow its range`;
    throw new DestinyError("LIMIT_EXCEEDED", message);
  };

  /** The earlier subscription no longer counts: it could show a later state than the first of the new one. */
  #open(plan: PageRanges): void {
    const operations = this.#operationsOf(plan);
    const { ranges } = plan;
    const earlier = this.#newest;
    const own: { close?: () => void } = {};
    let isFirst = true;
    const next = (outcomes: readonly Outcome[]): void => {
      if (this.#newest !== own) return;
      this.#endReplaced();
      this.#review(plan, operations, outcomes);
      if (isFirst) this.#tellStale(false);
      isFirst = false;
      if (plan.ranges !== ranges && this.#newest === own) this.#open(plan);
    };
    const onStale = (isStale: boolean): void => {
      if (this.#newest === own) this.#tellStale(isStale);
    };
    const onRefused = (error: unknown): void => {
      if (this.#newest === own) this.#show({ error });
    };
    this.#nextState ??= Promise.withResolvers();
    this.#newest = own;
    try {
      own.close = this.#options.subscribe(operations, { next, onStale, onRefused, end: this.#end });
    } catch (error) {
      queueMicrotask(() => this.#end(error));
    }
    if (this.#closeReplaced === undefined) this.#closeReplaced = earlier?.close;
    else earlier?.close?.();
  }

  /** Shows the list or its failure, unless the outcomes only lead to other ranges. */
  #review(plan: PageRanges, operations: readonly Uint8Array[], outcomes: readonly Outcome[]): void {
    const pages = outcomes.map((outcome, at) => this.#pageOf(outcome, plan.ranges[at] as PageRange));
    const state = plan.review(pages);
    if (state === undefined) return;
    if ("entries" in state) return this.#show({ ...state, isLoadingMore: false });
    this.failedOperation = operations[pages.indexOf(state)];
    this.#show(state);
  }

  /** Shortens a list whose operations do not fit into one live query. */
  #operationsOf(plan: PageRanges): Uint8Array[] {
    const operations = plan.ranges.map((range) =>
      this.#options.encode({ ...range, limit: Math.max(1, range.limit) }),
    );
    const bytes = sizeOfAll(operations);
    if (bytes <= QUERY_OPERATIONS_MAX.bytes || operations.length <= 2) return operations;
    plan.shorten(Math.max(2, Math.floor((operations.length * QUERY_OPERATIONS_MAX.bytes) / bytes)));
    return this.#operationsOf(plan);
  }

  #pageOf(outcome: Outcome, range: PageRange): ListPage | FailedPage {
    const { query, decode } = this.#options;
    try {
      if (!this.#decoded.has(outcome)) this.#decoded.set(outcome, decode(resultOf(outcome)));
      return checkedPage(this.#decoded.get(outcome), range, query);
    } catch (error) {
      return failedPage(outcome, error, query);
    }
  }

  #show(state: ListState): void {
    this.#loaded = "error" in state ? undefined : state;
    for (const subscriber of this.#subscribers.keys()) {
      this.#subscribers.set(subscriber, true);
      subscriber.next(state);
    }
    this.#endWait();
  }

  #tellStale(isStale: boolean): void {
    if (isStale === this.#isStale) return;
    this.#isStale = isStale;
    for (const subscriber of this.#subscribers.keys()) subscriber.onStale?.(isStale);
  }

  readonly #end = (error: unknown): void => {
    const subscribers = [...this.#subscribers.keys()];
    this.#stop();
    for (const subscriber of subscribers) subscriber.end(error);
  };

  #stop(): void {
    this.#subscribers.clear();
    this.#options.active.delete(this);
    this.#newest?.close?.();
    this.#endReplaced();
    this.#endWait();
    this.#plan = undefined;
    this.#newest = undefined;
    this.#loaded = undefined;
    this.#isStale = false;
  }

  #endReplaced(): void {
    this.#closeReplaced?.();
    this.#closeReplaced = undefined;
  }

  #endWait(): void {
    this.#nextState?.resolve();
    this.#nextState = undefined;
  }
}
