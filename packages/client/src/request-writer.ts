import type { Writable } from "node:stream";
import { encodeFrames } from "@destiny/core/wire/frame-parser";

/** What may wait for a replica that does not read. Above, messages are dropped: the session sends again. */
const BACKLOG_BYTES_MAX = 16_777_216;

/** Writes the messages of one connection. All messages of one turn go out in one write. */
export class RequestWriter {
  readonly #socket: Writable;
  /** Messages that the operating system has not taken yet. */
  readonly #unsent = new Set<Uint8Array>();
  #leaving: Uint8Array[] = [];
  #leavingBytes = 0;

  constructor(socket: Writable) {
    this.#socket = socket;
  }

  /** Writes a message that its sender repeats until it is answered, unless a copy still waits or too many bytes wait. */
  offer(message: Uint8Array): void {
    if (this.#unsent.has(message)) return;
    if (this.#socket.writableLength + this.#leavingBytes > BACKLOG_BYTES_MAX) return;
    this.#unsent.add(message);
    this.write(message);
  }

  /** Writes a message in any case. */
  write(message: Uint8Array): void {
    this.#leavingBytes += message.length;
    if (this.#leaving.push(message) === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    const messages = this.#leaving;
    this.#leaving = [];
    this.#leavingBytes = 0;
    this.#socket.write(encodeFrames(messages), () => {
      for (const message of messages) this.#unsent.delete(message);
    });
  }
}
