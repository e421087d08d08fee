import { contains, type Interval, intervalOfFilter } from "@destiny/core/key-value/bytes";
import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import { pause } from "@destiny/system/time/waits";
import type { EtcdStore } from "../etcd-store.ts";
import { Notifier } from "../notifier.ts";
import { RETRY_MILLIS } from "../repeat.ts";
import {
  ChangeReader,
  type ChangeSink,
  CompactedError,
  isDenied,
  type KeyChange,
  memoryOf,
} from "./change-reader.ts";
import { covers, type Scope, unionOf } from "./watch-scope.ts";

/** A feed keeps its newest changes up to this size, for watches that are a little behind. */
const RECENT_BYTES_MAX = 16_777_216;
/** After this many pages a feed narrows its scope to the watches that remain. */
const NARROWING_PAGES = 200;

/** A watch, as its feed sees it. */
export interface Follower extends ChangeSink {
  readonly keys: Interval;
  readonly scope: Scope;
  /** The feed is about to close, and the watch must read by itself. */
  detach(): void;
  fail(error: unknown): void;
}

/**
 * Reads the newest changes once for many watches, and never waits for a client. It closes when its last watch
 * leaves.
 */
export class WatchFeed {
  scope: Scope;
  readonly #store: EtcdStore;
  readonly #onClose: () => void;
  readonly #followers = new WatchIndex<Follower>();
  readonly #progress = new Notifier();
  #reader: ChangeReader;
  /** The delivered changes after the event `#recentAfter`, by revision. */
  #recent: (readonly KeyChange[])[] = [];
  #recentAfter = 0;
  #recentBytes = 0;
  #wantedRevision = 0;

  constructor(store: EtcdStore, scope: Scope, after: number, onClose: () => void) {
    this.#store = store;
    this.#onClose = onClose;
    this.scope = scope;
    this.#reader = this.#startReader(after);
  }

  /** The event and the revision up to which all changes are delivered. */
  get position(): { readonly after: number; readonly through: number } {
    return this.#reader;
  }

  add(follower: Follower): void {
    this.#followers.add(follower);
  }

  delete(follower: Follower): void {
    this.#followers.delete(follower);
    if (this.#followers.isEmpty) this.#close();
  }

  /** Whether the feed has, or will deliver, all changes after an event. */
  reachesBackTo(after: number): boolean {
    return after >= this.#recentAfter && !this.#reader.isClosed;
  }

  /** The delivered revisions with changes after an event. */
  since(after: number): (readonly KeyChange[])[] {
    return this.#recent.slice(this.#recent.findLastIndex((changes) => lastNumberOf(changes) <= after) + 1);
  }

  /** Makes the feed read up to an existing revision, even without an event. Resolves after the next page. */
  approach(revision: number): Promise<void> {
    this.#wantedRevision = Math.max(this.#wantedRevision, revision);
    this.#reader.want(revision);
    return this.#progress.wait();
  }

  /** Continues with another scope, which must cover all followers. */
  changeScope(scope: Scope): void {
    const { after, isClosed } = this.#reader;
    if (isClosed) return;
    this.#reader.close();
    this.scope = scope;
    this.#reader = this.#startReader(after);
  }

  #startReader(after: number): ChangeReader {
    const reader = new ChangeReader(
      this.#store,
      { keys: intervalOfFilter(this.scope), withValues: this.scope.withValues, after },
      {
        take: (changes) => this.#dispatch(changes),
        lose: (event, compacted) => this.#lose(event, compacted),
      },
    );
    this.#forgetUpTo(after);
    this.#run(reader).catch((error: unknown) => this.#onFailure(reader, error));
    return reader;
  }

  async #run(reader: ChangeReader): Promise<void> {
    reader.want(this.#wantedRevision);
    let isCurrent = true;
    for (let pages = 0; !reader.isClosed;) {
      isCurrent = await (isCurrent ? reader.awaitPage() : reader.readPage("largeFeed"));
      this.#progress.notify();
      pages += 1;
      if (pages % NARROWING_PAGES === 0) this.#narrow();
    }
  }

