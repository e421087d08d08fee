import { CursorTooOldError } from "@destiny/client/client-errors";
import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import { contains, type Interval, intervalOfPrefix, NO_BYTES } from "@destiny/core/service/key-value/bytes";
import type { EtcdRequest } from "@destiny/core/service/key-value/etcd/requests";
import type { EtcdResult, WholeChange } from "@destiny/core/service/key-value/etcd/results";
import { ofType } from "../../store/ask-store.ts";
import { etcdError, grpcErrorOf, Status } from "../errors.ts";
import type { EtcdStore } from "../etcd-store.ts";
import { keyValueOf, type WatchEvent } from "../messages.ts";
import { joinedChanges } from "../released/joined-changes.ts";
import { repeated } from "../repeat.ts";
import { type ChangePages, wholeChanges } from "./change-pages.ts";
import { WatchedEvents } from "./watched-events.ts";

/** The memory of a change, apart from its encoded size. */
const CHANGE_OVERHEAD_BYTES = 512;
const ALL_KEYS = intervalOfPrefix(NO_BYTES);

/** One change of a key, for all watches of that key. */
export interface KeyChange {
  /** The number of the change's event. */
  readonly number: number;
  readonly key: Uint8Array;
  readonly event: WatchEvent;
  /** Whether the event's `prevKv` is without its value. */
  readonly lacksValue: boolean;
}

/** Where a reader delivers. */
export interface ChangeSink {
  /** Gets all selected changes of one revision. */
  take(changes: readonly KeyChange[]): void;
  /**
   * Gets a selected event whose change has left the history, which now begins at the revision `compacted`.
   */
  lose(event: NumberedEvent, compacted: number): void;
}

/** A reader cannot tell which changes it has missed. */
export class CompactedError extends Error {
  /** A revision at which a new watch can begin. */
  readonly revision: number;

  constructor(revision: number) {
    super(`the changes before revision ${revision} are no longer kept`);
    this.revision = revision;
  }
}

/**
 * Reads the changes of an interval by verified reads of the store's history, which also say up to which
 * revision the changes are complete. The certified events tell when to read.
 */
export class ChangeReader {
  /** All changes up to this revision are delivered. */
  through = 0;
  isClosed = false;
  readonly #store: EtcdStore;
  readonly #selection: { readonly keys: Interval; readonly withValues: boolean };
  readonly #sink: ChangeSink;
  /** The history has been read up to the event with this number. */
  #examined: number;
  /** The changes of a revision that may have more. */
  #partial: KeyChange[] = [];
  #events: WatchedEvents | undefined;
  /** The events of all keys, while the reader passes a part that has left the history. */
  #gap: WatchedEvents | undefined;
  #onEvent: (() => void) | undefined;
  readonly #pages: ChangePages;

