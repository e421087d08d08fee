import { CursorTooOldError } from "@destiny/client/client-errors";
import { contains, type Interval } from "@destiny/core/key-value/bytes";
import type { EtcdRequest, EtcdStep } from "@destiny/core/key-value/etcd/requests";
import { etcdError } from "../errors.ts";
import type { EtcdStore } from "../etcd-store.ts";
import { Notifier } from "../notifier.ts";
import type { NewChanges, ReaderPosition } from "../watch/new-changes.ts";
import { WatchedEvents } from "../watch/watched-events.ts";

/** Below feature level 6, queries read all changes. Certified events and the gateway's own writes tell when. */
export class EventSignals implements NewChanges {
  readonly #store: EtcdStore;
  readonly #keys: Interval;
  readonly #position: ReaderPosition;
  /** At feature level 4, a change is lost when its event has expired. */
  readonly #needsEvents: boolean;
  readonly #signalled = new Notifier();
  #events: WatchedEvents | undefined;
  #isClosed = false;

  constructor(store: EtcdStore, keys: Interval, position: ReaderPosition) {
    this.#store = store;
    this.#keys = keys;
    this.#position = position;
    this.#needsEvents = !store.rules.keptHistory;
  }

  async next(): Promise<null> {
    const position = this.#position;
    this.eventsAfter(position.examined).skipThrough(position.examined);
    this.#store.answerListeners.add(this.#onAnswer);
    while (!this.eventsAfter(position.examined).isReady && position.through >= position.wanted)
      await this.#signalled.wait();
    try {
      if (this.#events?.isReady === true) await this.#events.peek();
    } catch (error) {
      if (this.#needsEvents || !(error instanceof CursorTooOldError)) throw error;
      this.onGap();
    }
    return null;
  }

  onWanted(): void {
    this.#signalled.notify();
  }

  onGap(): void {
    this.#events?.close();
    this.#events = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#events?.close();
    this.#store.answerListeners.delete(this.#onAnswer);
    this.#signalled.notify();
  }

  /** The stream is opened at its first use, because a watch that catches up often has missed nothing. */
  eventsAfter(after: number): WatchedEvents {
    if (this.#isClosed) throw etcdError("stopped");
    this.#events ??= new WatchedEvents(this.#store.events, {
      keys: this.#keys,
      after,
      onReady: () => this.#signalled.notify(),
      onProgress: (number) => {
        this.#position.examined = Math.max(this.#position.examined, number);
      },
    });
    return this.#events;
  }

  /** The answer to a write of this gateway comes sooner than its certified event. */
  readonly #onAnswer = (request: EtcdRequest, revision: number): void => {
    if (revision <= this.#position.wanted || !this.#writesWatched(request)) return;
    this.#position.wanted = revision;
    this.#signalled.notify();
  };

  #writesWatched(part: EtcdRequest | EtcdStep): boolean {
    if (part.type === "transaction") return part.success.some((step) => this.#writesWatched(step));
    if (part.type === "puts") return part.puts.some(({ key }) => contains(this.#keys, key));
    if (part.type === "delete") return contains(this.#keys, part.keys.start);
    return part.type === "put" && contains(this.#keys, part.key);
  }
}
