import type { Readable, Writable } from "node:stream";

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

interface Held {
  readonly due: number;
  /** The bytes to pass on; null for the end of the stream. */
  readonly chunk: Uint8Array | null;
}

/**
 * Passes all bytes of `source` to `sink` in order, each `millis` after its arrival. The sink closes `millis`
 * after the source.
 */
export function delayStream(source: Readable, sink: Writable, millis: number): void {
  const held: Held[] = [];
  let bytes = 0;

  const write = (chunk: Uint8Array): void => {
    // The callback is also called if the sink has closed.
    sink.write(chunk, () => {
      bytes -= chunk.length + CHUNK_BYTES;
      if (bytes < HELD_BYTES_MAX && source.isPaused()) source.resume();
    });
  };
  const release = (): void => {
    const now = performance.now();
    const waiting = held.findIndex(({ due }) => due >= now + EARLY_MILLIS);
    for (const { chunk } of held.splice(0, waiting < 0 ? held.length : waiting)) {
      if (chunk === null) sink.end(() => sink.destroy());
      else write(chunk);
    }
    const [next] = held;
    if (next !== undefined) setTimeout(release, Math.floor(next.due - now));
  };
  const hold = (chunk: Uint8Array | null): void => {
    if (held.push({ due: performance.now() + millis, chunk }) === 1) release();
  };

  source.on("data", (chunk: Uint8Array) => {
    bytes += chunk.length + CHUNK_BYTES;
    if (bytes >= HELD_BYTES_MAX) source.pause();
    hold(chunk);
  });
  source.once("close", () => hold(null));
}
