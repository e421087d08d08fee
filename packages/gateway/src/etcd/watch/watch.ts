import { contains, type Interval } from "@destiny/core/key-value/bytes";
import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import type { EtcdStore } from "../etcd-store.ts";
import type { WatchEvent } from "../messages.ts";
import { Notifier } from "../notifier.ts";
import { ChangeReader, CompactedError, type KeyChange } from "./change-reader.ts";
import type { Follower, WatchFeed } from "./watch-feed.ts";
import type { WatchFeeds } from "./watch-feeds.ts";
import { filterOf, type Scope } from "./watch-scope.ts";

/** A watch that catches up gives way to others after this many pages. */
const PAGES_PER_TURN = 16;
/** A watch needs a further turn to collect more of one revision than this. */
const PARTIAL_BYTES_MAX = 1_048_576;

/** What a watch selects, and where it begins. */
export interface WatchPlan {
  readonly keys: Interval;
  /** The number of the event after which the watch begins. */
  readonly after: number;
  readonly firstRevision: number;
  /** Whether the first revision was still to come when the watch was created. */
  readonly isCurrent: boolean;
  /** Events of later revisions get their previous values. Infinite if the client wants none. */
  readonly previousAfter: number;
  /** The types of the events to leave out. */
  readonly filters: readonly number[];
}

/** Where a watch sends its events. */
export interface WatchOutput {
  /**
   * Undefined if the events of this revision may be sent now. Otherwise resolves when the watch should ask
   * again.
   */
  blocked(revision: number): Promise<void> | undefined;
  /** Sends the events of one revision. Without room, sends nothing and returns a promise like `blocked`. */
  send(events: readonly WatchEvent[]): Promise<void> | undefined;
  /** The watch has ended with a {@link CompactedError} or an error of the store. */
  fail(error: unknown): void;
}

/**
 * One watch. It gets its changes from a shared feed, and reads the history by itself while it is too far
 * behind for that.
 */
export class Watch implements Follower {
  readonly keys: Interval;
  readonly scope: Scope;
  readonly #plan: WatchPlan;
  readonly #output: WatchOutput;
  readonly #changed = new Notifier();
  /**
   * The watch has sent all its events up to this number and this revision. A live watch is also as far as its
   * feed.
   */
  #after: number;
  #through = 0;
  #feed: WatchFeed | undefined;
  /** The feed, while the watch has sent all that the feed has delivered. */
  #live: WatchFeed | undefined;
  #ownReader: ChangeReader | undefined;
  #isBlocked = false;
  #hasEnded = false;

  constructor(plan: WatchPlan, output: WatchOutput) {
    this.keys = plan.keys;
    this.scope = { ...filterOf(plan.keys), withValues: Number.isFinite(plan.previousAfter) };
    this.#plan = plan;
    this.#output = output;
    this.#after = plan.after;
  }

