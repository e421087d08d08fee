import type { NumberedEvent } from "@destiny/core/replica/events/event-questions";
import type { EventFilter } from "@destiny/core/service/invocation";
import { contains, type Interval } from "@destiny/core/service/key-value/bytes";
import type { GatewayEvents } from "../backend/gateway-events.ts";

/** The certified events of an interval of keys, read one event ahead. */
export class WatchedEvents {
  /** Whether `take` would settle at once. */
  isReady = false;
  /** Every event of the interval up to this number has been taken. */
  position: number;
  readonly #keys: Interval;
  readonly #events: AsyncIterator<NumberedEvent>;
  readonly #onReady: () => void;
  #next: Promise<NumberedEvent | null>;

  constructor(
    source: GatewayEvents,
    options: { keys: Interval; after: number; signal: AbortSignal; onReady: () => void },
  ) {
    const { keys, after, signal } = options;
    this.position = after;
    this.#keys = keys;
    this.#onReady = options.onReady;
    const onProgress = (position: number): void => {
      this.position = position;
    };
    const events = source.read({
      after,
      filter: filterOf(keys),
      signal,
      onProgress,
      present: (event) => event,
    });
    this.#events = events[Symbol.asyncIterator]();
    this.#next = this.#readAhead();
  }

  /** The next event, which stays the next. Null once the signal has aborted or the gateway stops. Rejects like an `EventStream`. */
  peek(): Promise<NumberedEvent | null> {
    return this.#next;
  }

  /** As {@link peek}, and moves on. */
  async take(): Promise<NumberedEvent | null> {
    const event = await this.#next;
    if (event === null) return null;
    this.position = event.number;
    this.#next = this.#readAhead();
    return event;
  }

  #readAhead(): Promise<NumberedEvent | null> {
    this.isReady = false;
    const next = this.#find();
    const announce = (): void => {
      if (this.#next !== next) return;
      this.isReady = true;
      this.#onReady();
    };
    next.then(announce, announce);
    return next;
  }

  async #find(): Promise<NumberedEvent | null> {
    for (;;) {
      const { done, value } = await this.#events.next();
      if (done === true) return null;
      const isWatched = contains(this.#keys, value.key);
      this.position = isWatched ? value.number - 1 : value.number;
      if (isWatched) return value;
    }
  }
}

/** The narrowest filter that passes all keys of an interval. Access rules that cover the interval therefore cover the filter. */
function filterOf({ start, end }: Interval): EventFilter {
  let common = 0;
  while (common < start.length && start[common] === end[common]) common += 1;
  const endsAfterOneByte = end.length === common + 1;
  if (endsAfterOneByte && common === start.length && end[common] === 0)
    return { key: start, isPrefix: false };
  const sharesNextByte = endsAfterOneByte && start[common] === (end[common] ?? 0) - 1;
  return { key: start.subarray(0, common + Number(sharesNextByte)), isPrefix: true };
}