  constructor(
    store: EtcdStore,
    { after, ...selection }: { keys: Interval; withValues: boolean; after: number },
    sink: ChangeSink,
  ) {
    this.#store = store;
    this.#selection = selection;
    this.#examined = after;
    this.#sink = sink;
    this.#pages = store.rules.keptHistory
      ? wholeChanges((request) => this.#ask(request), selection.withValues)
      : joinedChanges((number) => this.#eventsAfter(number));
  }

  /** All changes up to the event with this number are delivered. */
  get after(): number {
    return (this.#partial[0]?.number ?? this.#examined + 1) - 1;
  }

  /** The memory of the revision of which only a part has been read. */
  get partialBytes(): number {
    return this.#partial.reduce((sum, { event }) => sum + memoryOf(event), 0);
  }

  /** Whether an event waits for `readPage`. If none does, `onEvent` is called when one comes. */
  hasEvent(onEvent: () => void): boolean {
    this.#onEvent = onEvent;
    return this.#eventsAfter(this.#examined).isReady;
  }

  /**
   * Delivers one page of the history, and resolves with whether that was the last. Rejects with a
   * {@link CompactedError} or the store's error.
   */
  async readPage(feed: "feed" | "largeFeed" = "feed"): Promise<boolean> {
    try {
      await this.#checkEvents();
      const type = this.#pages.requestType(feed);
      const { revision, answer } = await this.#ask({ type, ...this.#selection, after: this.#examined });
      if (answer.type === "failed") await this.#passGap(answer.compacted);
      else {
        const page = await this.#pages.deliver(answer, {
          complete: (through) => this.#complete(through),
          add: (change) => this.#partial.push(keyChangeOf(change)),
        });
        this.#examined = Math.max(this.#examined, page.last);
        this.#complete(page.through);
        this.#events?.skipThrough(page.last);
      }
      return this.through >= revision;
    } catch (error) {
      if (this.isClosed) return false;
      if (!(error instanceof CursorTooOldError)) throw error;
      throw new CompactedError(
        await repeated(
          this.#store.timing,
          () => this.#store.revision(),
          () => this.isClosed,
        ),
      );
    }
  }

  /** Ends the deliveries, also in the middle of a page. `after` and `through` have no meaning afterwards. */
  close(): void {
    this.isClosed = true;
    this.#events?.close();
    this.#gap?.close();
  }

  /** Rejects if the stream of events has failed, unless only events that no page needs have expired. */
  async #checkEvents(): Promise<void> {
    try {
      if (this.#events?.isReady === true) await this.#events.peek();
    } catch (error) {
      if (this.#pages.needsEvents || !(error instanceof CursorTooOldError)) throw error;
      this.#events?.close();
      this.#events = undefined;
    }
  }

  #complete(revision: number): void {
    const changes = this.#partial;
    if (changes[0] !== undefined && changes[0].event.kv.modRevision <= revision && !this.isClosed) {
      this.#partial = [];
      this.#sink.take(changes);
    }
    this.through = Math.max(this.through, revision);
  }

  /**
   * Continues at the start of the history. A filtered stream is silent while it has no event, so only all
   * events show what is lost.
   */
  async #passGap(revision: number): Promise<void> {
    const { answer } = await this.#ask({ type: "locate", keys: ALL_KEYS, revision }).catch(
      (error: unknown) => {
        throw isDenied(error) ? new CompactedError(revision) : error;
      },
    );
    const { after, compacted } = ofType(answer, "located");
    this.#checkOpen();
    this.#events?.close();
    this.#events = undefined;
    this.#gap = new WatchedEvents(this.#store.events, { keys: ALL_KEYS, after: this.#examined });
    for (; this.#examined < after; this.#gap.advance()) {
      const event = await this.#gap.peek();
      this.#checkOpen();
      if (event.number <= after && contains(this.#selection.keys, event.key))
        this.#sink.lose(event, compacted);
      this.#examined = Math.min(event.number, after);
    }
    this.#gap.close();
    this.#complete(revision - 1);
  }

  /** The stream is opened at its first use, because a watch that catches up often has missed nothing. */
  #eventsAfter(after: number): WatchedEvents {
    this.#checkOpen();
    this.#events ??= new WatchedEvents(this.#store.events, {
      keys: this.#selection.keys,
      after,
      onReady: () => this.#onEvent?.(),
      onProgress: (position) => {
        this.#examined = Math.max(this.#examined, position);
      },
    });
    return this.#events;
  }

  /** Asks until the cluster answers. */
  #ask(request: EtcdRequest): Promise<EtcdResult> {
    return repeated(
      this.#store.timing,
      () => this.#store.execute(request),
      () => this.isClosed,
    );
  }

  #checkOpen(): void {
    if (this.isClosed) throw etcdError("stopped");
  }
}

export function isDenied(error: unknown): boolean {
  return grpcErrorOf(error)?.status === Status.PermissionDenied;
}

/** An estimate of the memory that a decoded event takes. */
export function memoryOf(event: WatchEvent): number {
  return CHANGE_OVERHEAD_BYTES + sizeOf(event);
}

/** An upper bound on an event's encoding. */
export function sizeOf({ kv, prevKv }: WatchEvent): number {
  return 96 + 2 * kv.key.length + kv.value.length + (prevKv?.value.length ?? 0);
}

/** Copies the bytes, which are views of large buffers. */
function keyChangeOf(change: WholeChange): KeyChange {
  const { number, revision: modRevision, before, stored, lacksValue } = change;
  const key = Buffer.from(change.key);
  const revisions = stored?.revisions ?? { createRevision: 0, modRevision, version: 0, lease: 0 };
  const kv = keyValueOf({ key, value: Buffer.from(stored?.value ?? NO_BYTES), revisions });
  const prevKv = before && keyValueOf({ key, value: Buffer.from(before.value), revisions: before.revisions });
  return { number, key, event: { type: Number(stored === null), kv, prevKv }, lacksValue };
}
