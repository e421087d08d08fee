import type { Writable } from "node:stream";
import { FIRST_PIECE_BYTES, millisAtLeastRate } from "@destiny/core/wire/clients/least-rate";
import { encodeFrames } from "@destiny/core/wire/frame-parser";
import { Phase, TurnTask } from "@destiny/system/time/turn";

/** Estimated memory overhead of a queued message. */
const MESSAGE_OVERHEAD_BYTES = 256;
/** Target size of one socket write. */
const WRITE_BYTES = 262_144;
/** A longer message lets the short messages of other streams go first. */
const SHORT_BYTES_MAX = 16_384;

/**
 * The outgoing messages of one client connection. The messages of one turn of the event loop share a write.
 */
export class ReplyQueue {
  readonly #socket: Writable;
  readonly #onChange: (bytes: number) => void;
  #messages: Uint8Array[] = [];
  /**
   * The long messages and the later ones of their streams. They join `#messages` just before they are
   * written.
   */
  #bulk: { readonly message: Uint8Array; readonly stream: string }[] = [];
  /** The number of each stream's messages in `#bulk`. */
  readonly #bulkCounts = new Map<string, number>();
  #bytes = 0;
  readonly #writing = new TurnTask(Phase.Replies, () => this.flush());
  /** Bytes that were given to the socket, and whose write has not completed. */
  #bytesInFlight = 0;
  /** When {@link stalledMillis} first saw messages wait, since the last write completed; null if it has not. */
  #waitingSeen: { readonly millis: number; readonly sentBytes: number } | null = null;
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

  /**
   * Called at each sweep, with the bytes that the operating system has taken so far. Returns how far the client
   * has fallen behind the least rate since a write last completed.
   */
  stalledMillis(nowMillis: number, sentBytes: number): number {
    if (this.#bytes === 0) return 0;
    this.#waitingSeen ??= { millis: nowMillis, sentBytes };
    const seen = this.#waitingSeen;
    return nowMillis - seen.millis - millisAtLeastRate(sentBytes - seen.sentBytes);
  }

  /** The messages of one stream keep their order. */
  push(message: Uint8Array, stream = ""): void {
    // Copy a message that has to wait, so that it does not keep a whole pooled buffer in memory.
    const pinsPool = this.#bytesInFlight > 0 && message.length < WRITE_BYTES;
    const kept = pinsPool ? message.slice() : message;
    const before = this.#bulkCounts.get(stream) ?? 0;
    if (message.length > SHORT_BYTES_MAX || before > 0) {
      this.#bulk.push({ message: kept, stream });
      this.#bulkCounts.set(stream, before + 1);
    } else this.#messages.push(kept);
    this.#writing.schedule();
    this.#adjustBytes(message.length + MESSAGE_OVERHEAD_BYTES);
  }

  /** Writes the waiting messages for which the socket has room. */
  flush(): void {
    while (this.#messages.length + this.#bulk.length > 0 && this.#bytesInFlight < WRITE_BYTES) {
      if (this.#bulk.length > 0) this.#releaseBulk();
      this.#write();
    }
  }

  /** Drops all messages. */
  close(): void {
    this.#messages = [];
    this.#bulk = [];
    this.#adjustBytes(-this.#bytes);
    this.#closed = true;
  }

  #releaseBulk(): void {
    let count = 0;
    let length = 0;
    for (const { message, stream } of this.#bulk) {
      if (length >= WRITE_BYTES) break;
      count += 1;
      length += message.length;
      this.#messages.push(message);
      const left = (this.#bulkCounts.get(stream) ?? 0) - 1;
      if (left > 0) this.#bulkCounts.set(stream, left);
      else this.#bulkCounts.delete(stream);
    }
    this.#bulk.splice(0, count);
  }

  #write(): void {
    let count = 0;
    let length = 0;
    for (const message of this.#messages) {
      if (length >= WRITE_BYTES) break;
      count += 1;
      length += message.length;
    }
    const messages = this.#messages.splice(0, count);
    const frames = encodeFrames(messages);
    const pinsPool = this.#bytesInFlight > 0 && length < WRITE_BYTES;
    const written = frames.length;
    const isCut = this.#bytesInFlight === 0 && messages.some((message) => message.length > SHORT_BYTES_MAX);
    if (isCut) this.#socket.write(frames.subarray(0, FIRST_PIECE_BYTES));
    const rest = isCut ? frames.subarray(FIRST_PIECE_BYTES) : frames;
    this.#bytesInFlight += written;
    this.#socket.write(pinsPool ? rest.slice() : rest, () => {
      this.#bytesInFlight -= written;
      this.#waitingSeen = null;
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
