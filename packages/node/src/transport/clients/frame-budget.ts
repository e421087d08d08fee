import type { ClientConnection } from "./client-connection.ts";

/** A frame up to this length needs no reservation, so small requests never wait behind large ones. */
const SMALL_FRAME_BYTES = 16_384;

type Reader = Pick<ClientConnection, "pause" | "resume">;

/**
 * Bounds the memory of large frames that have arrived in part. A connection reserves the announced length of
 * its frame. If the length does not fit, the connection is not read from until earlier frames are complete.
 */
export class FrameBudget {
  readonly #bytesMax: number;
  readonly #reservations = new Map<Reader, number>();
  /**
   * The connections that wait for a reservation, with the length of their frames, in the order of arrival.
   */
  readonly #waiting = new Map<Reader, number>();
  #reservedBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether the connection holds a reservation while other connections wait for one. */
  blocksOthers(connection: Reader): boolean {
    return this.#waiting.size > 0 && this.#reservations.has(connection);
  }

  /**
   * Called when a connection is in the middle of a frame of this length. Reserves the length, or pauses the
   * connection. Repeated calls for one frame change nothing.
   */
  reserve(connection: Reader, bytes: number): void {
    if (bytes <= SMALL_FRAME_BYTES || this.#reservations.has(connection)) return;
    if (this.#waiting.size === 0 && this.#fits(bytes)) return this.#grant(connection, bytes);
    this.#waiting.set(connection, bytes);
    connection.pause("frames");
  }

  /**
   * Called when the connection's frame is complete, or the connection is closed. Frees its reservation, and
   * resumes the waiting connections that now fit.
   */
  release(connection: Reader): void {
    const reserved = this.#reservations.get(connection);
    if (reserved === undefined && !this.#waiting.delete(connection)) return;
    this.#reservations.delete(connection);
    this.#reservedBytes -= reserved ?? 0;
    for (const [next, bytes] of this.#waiting) {
      if (!this.#fits(bytes)) return;
      this.#waiting.delete(next);
      this.#grant(next, bytes);
      next.resume("frames");
    }
  }

  #fits(bytes: number): boolean {
    return this.#reservedBytes === 0 || this.#reservedBytes + bytes <= this.#bytesMax;
  }

  #grant(connection: Reader, bytes: number): void {
    this.#reservations.set(connection, bytes);
    this.#reservedBytes += bytes;
  }
}
