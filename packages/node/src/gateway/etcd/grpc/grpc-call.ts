import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import protobuf from "protobufjs";
import type { AddressShares } from "../../http/address-shares.ts";
import { etcdError, GrpcError, Status } from "../errors.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { LongResponse } from "../long-response.ts";
import { encodeLong } from "./long-encoding.ts";

/** A message follows a byte that says whether it is compressed, and its length in four bytes. */
const PREFIX_BYTES = 5;
/** A message up to this size is not counted against the limit of held bytes. */
const SMALL_BYTES = 16_384;
const RESPONSE_HEADERS = { ":status": 200, "content-type": "application/grpc" };
const WITH_TRAILERS = { waitForTrailers: true, sendDate: false };
const OK = { "grpc-status": "0" };

/** The codecs of a method's requests and responses. */
export interface MessageTypes {
  readonly request: protobuf.Type;
  readonly response: protobuf.Type;
}

/** One call of gRPC on a stream of HTTP/2. Once the call is over, all methods that write do nothing. */
export class GrpcCall {
  readonly headers: IncomingHttpHeaders;
  readonly address: string;
  /** The time by which the client must have sent its request or read the response; infinite while the call waits for neither. */
  dueAt: number = Number.POSITIVE_INFINITY;
  readonly #stream: ServerHttp2Stream;
  readonly #heldBytes: AddressShares;
  readonly #endListeners: (() => void)[] = [];
  /** The prefix or the message that has partly arrived. */
  #partial: { readonly bytes: Buffer; filled: number; readonly free: (() => void) | null } | null = null;
  #drained: Promise<void> | undefined;
  #isOver = false;

  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    address: string,
    heldBytes: AddressShares,
  ) {
    this.#stream = stream;
    this.headers = headers;
    this.address = address;
    this.#heldBytes = heldBytes;
    // An error of a stream means that the client has gone, and `close` follows.
    stream.on("error", ignore);
    stream.on("close", () => {
      this.#isOver = true;
      this.#partial?.free?.();
      this.#partial = null;
      for (const listener of this.#endListeners.splice(0)) listener();
    });
  }

  /** Whether the response is complete, or the client has gone. */
  get isOver(): boolean {
    return this.#isOver || this.#stream.destroyed || this.#stream.closed;
  }

  /** Whether the client wants its stream to end while the cluster has no quorum. */
  get requiresLeader(): boolean {
    return this.headers["hasleader"] === "true";
  }

  /** The address at which the client has reached the gateway. */
  get localAddress(): { readonly host: string; readonly port: number } {
    const socket = this.#stream.session?.socket;
    return { host: socket?.localAddress ?? "", port: socket?.localPort ?? 0 };
  }

  /** Calls `listener` once when the stream has closed, or at once if it is destroyed. */
  onClose(listener: () => void): void {
    if (this.#stream.destroyed) listener();
    else this.#endListeners.push(listener);
  }

  /** Counts bytes against the address's share until the stream closes. Throws a {@link GrpcError} if they exceed the share. */
  hold(bytes: number): void {
    this.onClose(this.#take(bytes));
  }

  /** Resolves with the only request of a unary call once the client has ended its side. Rejects with a {@link GrpcError}. */
  receiveOne(type: protobuf.Type): Promise<unknown> {
    this.#expectClient();
    return new Promise((resolve, reject) => {
      const messages: Buffer[] = [];
      let isComplete = false;
      this.#stream.on("data", (chunk: Buffer) => {
        try {
          if (!this.#isOver) this.#split(chunk, messages);
          if (messages.length > 1) throw malformed("a unary call has one request, and not several");
        } catch (error) {
          this.#isOver = true;
          reject(error);
        }
      });
      this.onClose(() => isComplete || reject(malformed("the request is incomplete")));
      this.#stream.on("end", () => {
        isComplete = true;
        try {
          const [message] = messages;
          if (this.isOver || message === undefined || this.#partial !== null)
            throw malformed("the request is incomplete");
          if (message.length > SMALL_BYTES) this.hold(message.length);
          this.dueAt = Number.POSITIVE_INFINITY;
          resolve(decode(type, message));
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  /** The requests of a streaming call. The client can send more only as fast as the caller takes them. Throws a {@link GrpcError}. */
  async *receiveAll(type: protobuf.Type): AsyncGenerator<unknown> {
    this.#begin();
    const chunks = this.#stream.iterator({ destroyOnReturn: false });
    for (;;) {
      const next = await chunks.next().catch(() => undefined);
      if (next === undefined || next.done === true || this.isOver) break;
      const messages: Buffer[] = [];
      this.#split(next.value, messages);
      for (const message of messages) if (!this.isOver) yield decode(type, message);
    }
    if (this.#partial !== null) throw malformed("the request is incomplete");
  }

  /** Sends one response of a streaming call. */
  send(type: protobuf.Type, message: object): void {
    if (!this.isOver) this.#stream.write(encode(type, message));
  }

  /** Resolves when the client has read enough of the responses, or has gone. */
  drained(): Promise<void> | undefined {
    if (this.isOver || !this.#stream.writableNeedDrain) return undefined;
    this.#drained ??= new Promise((resolve) => {
      this.#expectClient();
      const done = (): void => {
        this.#stream.off("drain", done).off("close", done);
        if (!this.#isOver) this.dueAt = Number.POSITIVE_INFINITY;
        this.#drained = undefined;
        resolve();
      };
      this.#stream.on("drain", done).on("close", done);
    });
    return this.#drained;
  }

  /** Ends a unary call with its response. Returns a promise for a {@link LongResponse}, which rejects if a page cannot be read. */
  respond(type: protobuf.Type, message: object): Promise<void> | undefined {
    if (this.isOver) return undefined;
    if (message instanceof LongResponse) return this.#respondInChunks(type, message);
    const bytes = encode(type, message);
    // The command has executed, so a response is counted and never refused.
    if (bytes.length > SMALL_BYTES) this.onClose(this.#heldBytes.take(this.address, bytes.length));
    this.#begin();
    this.#finish(OK, bytes);
    return undefined;
  }

  /** Ends the call with an error, or a streaming call without one. */
  end(error?: GrpcError): void {
    const stream = this.#stream;
    if (stream.destroyed || stream.closed || stream.writableEnded) return;
    const trailers =
      error === undefined
        ? OK
        : { "grpc-status": `${error.status}`, "grpc-message": percentEncoded(error.message) };
    if (stream.headersSent) return this.#finish(trailers);
    this.#isOver = true;
    this.#expectClient();
    stream.respond({ ...RESPONSE_HEADERS, ...trailers }, { endStream: true });
  }

  destroy(): void {
    this.#stream.destroy(new Error("the client has stalled"));
  }

  async #respondInChunks(type: protobuf.Type, { message }: LongResponse): Promise<void> {
    const { length, chunks } = encodeLong(type, message);
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(length, 1);
    this.#begin();
    this.#stream.write(prefix);
    for await (const chunk of chunks) {
      if (this.isOver) return;
      this.#stream.write(chunk);
      await this.drained();
    }
    this.end();
  }

  #begin(): void {
    if (!this.isOver) this.#stream.respond(RESPONSE_HEADERS, WITH_TRAILERS);
  }

  #finish(trailers: Readonly<Record<string, string>>, last?: Uint8Array): void {
    this.#isOver = true;
    this.#expectClient();
    this.#stream.on("wantTrailers", () => this.#stream.sendTrailers(trailers)).end(last);
  }

  #expectClient(): void {
    this.dueAt = performance.now() + GRPC_LIMITS.stallMillis;
  }

  #take(bytes: number): () => void {
    if (this.#heldBytes.hasRoom(this.address, bytes)) return this.#heldBytes.take(this.address, bytes);
    throw etcdError(
      "busy",
      `this address has reached its share of ${GRPC_LIMITS.heldBytesMax} bytes under way`,
    );
  }

  /** Appends the messages that a chunk completes. */
  #split(chunk: Buffer, messages: Buffer[]): void {
    for (let rest = chunk; rest.length > 0; ) {
      const end =
        this.#partial === null && rest.length >= PREFIX_BYTES
          ? PREFIX_BYTES + lengthOf(rest)
          : Number.POSITIVE_INFINITY;
      if (end <= rest.length) messages.push(rest.subarray(PREFIX_BYTES, end));
      rest = rest.subarray(end <= rest.length ? end : this.#fill(rest, messages));
    }
  }

  /** Copies bytes into the partial prefix or message, and returns their number. */
  #fill(bytes: Buffer, messages: Buffer[]): number {
    const partial = this.#partial ?? { bytes: Buffer.alloc(PREFIX_BYTES), filled: 0, free: null };
    const copied = bytes.copy(partial.bytes, partial.filled);
    partial.filled += copied;
    this.#partial = partial;
    if (partial.filled < partial.bytes.length) return copied;
    const isPrefix = partial.free === null;
    const length = isPrefix ? lengthOf(partial.bytes) : 0;
    partial.free?.();
    this.#partial = null;
    if (length === 0) messages.push(isPrefix ? Buffer.alloc(0) : partial.bytes);
    else
      this.#partial = {
        free: length > SMALL_BYTES ? this.#take(length) : ignore,
        bytes: Buffer.alloc(length),
        filled: 0,
      };
    return copied;
  }
}

function lengthOf(prefix: Buffer): number {
  if (prefix[0] !== 0) throw new GrpcError(Status.Unimplemented, "the gateway takes no compressed requests");
  const length = prefix.readUInt32BE(1);
  if (length > GRPC_LIMITS.messageBytesMax) throw etcdError("too large");
  return length;
}

function decode(type: protobuf.Type, bytes: Buffer): unknown {
  try {
    return type.decode(bytes);
  } catch (error) {
    throw malformed(`the request is no valid ${type.name}: ${(error as Error).message}`);
  }
}

function encode(type: protobuf.Type, message: object): Uint8Array {
  const bytes = type.encode(message, protobuf.Writer.create().bool(false).fixed32(0)).finish() as Buffer;
  bytes.writeUInt32BE(bytes.length - PREFIX_BYTES, 1);
  return bytes;
}

function malformed(reason: string): GrpcError {
  return new GrpcError(Status.InvalidArgument, reason);
}

function percentEncoded(text: string): string {
  return text.replaceAll(/[^ -$&-~]+/g, (part) => Buffer.from(part).toString("hex").replaceAll(/../g, "%$&"));
}

function ignore(): void {}
