import { setTimeout as pause } from "node:timers/promises";
import { CursorTooOldError } from "@destiny/client/client-errors";
import { invariant } from "@destiny/core/kernel/invariant";
import type { NumberedEvent } from "@destiny/core/replica/events/event-questions";
import { type Interval, NO_BYTES } from "@destiny/core/service/key-value/bytes";
import type { Replaced } from "@destiny/core/service/key-value/change-history";
import type { EtcdAnswer } from "@destiny/core/service/key-value/etcd/results";
import { decodeChange } from "@destiny/core/service/key-value/results";
import { ofType } from "../store/ask-store.ts";
import { grpcErrorOf, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { keyValueOf, type WatchEvent } from "./messages.ts";
import { WatchedEvents } from "./watched-events.ts";

const RETRY_MILLIS = 250;
/** A response ends with the revision in which its events reach this size. */
export const RESPONSE_BYTES = 1_048_576;

/** What a watch selects, and where it begins. */
export interface WatchPlan {
  readonly keys: Interval;
  /** The number of the event after which the watch begins. */
  readonly after: number;
  readonly firstRevision: number;
  /** Events of later revisions get their previous values. Infinite if the client wants none. */
  readonly previousAfter: number;
  /** The types of the events to leave out. */
  readonly filters: readonly number[];
}

/** Where a watch sends its events. */
export interface WatchOutput {
  /** While a hold lasts, no event above its revision may be sent. */
  hold(): { readonly revision: number; readonly released: Promise<void> } | null;
  /** Sends the events of whole revisions. */
  send(events: readonly WatchEvent[]): void;
  drained(): Promise<void> | undefined;
}

/**
 * One watch. The certified events say when a key has changed, and have its new value. A verified read of the store's history then
 * gives the etcd revisions and the previous values, and says up to which revision the events are complete.
 */
export class Watch {
  /** The watch has sent all its events up to this revision. */
  through = 0;
  readonly #store: EtcdStore;
  readonly #plan: WatchPlan;
  readonly #output: WatchOutput;
  readonly #ended = new AbortController();
  readonly #unsent: WatchEvent[] = [];
  #unsentBytes = 0;
  /** The history has been read up to the event with this number. */
  #examined = 0;
  #waiters: { readonly revision: number; readonly resolve: (hasReached: boolean) => void }[] = [];
  #wake: (() => void) | undefined;

  constructor(store: EtcdStore, plan: WatchPlan, output: WatchOutput) {
    this.#store = store;
    this.#plan = plan;
    this.#output = output;
  }

  /**
   * Sends events until the watch ends, and then resolves with null. If the next event is no longer kept, resolves with the oldest
   * revision at which a new watch can begin.
   */
  async run(): Promise<number | null> {
    const { keys, after } = this.#plan;
    const { signal } = this.#ended;
    try {
      const events = new WatchedEvents(this.#store.events, {
        keys,
        after,
        signal,
        onReady: () => this.#wake?.(),
      });
      while (!signal.aborted) {
        const compacted =
          events.isReady || this.#waiters.length > 0 ? await this.#advance(events) : await this.#sleep();
        if (compacted !== null) return compacted;
      }
      return null;
    } catch (error) {
      if (error instanceof CursorTooOldError) return await this.#store.revision();
      throw error;
    } finally {
      this.end();
    }
  }

  /** Resolves with true when all events up to a revision are sent or the watch has ended, and with false if the history cannot tell. */
  reach(revision: number): Promise<boolean> {
    if (this.through >= revision || this.#ended.signal.aborted) return Promise.resolve(true);
    return new Promise((resolve) => {
      this.#waiters.push({ revision, resolve });
      this.#wake?.();
    });
  }

  end(): void {
    this.#ended.abort();
    this.#settleWaiters(Number.POSITIVE_INFINITY, true);
    this.#wake?.();
  }

  #sleep(): Promise<null> {
    return new Promise((resolve) => {
      this.#wake = () => resolve(null);
    });
  }

  /** Reads one page of the history and sends its events. Returns like `run`. */
  async #advance(events: WatchedEvents): Promise<number | null> {
    const hasEvent = events.isReady;
    if (hasEvent && (await events.peek()) === null) this.end();
    const page = await this.#readHistory(Math.max(this.#examined, events.position));
    if (page === null) return null;
    if (page.type === "failed") {
      this.#settleWaiters(Number.POSITIVE_INFINITY, hasEvent);
      return hasEvent ? page.compacted : null;
    }
    return await this.#sendPage(ofType(page, "changes"), events);
  }

  async #sendPage(
    { changes, last, through }: EtcdAnswer & { readonly type: "changes" },
    events: WatchedEvents,
  ): Promise<number | null> {
    for (const change of changes) {
      const event = await events.take();
      if (event === null) return null;
      if (this.#unsentBytes >= RESPONSE_BYTES) await this.#sendThrough(change.revision - 1);
      if (!this.#add(event, change)) return change.revision;
    }
    this.#examined = last;
    await this.#sendThrough(through);
    return null;
  }

  /** Asks until the cluster answers. Null if the watch has ended first. */
  async #readHistory(after: number): Promise<EtcdAnswer | null> {
    const { keys, previousAfter } = this.#plan;
    const withValues = Number.isFinite(previousAfter);
    while (!this.#ended.signal.aborted) {
      try {
        return (await this.#store.execute({ type: "changes", keys, after, withValues })).answer;
      } catch (error) {
        const status = grpcErrorOf(error)?.status;
        if (status !== Status.Unavailable && status !== Status.ResourceExhausted) throw error;
        await pause(RETRY_MILLIS);
      }
    }
    return null;
  }

  /** Returns false if the event needs a previous value that the history lacks. */
  #add({ key, number, data }: NumberedEvent, change: Replaced): boolean {
    invariant(number === change.number, "the history must have the same changes as the events");
    const { firstRevision, previousAfter, filters } = this.#plan;
    const { revision: modRevision, before } = change;
    const { stored } = decodeChange(data);
    const type = Number(stored === null);
    if (modRevision < firstRevision || filters.includes(type)) return true;
    const prevKv = before !== null && modRevision > previousAfter ? keyValueOf({ key, ...before }) : null;
    if (prevKv !== null && change.lacksValue) return false;
    const createRevision = before?.revisions.createRevision ?? modRevision;
    const kv =
      stored === null
        ? { key, value: NO_BYTES, createRevision: 0, modRevision, version: 0, lease: 0 }
        : { key, value: stored.value, ...stored.revisions, createRevision, modRevision };
    this.#unsent.push({ type, kv, prevKv });
    this.#unsentBytes += sizeOf({ type, kv, prevKv });
    return true;
  }

  async #sendThrough(revision: number): Promise<void> {
    while (!this.#ended.signal.aborted) {
      const hold = this.#output.hold();
      const allowed = Math.min(revision, hold?.revision ?? revision);
      const events = this.#unsent.splice(
        0,
        this.#unsent.findLastIndex(({ kv }) => kv.modRevision <= allowed) + 1,
      );
      for (const event of events) this.#unsentBytes -= sizeOf(event);
      if (events.length > 0) this.#output.send(events);
      this.through = Math.max(this.through, allowed);
      this.#settleWaiters(this.through, true);
      if (allowed === revision) return await this.#output.drained();
      await hold?.released;
    }
  }

  #settleWaiters(upTo: number, hasReached: boolean): void {
    for (const { revision, resolve } of this.#waiters) if (revision <= upTo) resolve(hasReached);
    this.#waiters = this.#waiters.filter(({ revision }) => revision > upTo);
  }
}

/** An upper bound on an event's encoding. */
export function sizeOf({ kv, prevKv }: WatchEvent): number {
  return 96 + 2 * kv.key.length + kv.value.length + (prevKv?.value.length ?? 0);
}
