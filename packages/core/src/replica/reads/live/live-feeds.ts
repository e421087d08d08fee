import type { Outbox, Port } from "../../../effects/port.ts";
import { DIGEST_BYTES, type Digest } from "../../../kernel/ids.ts";
import type { Delivery } from "../../../ordering/orderer.ts";
import { type Callers, Rooms } from "../../../wire/clients/accounts.ts";
import { ReadRefusal } from "../../../wire/clients/client-reads.ts";
import { millisAtLeastRate } from "../../../wire/clients/least-rate.ts";
import { type FeedChange, sizeOfAll } from "../../../wire/clients/live-messages.ts";
import { requestsOf } from "../../../wire/peers/batch.ts";
import type { Hash } from "../../../wire/value.ts";
import type { OrderPosition } from "../../base/order-position.ts";
import { TICK_MICROS } from "../../base/read-budget.ts";
import { LIVE_TIMER, PUSH_TIMER } from "../../base/root-timers.ts";
import type { Caller } from "../../execution/invocation/caller-reads.ts";
import { Feed, type FeedQuery, type Outlet, Update } from "./feed.ts";
import { LIVE_LIMITS, LIVE_MEMORY } from "./limits.ts";
import { type Audience, LiveRuns } from "./live-runs.ts";
import type { SlotRange } from "./run-schedule.ts";
import { type SharedResult, type SharedResults, subjectOf } from "./shared-results.ts";
import { type BarrierSource, SyncBarriers } from "./sync-barriers.ts";
import type { WatcherCount } from "./watcher-counts.ts";

/** The interval at which all feeds are checked for their time limits. */
const SWEEP_TICKS = 20;
/** Another replica's common slots may be twice as rare, and each period is up to twice its interval. */
const PATIENCE_INTERVALS = 8;

interface LiveFeedsOptions extends Callers {
  readonly results: SharedResults;
  readonly hash: Hash;
  readonly outbox: Outbox;
  readonly port: Pick<Port, "setTimer">;
  readonly barriers: BarrierSource;
  /** Null unless this key's queries may run outside the order. */
  readerOf(client: Digest): Caller | null;
  /** Whether the replica is current. A client takes an open feed as proof of that, so there is none otherwise. */
  isServing(): boolean;
  position(): OrderPosition;
  slots(): SlotRange;
}

/**
 * Tells clients when the outcomes of their live queries change (docs/design.md#live-queries). Without feeds there is no
 * timer.
 */
export class LiveFeeds {
  readonly #options: LiveFeedsOptions;
  readonly #runs: LiveRuns<FeedQuery>;
  readonly #barriers: SyncBarriers;
  readonly #feeds = new Set<Feed>();
  /** The feeds whose pushes are due, in the order of their turns. */
  readonly #due = new Set<Feed>();
  readonly #memory = new Rooms(LIVE_MEMORY);
  readonly #outcomeMemory = new Rooms(LIVE_MEMORY);
  /** The keys whose validity or roles have changed during an entry. */
  readonly #changedKeys = new Set<Digest>();
  #ticks = 0;
  #lastSlot = 0;
  #isTicking = false;
  #isPausing = false;

