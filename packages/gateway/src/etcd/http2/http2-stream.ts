import {
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Stream,
} from "node:http2";
import type { Socket } from "node:net";
import type { AddressQuotas } from "../../http/address-quotas.ts";

/** The window of a stream carries the largest request, which is one in JSON. Node has one size for all streams. */
export const STREAM_WINDOW_BYTES = 3_145_728;
/** A stream with more unread bytes stops reading. Its client can still fill the window, so all of that counts. */
const UNREAD_BYTES_MAX = 65_536;
/** Node reports progress only at the end of a write, so it gets a response in pieces of this size. */
export const PIECE_BYTES = 32_768;
/** A writer should wait once this much of its data is unsent. */
const UNSENT_BYTES_MAX = 16_384;

/** Takes a request's body as fast as it arrives. */
export interface BodyReceiver {
  onData(chunk: Buffer): void;
  onEnd(): void;
}

/**
 * A stream of Node that shows its client's progress, and closes with its response. Once the response has ended or
 * the stream has closed, all methods that write do nothing.
 */
export class Http2Stream {
  readonly headers: IncomingHttpHeaders;
  readonly socket: Socket;
  /** If the request's handler sets this at once, the body goes here instead of to {@link chunks}. */
  receiver: BodyReceiver | undefined;
  /** The bytes of the response that the client has taken. */
  progress = 0;
  readonly #stream: ServerHttp2Stream;
  /** Null once the stream has closed. */
  #closeListeners: (() => void)[] | null = [];
  readonly #unread: Buffer[] = [];
  #unreadBytes = 0;
  readonly #heldBytes: AddressQuotas;
  /** Present while the window counts in the address's quota. */
  #freeWindow: (() => void) | undefined;
  #readable: PromiseWithResolvers<void> | undefined;
  readonly #queue: Uint8Array[] = [];
  /** The bytes in the queue, and those of the piece that Node has. */
  #unsentBytes = 0;
  #drained: PromiseWithResolvers<void> | undefined;
  #hasEnded = false;

  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    socket: Socket,
    heldBytes: AddressQuotas,
  ) {
    this.#stream = stream;
    this.#heldBytes = heldBytes;
    this.headers = headers;
    this.socket = socket;
    stream.on("data", (chunk: Buffer) => this.#onData(chunk));
    stream.on("end", () => {
      this.receiver?.onEnd();
      this.#readable?.resolve();
    });
    // After a reset without an error, Node would keep the stream until its body is read.
    stream.on("aborted", () => process.nextTick(() => stream.destroy()));
    stream.on("error", () => undefined).on("close", () => this.#onClosed());
  }

  get hasResponded(): boolean {
    return this.#stream.headersSent;
  }

  /** Whether the response has ended or the stream has closed. */
  get isOver(): boolean {
    return this.#hasEnded || this.#isClosed;
  }

  get #isClosed(): boolean {
    return this.#stream.closed || this.#stream.destroyed;
  }

  /** Calls `listener` once when the stream has closed, or at once if it is closed. */
  onClose(listener: () => void): void {
    if (this.#closeListeners === null) listener();
    else this.#closeListeners.push(listener);
  }

  /**
   * The request's body. The client can send more only as fast as the caller takes it. Throws if the stream
   * closes first.
   */
  async *chunks(): AsyncGenerator<Buffer> {
    while (!this.#isClosed) {
      const chunk = this.#unread.shift();
      if (chunk !== undefined) {
        this.#unreadBytes -= chunk.length;
        yield chunk;
      } else if (this.#stream.readableEnded) return;
      else {
        if (this.#stream.readableLength === 0) this.#releaseWindow();
        this.#readable = Promise.withResolvers();
        this.#stream.resume();
        await this.#readable.promise;
      }
    }
    throw new Error("the stream has closed");
  }

  /** Sends the response's headers. */
  respond(headers: OutgoingHttpHeaders): void {
    if (!this.isOver) this.#stream.respond(headers, { waitForTrailers: true });
  }

  /** Queues a part of the response. The bytes must not change afterwards. */
  write(bytes: Uint8Array): void {
    if (this.isOver || bytes.length === 0) return;
    const isIdle = this.#unsentBytes === 0;
    this.#queue.push(bytes);
    this.#unsentBytes += bytes.length;
    if (isIdle) this.#sendPiece();
  }

  /**
   * If much data is unsent, returns a promise that resolves when all has been sent or the stream has closed.
   */
  drained(): Promise<void> | undefined {
    if (this.#unsentBytes >= UNSENT_BYTES_MAX) this.#drained ??= Promise.withResolvers();
    return this.#drained?.promise;
  }

  /** Ends the response after its data. Without {@link respond}, `trailers` are its only headers. */
  end(trailers: OutgoingHttpHeaders = {}): void {
    if (this.isOver) return;
    this.#hasEnded = true;
    const stream = this.#stream.resume();
    if (!stream.headersSent) {
      stream.respond(trailers, { endStream: true });
      return this.#stopRequest();
    }
    stream.once("wantTrailers", () => {
      stream.sendTrailers(trailers);
      this.#stopRequest();
    });
    if (this.#queue.length === 0) stream.end();
  }

  /** Closes the stream at once, and tells the client of an internal error. */
  reset(): void {
    if (!this.#stream.destroyed) this.#stream.destroy(new Error("the stream is reset"));
  }

  #onData(chunk: Buffer): void {
    if (this.isOver) return;
    if (this.receiver !== undefined) return this.receiver.onData(chunk);
    this.#unread.push(chunk);
    this.#unreadBytes += chunk.length;
    if (this.#unreadBytes > UNREAD_BYTES_MAX) this.#stopReading();
    this.#readable?.resolve();
  }

  #stopReading(): void {
    this.#stream.pause();
    if (this.#freeWindow !== undefined) return;
    const address = this.socket.remoteAddress ?? "";
    if (this.#heldBytes.hasRoom(address, STREAM_WINDOW_BYTES))
      this.#freeWindow = this.#heldBytes.take(address, STREAM_WINDOW_BYTES);
    else this.#stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  }

  #releaseWindow(): void {
    this.#freeWindow?.();
    this.#freeWindow = undefined;
  }

  #sendPiece(): void {
    const parts: Uint8Array[] = [];
    let length = 0;
    while (length < PIECE_BYTES && this.#queue.length > 0) {
      const first = this.#queue.shift() as Uint8Array;
      const part = first.subarray(0, PIECE_BYTES - length);
      if (part.length < first.length) this.#queue.unshift(first.subarray(part.length));
      parts.push(part);
      length += part.length;
    }
    this.#stream.write(parts.length === 1 ? parts[0] : Buffer.concat(parts), () => this.#onSent(length));
    if (this.#hasEnded && this.#queue.length === 0) this.#stream.end();
  }

  #onSent(length: number): void {
    if (this.#isClosed) return;
    this.progress += length;
    this.#unsentBytes -= length;
    if (this.#unsentBytes > 0) this.#sendPiece();
    else this.#onDrained();
  }

  #onDrained(): void {
    this.#drained?.resolve();
    this.#drained = undefined;
  }

  /** A reset without an error tells the client that the rest of its request is not needed. It follows the trailers. */
  #stopRequest(): void {
    if (!this.#stream.readableEnded) setImmediate(() => this.#stream.close());
  }

  #onClosed(): void {
    const listeners = this.#closeListeners ?? [];
    this.#closeListeners = null;
    this.#unread.length = 0;
    this.#releaseWindow();
    this.#queue.length = 0;
    this.#unsentBytes = 0;
    this.#onDrained();
    this.#readable?.resolve();
    for (const listener of listeners) listener();
  }
}
