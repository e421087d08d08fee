import type { Timing } from "@destiny/system/time/running-time";
import { every } from "@destiny/system/time/waits";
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
  readonly #timing: Timing;
  #timer: { stop(): void } | undefined;

  constructor(timing: Timing, progressMillis: number = PROGRESS_MILLIS) {
    this.#progressMillis = progressMillis;
    this.#timing = timing;
  }

  get size(): number {
    return this.#streams.size;
  }

  get watches(): Watch[] {
    return [...this.#streams].flatMap(({ watches }) => watches);
  }

  add(stream: OpenStream): void {
    if (this.#streams.add(stream).size > 1) return;
    this.#timer = every(this.#timing, this.#progressMillis, () => {
      for (const each of this.#streams) each.notifyQuietWatches();
    });
  }

  delete(stream: OpenStream): void {
    this.#streams.delete(stream);
    if (this.#streams.size === 0) this.#timer?.stop();
  }
}
