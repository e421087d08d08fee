import type { FrameWriter } from "./frame-writer.ts";
import { FrameType, INITIAL_WINDOW_BYTES, uint32 } from "./frames.ts";

/** A connection's first window, 16 MiB, fills 1 Gbit/s at a round trip of 100 ms. */
const WINDOW_BYTES_MIN = 16_777_216;
/** 128 MiB, which is as much as the calls of one address may hold. */
const WINDOW_BYTES_MAX = 134_217_728;
const PING = new Uint8Array(8);

/**
 * The window for the requests of a connection. It doubles when half of it arrives during the round trip of a
 * ping. The windows of the streams limit the memory, so this one is renewed at once, and a client gains nothing
 * by a late answer.
 */
export class ReceiveWindow {
  readonly #writer: FrameWriter;
  #bytes = WINDOW_BYTES_MIN;
  #usedBytes = 0;
  /** Null unless a ping is unanswered. */
  #bytesSincePing: number | null = null;

  constructor(writer: FrameWriter) {
    this.#writer = writer;
    this.#grant(this.#bytes - INITIAL_WINDOW_BYTES);
  }

  onData(bytes: number): void {
    this.#usedBytes += bytes;
    if (this.#bytesSincePing !== null) this.#bytesSincePing += bytes;
    if (this.#usedBytes < this.#bytes / 4) return;

    if (this.#bytesSincePing === null && this.#bytes < WINDOW_BYTES_MAX) {
      this.#writer.frame(FrameType.Ping, 0, 0, PING);
      this.#bytesSincePing = 0;
    }
    this.#grant(this.#usedBytes);
    this.#usedBytes = 0;
  }

  onPingAnswered(): void {
    if ((this.#bytesSincePing ?? 0) >= this.#bytes / 2) {
      this.#grant(this.#bytes);
      this.#bytes *= 2;
    }
    this.#bytesSincePing = null;
  }

  #grant(bytes: number): void {
    this.#writer.frame(FrameType.WindowUpdate, 0, 0, uint32(bytes));
  }
}