  constructor(options: LiveFeedsOptions) {
    this.#options = options;
    this.#runs = new LiveRuns({
      results: options.results,
      callerOf: options.readerOf,
      onRefused: ({ feed }) => this.end(feed, ReadRefusal.Unavailable),
      onChanged: (watchers, result, intervalTicks) => this.#onChanged(watchers, result, intervalTicks),
    });
    this.#barriers = new SyncBarriers(options.barriers, {
      onSynced: (query, syncNumber) => {
        query.syncNumber = syncNumber;
        this.#runs.tellAgain(query);
      },
      askToOrder: (feed, numbers) => {
        feed.barrier = numbers;
        this.#due.add(feed);
      },
    });
  }

  get audiences(): Iterable<Audience> {
    return this.#runs.audiences;
  }

  get counts(): WatcherCount[] {
    return this.#runs.counts;
  }

  get isCrowded(): boolean {
    return this.#feeds.size > LIVE_LIMITS.manyFeeds;
  }

  /** Opens a feed for a client that has proved its key. */
  open(client: Digest, outlet: Outlet): Feed | ReadRefusal {
    const { readerOf, isServing, callerOf } = this.#options;
    if (readerOf(client) === null) return ReadRefusal.Forbidden;
    if (!isServing()) return ReadRefusal.Unavailable;
    const caller = callerOf?.(client) ?? client;
    if (!this.#memory.take(caller, LIVE_LIMITS.overheadBytes)) return ReadRefusal.Busy;
    const feed = new Feed({ client, caller, outlet }, this.#ticks, this.#outcomeMemory);
    this.#feeds.add(feed);
    this.#setTimer();
    return feed;
  }

  /** Takes a client's changes. Also called without any, when the feed's outlet may have become ready. */
  change(feed: Feed, changes: readonly FeedChange[]): void {
    for (const change of changes) {
      if (!this.#feeds.has(feed)) return;
      const query = feed.queries.get(change.id);
      if (query !== undefined && change.type === "sync") this.#barriers.add(query, change.syncNumber);
      else if (query !== undefined) this.#remove(query);
      if (change.type === "add") this.#add(feed, change);
    }
    if (feed.hasNews && this.#feeds.has(feed)) this.#due.add(feed);
    this.proceed();
  }

  /** Does nothing if the feed has ended. */
  end(feed: Feed, reason: ReadRefusal): void {
    if (!this.#feeds.delete(feed)) return;
    this.#due.delete(feed);
    for (const query of feed.queries.values()) this.#remove(query);
    this.#memory.add(feed.caller, -LIVE_LIMITS.overheadBytes);
    feed.outlet.end(reason);
  }

  /** Has the feeds of a key begin anew, because its caller has changed. A state transfer (null) may change any. */
  onKeyChanged(key: Digest | null): void {
    if (key === null) for (const { client } of this.#feeds) this.#changedKeys.add(client);
    else if (this.#feeds.size > 0) this.#changedKeys.add(key);
  }

  onLinkDown(): void {
    this.#barriers.onLinkDown();
  }

  /** Called after each executed entry. */
  onExecuted({ value }: Pick<Delivery, "value">): void {
    if (this.#barriers.awaitsRequest) this.#barriers.onExecuted(requestsOf(value, this.#options.hash));
  }

  /** Runs some outdated queries, and sends some pushes. Must be called between entries, and at the end of each slot. */
  proceed(): void {
    if (this.#changedKeys.size > 0) this.#endChanged();
    if (this.#feeds.size === 0 || !this.#options.isServing()) return;
    this.#barriers.proceed();
    const slots = this.#options.slots();
    // The runs for which a slot is a common one cannot wait for the end of a pause.
    if (this.#isPausing && slots.last === this.#lastSlot) return;
    this.#lastSlot = slots.last;
    const hasMoreRuns = this.#runs.runDue(slots);
    if (this.#isPausing) return;
    if (this.#due.size > 0) this.#pushSome();
    this.#isPausing = hasMoreRuns || this.#due.size > 0;
    if (this.#isPausing) this.#options.port.setTimer(PUSH_TIMER, LIVE_LIMITS.pauseMicros);
  }

  /** Called when `PUSH_TIMER` expires, which has left the replica to its other work. */
  endPause(): void {
    this.#isPausing = false;
  }

  tick(): void {
    this.#isTicking = false;
    this.#ticks += 1;
    this.#runs.tick();
    this.#barriers.tick();
    for (const feed of this.#ticks % SWEEP_TICKS === 0 ? this.#feeds : []) this.#review(feed);
    if (this.#feeds.size > 0 || !this.#runs.isIdle) this.#setTimer();
  }

  #pushSome(): void {
    const sends: (() => void)[] = [];
    for (const feed of this.#due) {
      if (sends.length === LIVE_LIMITS.answersAtOnce) break;
      this.#due.delete(feed);
      if (this.#options.readerOf(feed.client) === null) this.end(feed, ReadRefusal.Unavailable);
      else if (feed.outlet.isReady) sends.push(this.#preparePush(feed));
    }
    const deliver = (): void => {
      for (const send of sends) send();
    };
    // The state may rest on an own vote that is not durable yet, so hints wait like a reply.
    if (sends.length > 0) this.#options.outbox.push({ type: "answer", deliver });
  }

  #preparePush(feed: Feed): () => void {
    const isFrequent = this.#ticks - feed.since < LIVE_LIMITS.frequentTicks;
    const send = feed.outlet.prepare(feed.takePush(this.isCrowded), isFrequent);
    feed.since = this.#ticks;
    if (feed.hasNews) this.#due.add(feed);
    return send;
  }

  #review(feed: Feed): void {
    const age = this.#ticks - feed.since;
    const { isReady, unreadBytes } = feed.outlet;
    const { waitTicks, longWaitTicks, unreadTicks } = LIVE_LIMITS;
    const readingTicks = (1_000 * millisAtLeastRate(unreadBytes)) / TICK_MICROS;
    if (!this.#options.isServing() || (!isReady && age >= unreadTicks + readingTicks))
      this.end(feed, ReadRefusal.Unavailable);
    // A push without hints shows the client that its feed works.
    else if (age >= (feed.waitsLong ? longWaitTicks : waitTicks)) this.#due.add(feed);
  }

  #endChanged(): void {
    for (const feed of this.#feeds)
      if (this.#changedKeys.has(feed.client)) this.end(feed, ReadRefusal.Unavailable);
    this.#changedKeys.clear();
  }

  #add(feed: Feed, { id, operations, held, syncNumber }: FeedChange & { type: "add" }): void {
    const { client, caller } = feed;
    if (!this.#memory.take(caller, memoryOf(operations))) return this.end(feed, ReadRefusal.Busy);
    const subject = subjectOf(operations, this.#options.hash);
    const query = {
      id,
      feed,
      client,
      caller,
      operations,
      subject,
      digest: "",
      held: [...held],
      syncNumber: 0,
    };
    feed.queries.set(id, query);
    if (syncNumber > 0) this.#barriers.add(query, syncNumber);
    this.#runs.add(query);
  }

  #remove(query: FeedQuery): void {
    query.feed.remove(query);
    this.#runs.remove(query);
    this.#barriers.remove(query);
    this.#memory.add(query.caller, -memoryOf(query.operations));
  }

  #onChanged(watchers: readonly FeedQuery[], result: SharedResult, intervalTicks: number): number {
    const patienceSeconds = Math.floor((PATIENCE_INTERVALS * intervalTicks * TICK_MICROS) / 1_000_000);
    const update = new Update(result, this.#options.position(), Math.min(patienceSeconds, 0xffff));
    let messages = 0;
    for (const watcher of watchers) {
      if (watcher.feed.add(watcher, update)) messages += 1;
      this.#due.add(watcher.feed);
    }
    update.release(this.#outcomeMemory);
    return messages;
  }

  #setTimer(): void {
    if (!this.#isTicking) this.#options.port.setTimer(LIVE_TIMER, TICK_MICROS);
    this.#isTicking = true;
  }
}

/** Each further operation also needs an array of its own, and the digest of what the client holds. */
function memoryOf(operations: readonly Uint8Array[]): number {
  return LIVE_LIMITS.overheadBytes + sizeOfAll(operations) + 8 * DIGEST_BYTES * (operations.length - 1);
}
