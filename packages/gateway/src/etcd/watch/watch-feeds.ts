import { intervalOfFilter } from "@destiny/core/key-value/bytes";
import type { EtcdStore } from "../etcd-store.ts";
import { isTransient } from "../repeat.ts";
import { isDenied } from "./change-reader.ts";
import { WatchFeed } from "./watch-feed.ts";
import { covers, type Scope, unionOf } from "./watch-scope.ts";

/**
 * The most watches that read the history by themselves at a time. Each holds a page, and has a read waiting
 * at a replica.
 */
const CATCHING_UP_MAX = 32;
/** The most of those watches that collect a revision of several pages. */
const COLLECTING_MAX = 2;

/**
 * The feeds of a gateway: one, or one for each prefix if access rules forbid the gateway to read the keys
 * between its watches.
 */
export class WatchFeeds {
  readonly catchingUp: Semaphore = new Semaphore(CATCHING_UP_MAX);
  readonly collecting: Semaphore = new Semaphore(COLLECTING_MAX);
  readonly #store: EtcdStore;
  readonly #feeds = new Set<WatchFeed>();
  #widening: Promise<unknown> = Promise.resolve();

  constructor(store: EtcdStore) {
    this.#store = store;
  }

  find(scope: Scope): WatchFeed | undefined {
    return [...this.#feeds].find((feed) => covers(feed.scope, scope));
  }

  /**
   * Calls `join` with a feed that covers a scope, unless the cluster does not answer. A new feed begins after
   * the event `after`, and needs a follower from `join`. Calls take turns, so that concurrent watches get one
   * feed.
   */
  provide(scope: Scope, after: number, join: (feed: WatchFeed) => void): Promise<void> {
    const done = this.#widening.then(async () => {
      try {
        if (this.find(scope) === undefined) await this.#widenNearest(scope);
      } catch (error) {
        if (isTransient(error)) return;
        if (!isDenied(error)) throw error;
      }
      join(this.find(scope) ?? this.#open(scope, after));
    });
    this.#widening = done.catch(() => null);
    return done;
  }

  /** Access rules grant prefixes, so if they forbid the longest common prefix, they forbid all others. */
  async #widenNearest(scope: Scope): Promise<void> {
    const [nearest] = [...this.#feeds]
      .map((feed) => ({ feed, union: unionOf(feed.scope, scope) }))
      .sort((a, b) => b.union.key.length - a.union.key.length);
    if (nearest === undefined) return;
    await this.#store.ask({ type: "locate", keys: intervalOfFilter(nearest.union), revision: 0 }, "located");
    nearest.feed.changeScope(nearest.union);
  }

  #open(scope: Scope, after: number): WatchFeed {
    const feed: WatchFeed = new WatchFeed(this.#store, scope, after, () => this.#feeds.delete(feed));
    this.#feeds.add(feed);
    return feed;
  }
}

/** Lets a limited number of tasks run at a time, in the order of their arrival. */
class Semaphore {
  readonly #waiting: (() => void)[] = [];
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free += 1;
      else next();
    }
  }
}
