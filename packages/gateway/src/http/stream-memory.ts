import { AddressQuotas } from "./address-quotas.ts";

/** A stream whose client has read everything may send this much without room. */
export const UNCOUNTED_BYTES = 16_384;
/** A wait is renewed after this time, so that its promise does not keep the watches that have ended. */
const WAIT_MILLIS = 30_000;

/**
 * Divides the memory for events that clients have not read yet. A stream without room waits, because the
 * cluster keeps its events.
 */
export class StreamMemory extends AddressQuotas {
  readonly #waiters = new Set<() => void>();

  override take(address = "", bytes = 1): () => void {
    const free = super.take(address, bytes);
    return () => {
      free();
      for (const check of this.#waiters) check();
    };
  }

  /** Resolves when there is room or the signal aborts, or earlier. The caller checks again. */
  room(address: string, bytes: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        this.#waiters.delete(check);
        signal.removeEventListener("abort", end);
        resolve();
      };
      const check = (): void => {
        if (signal.aborted || this.hasRoom(address, bytes)) end();
      };
      const timer = setTimeout(end, WAIT_MILLIS).unref();
      this.#waiters.add(check);
      signal.addEventListener("abort", end);
      check();
    });
  }
}
