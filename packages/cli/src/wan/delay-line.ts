import type { Readable, Writable } from "node:stream";

/** Bytes that one direction of a connection may hold, as a window of TCP does: 8 MiB. The sender then waits. */
export const HELD_BYTES_MAX = 8_388_608;
/** What a chunk counts for beside its bytes, so that tiny chunks have a limit too. */
const CHUNK_BYTES = 256;
/** Timers count whole milliseconds. A chunk leaves in the last one before it is due, because waking, reading and writing take time too. */
const EARLY_MILLIS = 1;

interface Held {
  readonly due: number;
  /** Null for the end of the stream. */
  readonly chunk: Uint8Array | null;
}

/** Passes all bytes of `source` to `sink` in their order, each `millis` after its arrival. The sink closes that long after the source. */
export function delayStream(source: Readable, sink: Writable, millis: number): void {
  const held: Held[] = [];
  let bytes = 0;

  const write = (chunk: Uint8Array): void => {
    // The callback also comes if the sink has closed.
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
