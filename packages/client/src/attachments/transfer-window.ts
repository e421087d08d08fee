import { CHUNK_BYTES } from "./object.ts";
import { PIECES_MAX } from "./transfer-messages.ts";

const CHUNKS_MIN = 2;
const CHUNKS_MAX = 32;
/** The delay that transfers may add to a link's queue. A call passes such a queue several times. */
const QUEUE_MILLIS = 80;
/** A request counts as at least this part of a chunk, which limits the number of requests. */
const CHARGE_MIN = 1 / 16;

interface Waiter {
  readonly chunks: number;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * Limits the bytes that all transfers with one replica have in flight. TCP would fill the slowest link's queue,
 * in which calls wait too. So the window shrinks when answers take longer than the quickest one did.
 */
export class TransferWindow {
  #chunks = CHUNKS_MIN;
  #used = 0;
  #quickestMillis = Number.POSITIVE_INFINITY;
  readonly #waiting: Waiter[] = [];

  /** The window's size in chunks. */
  get chunks(): number {
    return Math.floor(this.#chunks);
  }

  /** The pieces of the next request. Many requests are in flight, so that each link of a chain has work. */
  get piecesPerRequest(): number {
    return Math.max(1, Math.floor((this.#chunks * PIECES_MAX) / CHUNKS_MAX));
  }

  /** Runs an exchange of so many bytes when the window has room for it. */
  async run<T>(bytes: number, exchange: () => Promise<T>): Promise<T> {
    const chunks = Math.max(CHARGE_MIN, Math.ceil(bytes / CHUNK_BYTES / CHARGE_MIN) * CHARGE_MIN);
    await new Promise<void>((resolve, reject) => {
      this.#waiting.push({ chunks, resolve, reject });
      this.#admit();
    });
    const start = performance.now();
    try {
      const result = await exchange();
      if (chunks >= 1) this.#adapt(chunks, performance.now() - start);
      return result;
    } finally {
      this.#used -= chunks;
      this.#admit();
    }
  }

  /** Rejects the waiting exchanges, so that they do not each wait for a silent replica. */
  fail(reason: unknown): void {
    this.#chunks = CHUNKS_MIN;
    for (const { reject } of this.#waiting.splice(0)) reject(reason);
  }

  #admit(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (this.#used > 0 && this.#used + next.chunks > this.#chunks) return;
      this.#used += next.chunks;
      this.#waiting.shift()?.resolve();
    }
  }

  #adapt(chunks: number, millis: number): void {
    this.#quickestMillis = Math.min(this.#quickestMillis, millis);
    const room = Math.max(-1, 1 - (millis - this.#quickestMillis) / QUEUE_MILLIS);
    this.#chunks = Math.min(CHUNKS_MAX, Math.max(CHUNKS_MIN, this.#chunks + (room * chunks) / 2));
  }
}
