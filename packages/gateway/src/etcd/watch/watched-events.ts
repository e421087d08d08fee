import { contains, type Interval } from "@destiny/core/key-value/bytes";
import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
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
  /** The number of the event that was found last, and the number up to which events are skipped. */
  #found = Number.POSITIVE_INFINITY;
  #skipped = 0;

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

  /**
   * The next event, which stays the next. Rejects like an `EventStream`, and once the stream is closed or the
   * gateway stops.
   */
  peek(): Promise<NumberedEvent> {
    return this.#next;
  }

  /** Moves past the event with which `peek` has resolved. */
  advance(): void {
    this.#next = this.#readAhead();
  }

  /** Moves past all events up to a number, also those that are still to come. */
  skipThrough(number: number): void {
    this.#skipped = number;
    if (this.#found <= number) this.advance();
  }

  close(): void {
    this.#closed.abort();
  }

  #readAhead(): Promise<NumberedEvent> {
    this.isReady = false;
    this.#found = Number.POSITIVE_INFINITY;
    const next = this.#find();
    const announce = (): void => {
      if (next !== this.#next) return;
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
      const isWatched = value.number > this.#skipped && contains(this.#options.keys, value.key);
      this.#options.onProgress?.(isWatched ? value.number - 1 : value.number);
      if (!isWatched) continue;
      this.#found = value.number;
      return value;
    }
  }
}
