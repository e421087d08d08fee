import { CursorTooOldError } from "@destiny/client/client-errors";
import type { EventStreamOptions } from "@destiny/client/events/stream-options";
import { encodeKey } from "@destiny/core/key-value/requests";
import { decodeChange, EventType } from "@destiny/core/key-value/results";
import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import { decodeUtf8, isUtf8 } from "@destiny/core/wire/utf8";
import { DestinyError, hasCode, toDestinyError } from "../errors.ts";
import { badArgument, callOptionsOf, checkNames } from "./arguments.ts";
import { WATCH_NAMES } from "./option-names.ts";
import { entryOf } from "./results.ts";
import type { StoreCalls } from "./store-calls.ts";
import type { Changes, WatchEvent, WatchOptions } from "./types.ts";

/** Opens a stream of the cluster's certified events. */
export type OpenEvents = <T>(options: EventStreamOptions<T>) => Stream<T>;

type Stream<T> = AsyncIterableIterator<T> & { readonly position?: number };

/** The number of the event that says that the store keeps revisions. The changes follow that event. */
const START = 1;
/**
 * The time limit of the first read of a watch without `timeoutMillis`: twelve days, after which the read is
 * repeated.
 */
const PATIENT_MILLIS = 2 ** 30;
const DONE: IteratorReturnResult<undefined> = { done: true, value: undefined };

/**
 * The changes of a key or a prefix. This is no generator, so that the watch begins when it is made and not at
 * the first `next`.
 */
export class Watch<V> implements Changes<V> {
  /** Null if the signal has ended the watch before it began. */
  readonly #stream: Promise<Stream<WatchEvent<V>> | null>;
  readonly #returned = new AbortController();
  #opened: Stream<WatchEvent<V>> | null = null;

  constructor(store: StoreCalls, open: OpenEvents, options: WatchOptions | undefined) {
    this.#stream = begin<V>(store, open, options, this.#returned.signal).then((stream) => {
      this.#opened = stream;
      return stream;
    });
    // `next` reports the error. A watch that nobody reads must not end the process.
    this.#stream.catch(() => undefined);
  }

  get cursor(): number | undefined {
    return this.#opened?.position;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<WatchEvent<V>>> {
    return (await this.#stream)?.next() ?? DONE;
  }

  async return(): Promise<IteratorResult<WatchEvent<V>>> {
    this.#returned.abort();
    await (await this.#stream.catch(() => null))?.return?.();
    return DONE;
  }
}

async function begin<V>(
  store: StoreCalls,
  open: OpenEvents,
  options: WatchOptions | undefined,
  returned: AbortSignal,
): Promise<Stream<WatchEvent<V>> | null> {
  const { key, prefix, after, signal, onProgress } = checked(options);
  const name = key ?? prefix ?? "";
  const revision = await presentRevision(store, name, options ?? {}, returned);
  if (revision === null) return null;
  if (typeof after === "number" && after > revision) {
    throw new DestinyError(
      "BAD_CURSOR",
      `the store is at revision ${revision}, so ${after} is no revision or cursor of this store`,
    );
  }
  if (after === 0) await refuseUnrecorded(store, options ?? {});
  return open({
    after: after === "oldest" ? after : Math.max(START, typeof after === "number" ? after : revision),
    filter: { key: encodeKey(name), isPrefix: key === undefined },
    signal,
    onProgress,
    selects: (event) => event.type !== EventType.Start && isUtf8(event.key),
    present: (event) => watchEventOf<V>(event, options),
  });
}

/** The store has no events for what was written before it kept revisions. */
async function refuseUnrecorded(store: StoreCalls, options: WatchOptions): Promise<void> {
  const { key, prefix } = options;
  const refuse = (name: string): never => {
    throw toDestinyError(CursorTooOldError.unrecorded(name));
  };
  if (key !== undefined) {
    const compare = [{ key, createRevision: START }];
    if ((await store.transaction({ compare }, callOptionsOf(options))).succeeded) refuse(key);
    return;
  }
  for await (const { entries } of store.pages({
    prefix,
    keysOnly: true,
    limit: 1_000,
    ...callOptionsOf(options),
  }))
    for (const entry of entries) if (entry.createRevision === START) refuse(entry.key);
}

function checked(options: WatchOptions | undefined): WatchOptions {
  checkNames("watch", options, WATCH_NAMES);
  const { key, prefix, after, onProgress } = options ?? {};
  if (onProgress !== undefined && typeof onProgress !== "function")
    throw badArgument("onProgress of watch is a function, which is called with a cursor");
  if (key !== undefined && prefix !== undefined) throw badArgument("watch takes a key or a prefix, not both");
  if (
    after !== undefined &&
    after !== "now" &&
    after !== "oldest" &&
    !(Number.isInteger(after) && after >= 0)
  ) {
    throw badArgument(
      '"after" of watch is the revision of a read or the cursor of an event: a whole number from 0 on, "now" or "oldest"',
    );
  }
  return options ?? {};
}

/**
 * Reads the store's revision, however long an outage lasts unless `timeoutMillis` is given. Null if the watch
 * has ended first.
 */
async function presentRevision(
  store: StoreCalls,
  key: string,
  options: WatchOptions,
  returned: AbortSignal,
): Promise<number | null> {
  const { timeoutMillis = PATIENT_MILLIS, signal: given } = callOptionsOf(options);
  const signal = given === undefined ? returned : AbortSignal.any([given, returned]);
  for (;;) {
    try {
      // This read has the store keep revisions. Whoever may read a prefix as a key may read all keys with that prefix.
      const read = store.transaction({ compare: [{ key, exists: true }] }, { timeoutMillis, signal });
      return (await read).revision;
    } catch (error) {
      if (signal.aborted) return null;
      if (options.timeoutMillis !== undefined || !hasCode(error, "TIMEOUT")) throw error;
    }
  }
}

function watchEventOf<V>(
  { number: cursor, key, data }: NumberedEvent,
  options?: WatchOptions,
): WatchEvent<V> {
  const { revision, stored } = decodeChange(data);
  if (stored === null) return { type: "delete", key: decodeUtf8(key), revision, cursor };
  return { type: "put", ...entryOf<V>(decodeUtf8(key), stored, options), revision, cursor };
}