  /** The watch has sent all its events up to this revision. */
  get through(): number {
    return Math.max(this.#through, this.#live?.position.through ?? 0);
  }

  /** Whether the watch waits for its client, or reads the history by itself. */
  get isBehind(): boolean {
    return this.#live === undefined;
  }

  /** Sends events, and resolves when the watch has ended. */
  async run(store: EtcdStore, feeds: WatchFeeds): Promise<void> {
    try {
      for (let { isCurrent } = this.#plan; !this.#hasEnded;) {
        const feed = feeds.find(this.scope);
        if (feed !== undefined) this.#join(feed);
        else if (isCurrent) await feeds.provide(this.scope, this.#after, (found) => this.#join(found));
        if (this.#feed !== undefined) await this.#follow(this.#feed);
        if (this.#hasEnded) return;
        isCurrent = await feeds.catchingUp.run(() => this.#catchUp(store, feeds));
        await this.#idle();
      }
    } catch (error) {
      this.fail(error);
    }
  }

  /** Resolves when all events up to an existing revision are sent, or the watch has ended. */
  async reach(revision: number): Promise<void> {
    while (!this.#hasEnded && this.through < revision) {
      void this.#live?.approach(revision).then(() => this.#changed.notify());
      await this.#changed.wait();
    }
  }

  take(changes: readonly KeyChange[]): void {
    if (this.#live !== undefined && !this.#offer(changes)) this.#live = undefined;
  }

  lose({ number }: NumberedEvent, compacted: number): void {
    if (number > this.#after && this.#plan.firstRevision < compacted)
      this.fail(new CompactedError(compacted));
  }

  detach(): void {
    if (this.#live !== undefined) this.#moveTo(this.#live.position);
    this.#live = undefined;
  }

  fail(error: unknown): void {
    if (!this.#hasEnded) this.#output.fail(error);
    this.end();
  }

  end(): void {
    this.#hasEnded = true;
    this.#live = undefined;
    this.#ownReader?.close();
    this.#changed.notify();
  }

  #join(feed: WatchFeed): void {
    this.#feed = feed;
    feed.add(this);
  }

  /** Resolves when the watch has ended, or needs changes that the feed does not have. */
  async #follow(feed: WatchFeed): Promise<void> {
    const offerOwn = (changes: readonly KeyChange[]): boolean =>
      this.#offer(changes.filter(({ key }) => contains(this.keys, key)));
    try {
      while (!this.#hasEnded && feed.reachesBackTo(this.#after)) {
        if (feed.since(this.#after).every(offerOwn)) this.#live = feed;
        this.#changed.notify();
        await this.#idle();
      }
    } finally {
      this.#feed = undefined;
      feed.delete(this);
    }
  }

  async #idle(): Promise<void> {
    while (!this.#hasEnded && (this.#live !== undefined || this.#isBlocked)) await this.#changed.wait();
  }

  /**
   * Reads for one turn, which never waits for the client. Resolves with whether the watch has reached the end
   * of the history.
   */
  async #catchUp(store: EtcdStore, feeds: WatchFeeds): Promise<boolean> {
    const start = { keys: this.keys, withValues: this.scope.withValues, after: this.#after };
    const reader: ChangeReader = new ChangeReader(store, start, {
      take: (changes) => this.#offer(changes) || reader.close(),
      lose: (event, compacted) => this.lose(event, compacted),
    });
    this.#ownReader = reader;
    try {
      for (
        let pages = 0;
        !this.#hasEnded && (pages < PAGES_PER_TURN || this.#after === start.after);
        pages += 1
      ) {
        const isCurrent = await reader.readPage();
        if (reader.partialBytes > PARTIAL_BYTES_MAX) await feeds.collecting.run(() => this.#collect(reader));
        if (reader.isClosed) break;
        this.#moveTo(reader);
        if (isCurrent) return true;
      }
      return false;
    } finally {
      reader.close();
      this.#ownReader = undefined;
    }
  }

  /** Reads the rest of a large revision, unless the watch could not send it. */
  async #collect(reader: ChangeReader): Promise<void> {
    const { after, through, isClosed } = reader;
    const blocked = isClosed ? undefined : this.#output.blocked(through + 1);
    if (blocked !== undefined) {
      this.#wait(blocked, { after, through });
      reader.close();
    }
    while (!reader.isClosed && reader.after === after) await reader.readPage();
  }

  /** Sends the changes of the watch's next revision. Returns false if the watch must wait or has ended. */
  #offer(changes: readonly KeyChange[]): boolean {
    const first = changes[0];
    const last = changes.at(-1);
    if (first === undefined || last === undefined || last.number <= this.#after) return true;
    const revision = first.event.kv.modRevision;
    const blocked = this.#output.blocked(revision) ?? this.#send(changes, revision);
    if (blocked === undefined) {
      this.#after = last.number;
      this.#through = revision;
      return !this.#hasEnded;
    }
    this.#wait(blocked, { after: first.number - 1, through: revision - 1 });
    return false;
  }

  #wait(blocked: Promise<void>, position: WatchFeed["position"]): void {
    this.#isBlocked = true;
    this.#moveTo(position);
    void blocked.then(() => {
      this.#isBlocked = false;
      this.#changed.notify();
    });
  }

  #send(changes: readonly KeyChange[], revision: number): Promise<void> | undefined {
    const { firstRevision, previousAfter, filters } = this.#plan;
    const wanted = changes.filter(({ event }) => !filters.includes(event.type));
    if (revision < firstRevision || wanted.length === 0) return undefined;
    if (revision <= previousAfter)
      return this.#output.send(wanted.map(({ event }) => ({ ...event, prevKv: null })));
    if (!wanted.some(({ lacksValue }) => lacksValue))
      return this.#output.send(wanted.map(({ event }) => event));
    this.fail(new CompactedError(revision));
    return undefined;
  }

  #moveTo({ after, through }: WatchFeed["position"]): void {
    this.#after = Math.max(this.#after, after);
    this.#through = Math.max(this.#through, through);
    this.#changed.notify();
  }
}
