import type { EventStreamOptions } from "@destiny/client/events/stream-options";
import type { NumberedEvent } from "@destiny/core/replica/events/event-questions";
import { encodeKey } from "@destiny/core/service/key-value/requests";
import { decodeChange } from "@destiny/core/service/key-value/results";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { DestinyError } from "../errors.ts";
import { badArgument, callOptionsOf, checkNames } from "./arguments.ts";
import { WATCH_NAMES } from "./option-names.ts";
import { entryOf } from "./results.ts";
import type { StoreCalls } from "./store-calls.ts";
import type { WatchEvent, WatchOptions } from "./types.ts";

/** Opens a stream of the cluster's certified events. */
export type OpenEvents = <T>(options: EventStreamOptions<T>) => AsyncIterableIterator<T>;

/** The number of the event that says that the store keeps revisions. The changes follow that event. */
const START = 1;
const DONE: IteratorReturnResult<undefined> = { done: true, value: undefined };

/** The changes of a key or a prefix. This is no generator, so that the watch begins when it is made and not at the first `next`. */
export class Watch<V> implements AsyncIterableIterator<WatchEvent<V>> {
  /** Null if the signal has ended the watch before it began. */
  readonly #stream: Promise<AsyncIterableIterator<WatchEvent<V>> | null>;

  constructor(store: StoreCalls, open: OpenEvents, options: WatchOptions | undefined) {
    this.#stream = begin<V>(store, open, options);
    // `next` reports the error. A watch that nobody reads must not end the process.
    this.#stream.catch(() => undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<WatchEvent<V>>> {
    return (await this.#stream)?.next() ?? DONE;
  }

  async return(): Promise<IteratorResult<WatchEvent<V>>> {
    await (await this.#stream.catch(() => null))?.return?.();
    return DONE;
  }
}

async function begin<V>(
  store: StoreCalls,
  open: OpenEvents,
  options: WatchOptions | undefined,
): Promise<AsyncIterableIterator<WatchEvent<V>> | null> {
  checkNames("watch", options, WATCH_NAMES);
  const { key, prefix, after, signal } = options ?? {};
  if (key !== undefined && prefix !== undefined) throw badArgument("watch takes a key or a prefix, not both");
  if (after !== undefined && !(Number.isInteger(after) && after >= 0)) {
    throw badArgument(
      '"after" of watch is the revision of a read or the cursor of an event: a whole number from 0 on',
    );
  }
  const name = key ?? prefix ?? "";
  // This read has the store keep revisions. Whoever may read a prefix as a key may read all keys with that prefix.
  const read = store.transaction({ compare: [{ key: name, exists: true }] }, callOptionsOf(options));
  const revision = await read.then(
    (result) => result.revision,
    (error: unknown) => (signal?.aborted === true ? null : Promise.reject(error)),
  );
  if (revision === null) return null;
  if (after !== undefined && after > revision) {
    throw new DestinyError(
      "BAD_CURSOR",
      `the store is at revision ${revision}, so ${after} is no revision or cursor of this store`,
    );
  }
  return open({
    after: Math.max(START, after ?? revision),
    filter: { key: encodeKey(name), isPrefix: key === undefined },
    signal,
    present: (event) => watchEventOf<V>(event, options),
  });
}

function watchEventOf<V>(
  { number: cursor, key, data }: NumberedEvent,
  options?: WatchOptions,
): WatchEvent<V> {
  const { revision, stored } = decodeChange(data);
  if (stored === null) return { type: "delete", key: decodeUtf8(key), revision, cursor };
  return { type: "put", ...entryOf<V>(decodeUtf8(key), stored, options), revision, cursor };
}
