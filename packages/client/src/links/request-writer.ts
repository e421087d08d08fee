import type { Writable } from "node:stream";
import { encodeFrames } from "@destiny/core/wire/frame-parser";
import { runningMillis } from "@destiny/system/time/running-time";

/** Maximum bytes buffered for a replica. Further messages are dropped, and the session resends them. */
const BACKLOG_BYTES_MAX = 16_777_216;
/**
 * A message above this length is repeated rarely, because reading each copy would make a slow replica even
 * slower.
 */
const LARGE_BYTES = 65_536;
/**
 * Least time between two copies of a large message on one connection, unless the replica has refused a
 * request as busy.
 */
const REPEAT_MILLIS = 5_000;

/** Writes the messages of one connection. All messages of one event-loop turn go out in one write. */
export class RequestWriter {
  readonly #socket: Writable;
  /** Messages that the operating system has not taken yet. */
  readonly #unsent = new Set<Uint8Array>();
  #largeSentAt = new WeakMap<Uint8Array, number>();
  #nextWrite: Uint8Array[] = [];
  #nextWriteBytes = 0;

  constructor(socket: Writable) {
    this.#socket = socket;
  }

  /**
   * Writes a message that the caller repeats until a reply arrives. Drops the message if a copy is still
   * buffered, if the backlog is full, or if the message is large and was sent recently.
   */
  offer(message: Uint8Array): void {
    if (this.#unsent.has(message)) return;
    if (this.#socket.writableLength + this.#nextWriteBytes > BACKLOG_BYTES_MAX) return;
    if (message.length > LARGE_BYTES) {
      const now = runningMillis();
      if (now - (this.#largeSentAt.get(message) ?? Number.NEGATIVE_INFINITY) < REPEAT_MILLIS) return;
      this.#largeSentAt.set(message, now);
    }
    this.#unsent.add(message);
    this.write(message);
  }

  /**
   * Called when the replica lacks a request, or has refused one as busy. Lets every large message be repeated
   * at once.
   */
  allowRepeats(): void {
    this.#largeSentAt = new WeakMap();
  }

  /** Writes a message without the checks of {@link offer}. */
  write(message: Uint8Array): void {
    this.#nextWriteBytes += message.length;
    if (this.#nextWrite.push(message) === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    const messages = this.#nextWrite;
    this.#nextWrite = [];
    this.#nextWriteBytes = 0;
    this.#socket.write(encodeFrames(messages), () => {
      for (const message of messages) this.#unsent.delete(message);
    });
  }
}
