import { Counts } from "@destiny/core/kernel/counts";
import type { ClientConnection } from "./client-connection.ts";

/** A frame up to this length needs no reservation, so small requests never wait behind large ones. */
const SMALL_FRAME_BYTES = 16_384;

type Reader = Pick<ClientConnection, "pause" | "resume" | "account" | "source">;

interface Reservation {
  readonly account: string;
  readonly bytes: number;
}

/**
 * Bounds the memory of large frames that have arrived in part. A connection reserves the announced length of
 * its frame. If the length does not fit, the connection is not read from until earlier frames are complete.
 * One account gets at most as much as it leaves free, and its further frames delay no other account's.
 */
export class FrameBudget {
  readonly #bytesMax: number;
  readonly #reservations = new Map<Reader, Reservation>();
  /**
   * The connections that wait for a reservation, with the length of their frames, in the order of arrival.
   */
  readonly #waiting = new Map<Reader, Reservation>();
  readonly #reserved = new Counts<string>();
  /** Whether a frame within its quota waits for room. No later frame passes it. */
  #isFull = false;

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
    if (this.#waiting.has(connection)) return;
    const wanted = { account: connection.account ?? connection.source, bytes };
    if (this.#grant(connection, wanted)) return;
    this.#waiting.set(connection, wanted);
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
    if (reserved === undefined) connection.resume("frames");
    else this.#reserved.add(reserved.account, -reserved.bytes);
    this.#isFull = false;
    for (const [next, wanted] of this.#waiting) {
      if (this.#isFull) return;
      if (!this.#grant(next, wanted)) continue;
      this.#waiting.delete(next);
      next.resume("frames");
    }
  }

  /** Makes the reservation if it fits, and returns whether it does. */
  #grant(connection: Reader, wanted: Reservation): boolean {
    const { account, bytes } = wanted;
    const left = this.#bytesMax - this.#reserved.total - bytes;
    if (this.#reserved.of(account) > Math.max(left, 0)) return false;
    this.#isFull ||= left < 0 && this.#reserved.total > 0;
    if (this.#isFull) return false;
    this.#reservations.set(connection, wanted);
    this.#reserved.add(account, bytes);
    return true;
  }
}
