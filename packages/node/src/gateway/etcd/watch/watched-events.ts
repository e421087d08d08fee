import type { NumberedEvent } from "@destiny/core/replica/events/event-questions";
import { contains, type Interval } from "@destiny/core/service/key-value/bytes";
import type { GatewayEvents } from "../../backend/gateway-events.ts";
import { etcdError } from "../errors.ts";
import { filterOf } from "./watch-scope.ts";

interface Options {
  readonly keys: Interval;
  readonly after: number;
  readonly onReady?: () => void;
  /** Gets a number up to which the caller has advanced past every event of the interval. */
  readonly onProgress?: (position: number) => void;
}

/** The certified events of an interval of keys, read one event ahead. */
export class WatchedEvents {
  /** Whether `peek` would settle at once. */
  isReady = false;
  readonly #options: Options;
  readonly #closed = new AbortController();
  readonly #events: AsyncIterator<NumberedEvent>;
  #next: Promise<NumberedEvent>;

  constructor(source: GatewayEvents, options: Options) {
    const { keys, after, onProgress } = options;
    this.#options = options;
    const { signal } = this.#closed;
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

  /** The next event, which stays the next. Rejects like an `EventStream`, and once the stream is closed or the gateway stops. */
  peek(): Promise<NumberedEvent> {
    return this.#next;
  }

  /** Moves past the event with which `peek` has resolved. */
  advance(): void {
    this.#next = this.#readAhead();
  }

  close(): void {
    this.#closed.abort();
  }

  #readAhead(): Promise<NumberedEvent> {
    this.isReady = false;
    const next = this.#find();
    const announce = (): void => {
      this.isReady = true;
      this.#options.onReady?.();
    };
    next.then(announce, announce);
    return next;
  }

  async #find(): Promise<NumberedEvent> {
    for (;;) {
      const { done, value } = await this.#events.next();
      if (done === true) throw etcdError("stopped");
      const isWatched = contains(this.#options.keys, value.key);
      this.#options.onProgress?.(isWatched ? value.number - 1 : value.number);
      if (isWatched) return value;
    }
  }
}
