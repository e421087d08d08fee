import type { Readable, Writable } from "node:stream";
import type { LinkRate } from "./link-rate.ts";

/**
 * The most bytes that one direction of a connection holds, like a TCP window: 8 MiB. The sender then waits.
 */
export const HELD_BYTES_MAX = 8_388_608;
/** The overhead that is counted for each chunk, so that the number of tiny chunks is limited too. */
const CHUNK_BYTES = 256;
/**
 * Timers count whole milliseconds. A chunk leaves up to this much early, because waking, reading and writing
 * also take time.
 */
const EARLY_MILLIS = 1;
/** A connection adds bytes to a link's queue only if its earlier bytes leave that queue within this time. */
const QUEUE_MILLIS = 20;

interface Held {
  readonly due: number;
  /** The bytes to pass on; null for the end of the stream. */
  readonly chunk: Uint8Array | null;
}

/**
 * Passes all bytes of `source` to `sink` in order, each `millis` after all `links` have carried it. The
 * source is not read while its bytes wait for a link. The sink closes `millis` after the source, and after
 * the last byte.
 */
export function delayStream(
  source: Readable,
  sink: Writable,
  millis: number,
  links: readonly LinkRate[] = [],
): void {
  const line = new DelayLine(source, sink, millis, links);
  source.on("data", (chunk: Uint8Array) => line.take(chunk));
  source.once("close", () => line.take(null));
}

class DelayLine {
  readonly #source: Readable;
  readonly #sink: Writable;
  readonly #millis: number;
  readonly #links: readonly LinkRate[];
  readonly #turnBytes: number;
  /** What has been read, and has no room in the links' queues yet. */
  readonly #waiting: Held["chunk"][] = [];
  readonly #held: Held[] = [];
  #heldBytes = 0;
  /** When the links have carried all that is held. */
  #carriedAt = 0;

  constructor(source: Readable, sink: Writable, millis: number, links: readonly LinkRate[]) {
    this.#source = source;
    this.#sink = sink;
    this.#millis = millis;
    this.#links = links;
    this.#turnBytes = Math.min(...links.map(({ turnBytes }) => turnBytes));
  }

  take(chunk: Held["chunk"]): void {
    const wasEmpty = this.#waiting.length === 0;
    if (chunk === null) this.#waiting.push(null);
    else {
      for (let at = 0; at < chunk.length; at += this.#turnBytes)
        this.#waiting.push(chunk.subarray(at, at + this.#turnBytes));
    }
    if (wasEmpty) this.#admit();
  }

  #admit(): void {
    const now = performance.now();
    while (this.#waiting.length > 0 && this.#carriedAt <= now + QUEUE_MILLIS) {
      const chunk = this.#waiting.shift() ?? null;
      const bytes = chunk?.length ?? 0;
      this.#carriedAt = Math.max(now, ...this.#links.map((link) => link.carry(bytes, now)));
      this.#heldBytes += bytes + CHUNK_BYTES;
      if (this.#held.push({ due: this.#carriedAt + this.#millis, chunk }) === 1) this.#release();
    }
    if (this.#waiting.length > 0)
      setTimeout(() => this.#admit(), Math.ceil(this.#carriedAt - QUEUE_MILLIS - now));
    this.#pauseOrResume();
  }

  #release(): void {
    const now = performance.now();
    const early = this.#held.findIndex(({ due }) => due >= now + EARLY_MILLIS);
    for (const { chunk } of this.#held.splice(0, early < 0 ? this.#held.length : early)) {
      if (chunk === null) this.#sink.end(() => this.#sink.destroy());
      else this.#write(chunk);
    }
    const [next] = this.#held;
    if (next !== undefined) setTimeout(() => this.#release(), Math.floor(next.due - now));
  }

  #write(chunk: Uint8Array): void {
    // The callback is also called if the sink has closed.
    this.#sink.write(chunk, () => {
      this.#heldBytes -= chunk.length + CHUNK_BYTES;
      this.#pauseOrResume();
    });
  }

  #pauseOrResume(): void {
    if (this.#waiting.length > 0 || this.#heldBytes >= HELD_BYTES_MAX) this.#source.pause();
    else this.#source.resume();
  }
}