  /**
   * A refusal or a loss may concern only some watches, so each finds out by itself. The pause keeps a lasting
   * cause from making a busy loop.
   */
  async #onFailure(reader: ChangeReader, error: unknown): Promise<void> {
    await pause(this.#store.timing, RETRY_MILLIS);
    if (reader.isClosed) return;
    const mayConcernFew = error instanceof CompactedError || isDenied(error);
    for (const follower of this.#followers.all()) {
      if (mayConcernFew) follower.detach();
      else follower.fail(error);
    }
    this.#close();
  }

  #close(): void {
    this.#reader.close();
    this.#onClose();
  }

  #narrow(): void {
    const scopes = this.#followers.all().map(({ scope }) => scope);
    const needed = scopes.reduce(unionOf, scopes[0] ?? this.scope);
    if (!covers(needed, this.scope)) this.changeScope(needed);
  }

  #dispatch(changes: readonly KeyChange[]): void {
    const selected = new Map<Follower, KeyChange[]>();
    for (const change of changes) {
      for (const follower of this.#followers.of(change.key)) {
        const own = selected.get(follower);
        if (own === undefined) selected.set(follower, [change]);
        else own.push(change);
      }
    }
    for (const [follower, own] of selected) follower.take(own);
    const bytes = memoryOfAll(changes);
    this.#recent.push(changes);
    for (this.#recentBytes += bytes; this.#recentBytes > RECENT_BYTES_MAX;) {
      const oldest = this.#recent.shift() ?? [];
      this.#recentBytes -= memoryOfAll(oldest);
      this.#recentAfter = Math.max(this.#recentAfter, lastNumberOf(oldest));
    }
  }

  #lose(event: NumberedEvent, compacted: number): void {
    this.#forgetUpTo(event.number);
    for (const follower of this.#followers.of(event.key)) follower.lose(event, compacted);
  }

  #forgetUpTo(number: number): void {
    this.#recent = [];
    this.#recentAfter = number;
    this.#recentBytes = 0;
  }
}

function lastNumberOf(changes: readonly KeyChange[]): number {
  return changes.at(-1)?.number ?? 0;
}

function memoryOfAll(changes: readonly KeyChange[]): number {
  return changes.reduce((sum, { event }) => sum + memoryOf(event), 0);
}

/** A set of watches that finds those of a key with one lookup for each length of their scopes' keys. */
class WatchIndex<Item extends { readonly keys: Interval; readonly scope: Scope }> {
  readonly #byLength = new Map<number, Map<string, Set<Item>>>();

  get isEmpty(): boolean {
    return this.#byLength.size === 0;
  }

  add(item: Item): void {
    const prefix = textOf(item.scope.key);
    const byPrefix = this.#byLength.get(prefix.length) ?? new Map<string, Set<Item>>();
    byPrefix.set(prefix, (byPrefix.get(prefix) ?? new Set<Item>()).add(item));
    this.#byLength.set(prefix.length, byPrefix);
  }

  delete(item: Item): void {
    const prefix = textOf(item.scope.key);
    const byPrefix = this.#byLength.get(prefix.length);
    byPrefix?.get(prefix)?.delete(item);
    if (byPrefix?.get(prefix)?.size === 0) byPrefix.delete(prefix);
    if (byPrefix?.size === 0) this.#byLength.delete(prefix.length);
  }

  of(key: Uint8Array): Item[] {
    const text = textOf(key);
    const found: Item[] = [];
    for (const [length, byPrefix] of this.#byLength) {
      for (const item of byPrefix.get(text.slice(0, length)) ?? [])
        if (contains(item.keys, key)) found.push(item);
    }
    return found;
  }

  all(): Item[] {
    return [...this.#byLength.values()].flatMap((byPrefix) =>
      [...byPrefix.values()].flatMap((set) => [...set]),
    );
  }
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString("latin1");
}
