import type { Writable } from "node:stream";
import { encodeFrames } from "@destiny/core/wire/frame-parser";
import { runningMillis } from "@destiny/system/time/running-time";

/** Estimated memory overhead of a queued message. */
const MESSAGE_OVERHEAD_BYTES = 256;
/**
 * Target size of one socket write. Writes of this size complete often enough to show that a slow client is
 * still reading.
 */
const WRITE_BYTES = 262_144;

/** The outgoing messages of one client connection. Messages queued in one callback are sent in one write. */
export class ReplyQueue {
  readonly #socket: Writable;
  readonly #onChange: (bytes: number) => void;
  #messages: Uint8Array[] = [];
  #bytes = 0;
  #lastProgressAt = 0;
  #scheduled = false;
  #closed = false;

  /** `onChange` gets the difference whenever {@link bytes} has changed. */
  constructor(socket: Writable, onChange: (bytes: number) => void) {
    this.#socket = socket;
    this.#onChange = onChange;
  }

  /** Memory of the messages that the operating system has not taken yet. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Time for which messages have been waiting without any write completing. */
  stalledMillis(nowMillis: number): number {
    return this.#bytes === 0 ? 0 : nowMillis - this.#lastProgressAt;
  }

  push(message: Uint8Array): void {
    if (this.#bytes === 0) this.#lastProgressAt = runningMillis();
    // Copy a message that has to wait, so that it does not keep a whole pooled buffer in memory.
    const pinsPool = this.#socket.writableLength > 0 && message.length < WRITE_BYTES;
    this.#messages.push(pinsPool ? message.slice() : message);
    if (!this.#scheduled) process.nextTick(() => this.flush());
    this.#scheduled = true;
    this.#adjustBytes(message.length + MESSAGE_OVERHEAD_BYTES);
  }

  /** Writes the waiting messages for which the socket has room. */
  flush(): void {
    this.#scheduled = false;
    while (this.#messages.length > 0 && this.#socket.writableLength < WRITE_BYTES) this.#write();
  }

  /** Drops all messages. */
  close(): void {
    this.#messages = [];
    this.#adjustBytes(-this.#bytes);
    this.#closed = true;
  }

  #write(): void {
    let count = 0;
    let length = 0;
    for (const message of this.#messages) {
      if (length >= WRITE_BYTES) break;
      count += 1;
      length += message.length;
    }
    const frames = encodeFrames(this.#messages.splice(0, count));
    const pinsPool = this.#socket.writableLength > 0 && length < WRITE_BYTES;
    this.#socket.write(pinsPool ? frames.slice() : frames, () => {
      this.#lastProgressAt = runningMillis();
      this.#adjustBytes(-length - count * MESSAGE_OVERHEAD_BYTES);
      this.flush();
    });
  }

  #adjustBytes(bytes: number): void {
    if (this.#closed) return;
    this.#bytes += bytes;
    this.#onChange(bytes);
  }
}
