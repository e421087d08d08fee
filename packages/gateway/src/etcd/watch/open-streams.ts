import type { Watch } from "./watch.ts";

/** etcd's default interval of progress notifications: ten minutes. */
const PROGRESS_MILLIS = 600_000;

interface OpenStream {
  readonly watches: readonly Watch[];
  notifyQuietWatches(): void;
}

/**
 * All streams of watches of a gateway. They share the timer of progress notifications, so that their reads of
 * the revision go into one request.
 */
export class OpenStreams {
  /** The events that all streams have sent so far. */
  sentEvents = 0;
  readonly #streams = new Set<OpenStream>();
  readonly #progressMillis: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(progressMillis: number = PROGRESS_MILLIS) {
    this.#progressMillis = progressMillis;
  }

  get size(): number {
    return this.#streams.size;
  }

  get watches(): Watch[] {
    return [...this.#streams].flatMap(({ watches }) => watches);
  }

  add(stream: OpenStream): void {
    if (this.#streams.add(stream).size > 1) return;
    this.#timer = setInterval(() => {
      for (const each of this.#streams) each.notifyQuietWatches();
    }, this.#progressMillis);
  }

  delete(stream: OpenStream): void {
    this.#streams.delete(stream);
    if (this.#streams.size === 0) clearInterval(this.#timer);
  }
}
