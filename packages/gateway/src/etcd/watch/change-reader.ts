import { CursorTooOldError } from "@destiny/client/client-errors";
import { joinBytes } from "@destiny/core/kernel/bytes";
import { contains, type Interval, intervalOfPrefix, NO_BYTES } from "@destiny/core/key-value/bytes";
import type { EtcdRequest } from "@destiny/core/key-value/etcd/requests";
import type { EtcdAnswer, EtcdResult, WholeChange } from "@destiny/core/key-value/etcd/results";
import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import { ofType } from "../../store/ask-store.ts";
import { etcdError, grpcErrorOf, Status } from "../errors.ts";
import type { EtcdStore } from "../etcd-store.ts";
import { keyValueOf, type WatchEvent } from "../messages.ts";
import { repeated } from "../repeat.ts";
import { CertifiedChanges, type ReaderPosition } from "./certified-changes.ts";
import { filterOf } from "./watch-scope.ts";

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
 * Reads the changes of an interval from the store's history: by queries while it is behind, and then as
 * certified pages. Each page also says up to which revision the changes are complete.
 */
export class ChangeReader {
  isClosed = false;
  readonly #store: EtcdStore;
  readonly #selection: { readonly keys: Interval; readonly withValues: boolean };
  readonly #sink: ChangeSink;
  readonly #position: ReaderPosition;
  /** The changes of a revision that may have more. */
  #partial: KeyChange[] = [];
  /** Ends the stream of events by which the reader passes a part that has left the history. */
  #gap: AbortController | undefined;
  readonly #news: CertifiedChanges;

  constructor(
    store: EtcdStore,
    { after, ...selection }: { keys: Interval; withValues: boolean; after: number },
    sink: ChangeSink,
  ) {
    this.#store = store;
    this.#selection = selection;
    this.#position = { examined: after, through: 0, wanted: 0 };
    this.#sink = sink;
    this.#news = new CertifiedChanges(store, selection, this.#position);
  }

  /** All changes up to this revision are delivered. */
  get through(): number {
    return this.#position.through;
  }

  /** All changes up to the event with this number are delivered. */
  get after(): number {
    return (this.#partial[0]?.number ?? this.#position.examined + 1) - 1;
  }

  /** The memory of the revision of which only a part has been read. */
  get partialBytes(): number {
    return this.#partial.reduce((sum, { event }) => sum + memoryOf(event), 0);
  }

  /** Makes `awaitPage` read up to an existing revision, even if no selected key has changed. */
  want(revision: number): void {
    if (revision <= Math.max(this.#position.wanted, this.through)) return;
    this.#position.wanted = revision;
    this.#news.onWanted();
  }

  /** Like `readPage`, but waits for a change. The reader's interval must be one key or one prefix. */
  async awaitPage(): Promise<boolean> {
    try {
      const page = await this.#news.next();
      if (page === null) return await this.readPage();
      for (const change of page.changes) {
        this.#complete(change.revision - 1);
        this.#partial.push(keyChangeOf(change));
      }
      this.#endPage(page);
      // A faulty replica can name too low a revision, which must not keep the last changes from their watches.
      this.want(this.#partial[0]?.event.kv.modRevision ?? 0);
      return !page.isFull;
    } catch (error) {
      return this.#onFailure(error);
    }
  }

  /**
   * Delivers one page of the history, and resolves with whether that was the last. Rejects with a
   * {@link CompactedError} or the store's error.
   */
  async readPage(type: "feed" | "largeFeed" = "feed"): Promise<boolean> {
    try {
      const { revision, answer } = await this.#ask({
        type,
        ...this.#selection,
        after: this.#position.examined,
      });
      if (answer.type === "failed") await this.#passGap(answer.compacted);
      else await this.#deliver(ofType(answer, "feed"));
      return this.through >= revision;
    } catch (error) {
      return this.#onFailure(error);
    }
  }

  /** Ends the deliveries, also in the middle of a page. `after` and `through` have no meaning afterwards. */
  close(): void {
    this.isClosed = true;
    this.#news.close();
    this.#gap?.abort();
  }

  async #deliver(page: EtcdAnswer & { readonly type: "feed" }): Promise<void> {
    for (const change of page.changes) {
      this.#complete(change.revision - 1);
      const lacksRoom = change.lacksValue && this.#selection.withValues && page.changes.length === 1;
      const whole = lacksRoom ? await this.#withPrevious(change) : change;
      this.#partial.push(keyChangeOf(whole));
    }
    this.#endPage(page);
  }

  /** Reads a previous value that was too large for one result with the new value. */
  async #withPrevious(change: WholeChange): Promise<WholeChange> {
    const keys = { start: change.key, end: joinBytes(change.key, [0]) };
    const { answer } = await this.#ask({ type: "changes", keys, after: change.number - 1, withValues: true });
    return answer.type === "changes" ? { ...change, ...answer.changes[0] } : change;
  }

  async #onFailure(error: unknown): Promise<false> {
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

  #endPage({ last, through }: { readonly last: number; readonly through: number }): void {
    this.#position.examined = Math.max(this.#position.examined, last);
    this.#complete(through);
  }

  #complete(revision: number): void {
    const changes = this.#partial;
    if (changes[0] !== undefined && changes[0].event.kv.modRevision <= revision && !this.isClosed) {
      this.#partial = [];
      this.#sink.take(changes);
    }
    this.#position.through = Math.max(this.through, revision);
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
    if (this.#position.examined < after) await this.#loseThrough(after, compacted);
    this.#complete(revision - 1);
  }

  /** Reports the selected events up to the number `last` as lost. */
  async #loseThrough(last: number, compacted: number): Promise<void> {
    const position = this.#position;
    this.#gap = new AbortController();
    const events = this.#store.events.read({
      after: position.examined,
      filter: filterOf(ALL_KEYS),
      signal: this.#gap.signal,
      present: (event) => event,
    });
    for await (const event of events) {
      this.#checkOpen();
      if (event.number <= last && contains(this.#selection.keys, event.key))
        this.#sink.lose(event, compacted);
      position.examined = Math.min(event.number, last);
      if (position.examined === last) return;
    }
    throw etcdError("stopped");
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
