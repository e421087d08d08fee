import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http2";
import protobuf from "protobufjs";
import type { AddressQuotas } from "../../http/address-quotas.ts";
import { firstOf, takeBytes } from "../call.ts";
import { etcdError, GrpcError, Status } from "../errors.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { LongResponse } from "../long-response.ts";
import { encodeLong } from "./long-encoding.ts";

/** A message follows a byte that says whether it is compressed, and its length in four bytes. */
const PREFIX_BYTES = 5;
/** A message up to this size is not counted against the limit of held bytes. */
const SMALL_BYTES = 16_384;
/** An error's text is cut here, so that its percent-encoding fits into one frame. */
const ERROR_CHARACTERS_MAX = 1_500;
const RESPONSE_HEADERS = { ":status": 200, "content-type": "application/grpc" };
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
  status: number | undefined;
  /**
   * The time by which the client must have sent its request or read more of the response; infinite while the
   * call waits for neither.
   */
  #dueAt: number = Number.POSITIVE_INFINITY;
  #progress = 0;
  readonly #stream: Http2Stream;
  readonly #heldBytes: AddressQuotas;
  /** The prefix or the message that has partly arrived. */
  #partial: { readonly bytes: Buffer; filled: number; readonly free: (() => void) | null } | null = null;
  #drained: Promise<void> | undefined;
  /** Rejects the promise of `receiveOne`, while the request is arriving. */
  #rejectRequest: ((error: unknown) => void) | undefined;

  constructor(stream: Http2Stream, address: string, heldBytes: AddressQuotas) {
    this.#stream = stream;
    this.headers = stream.headers;
    this.headers["token"] &&= firstOf(this.headers["token"]);
    this.address = address;
    this.#heldBytes = heldBytes;
    stream.onClose(() => {
      this.#partial?.free?.();
      this.#partial = null;
      this.#rejectRequest?.(malformed("the request is incomplete"));
    });
  }

  /** Whether the response is complete, or the client has gone. */
  get isOver(): boolean {
    return this.#stream.isOver;
  }

  /** Whether the client wants its stream to end while the cluster has no quorum. */
  get requiresLeader(): boolean {
    return firstOf(this.headers["hasleader"]) === "true";
  }

  /** The address at which the client has reached the gateway. */
  get localAddress(): { readonly host: string; readonly port: number } {
    const { socket } = this.#stream;
    return { host: socket.localAddress ?? "", port: socket.localPort ?? 0 };
  }

  /** Calls `listener` once when the stream has closed, or at once if it is closed. */
  onClose(listener: () => void): void {
    this.#stream.onClose(listener);
  }

  /**
   * Counts bytes against the address's quota until the stream closes. Throws a {@link GrpcError} if they
   * exceed the quota.
   */
  hold(bytes: number): void {
    this.onClose(takeBytes(this.#heldBytes, this.address, bytes));
  }

  /**
   * Resolves with the only request of a unary call once the client has ended its side. Rejects with a
   * {@link GrpcError}.
   */
  receiveOne(type: protobuf.Type): Promise<unknown> {
    this.#expectClient();
    return new Promise((resolve, reject) => {
      const messages: Buffer[] = [];
      this.#rejectRequest = reject;
      this.#stream.receiver = {
        onData: (chunk) => {
          try {
            this.#split(chunk, messages);
            if (messages.length > 1) throw malformed("a unary call has one request, and not several");
          } catch (error) {
            this.#stream.receiver = undefined;
            reject(error);
          }
        },
        onEnd: () => {
          this.#rejectRequest = undefined;
          try {
            resolve(this.#completeRequest(type, messages[0]));
          } catch (error) {
            reject(error);
          }
        },
      };
    });
  }

  #completeRequest(type: protobuf.Type, message: Buffer | undefined): unknown {
    if (this.isOver || message === undefined || this.#partial !== null)
      throw malformed("the request is incomplete");
    if (message.length > SMALL_BYTES) this.hold(message.length);
    this.#dueAt = Number.POSITIVE_INFINITY;
    return decode(type, message);
  }

  /**
   * The requests of a streaming call. The client can send more only as fast as the caller takes them. Throws
   * a {@link GrpcError}.
   */
  async *receiveAll(type: protobuf.Type): AsyncGenerator<unknown> {
    this.#stream.respond(RESPONSE_HEADERS);
    const chunks = this.#stream.chunks();
    for (;;) {
      const next = await chunks.next().catch(() => undefined);
      if (next === undefined || next.done === true || this.isOver) break;
      const messages: Buffer[] = [];
      this.#split(next.value, messages);
      for (const message of messages) if (!this.isOver) yield decode(type, message);
    }
    if (this.#partial !== null) throw malformed("the request is incomplete");
  }

  /** Sends one response of a streaming call. Nothing else may be sent until a returned promise resolves. */
  send(type: protobuf.Type, message: object): Promise<void> | undefined {
    if (message instanceof LongResponse) return this.#sendInChunks(type, message);
    if (!this.isOver) this.#stream.write(encode(type, message));
    return undefined;
  }

  /** Whether the client's time has run out. Any progress since the last check renews that time. */
  hasStalled(now: number): boolean {
    if (this.#dueAt === Number.POSITIVE_INFINITY) return false;
    const { progress } = this.#stream;
    if (progress !== this.#progress) this.#expectClient();
    this.#progress = progress;
    return this.#dueAt < now;
  }

  /** Resolves when the client has read enough of the responses, or has gone. */
  drained(): Promise<void> | undefined {
    const drained = this.isOver ? undefined : this.#stream.drained();
    if (drained === undefined) return undefined;
    if (this.#drained === undefined) this.#expectClient();
    this.#drained ??= drained.then(() => {
      if (!this.isOver) this.#dueAt = Number.POSITIVE_INFINITY;
      this.#drained = undefined;
    });
    return this.#drained;
  }

  /**
   * Ends a unary call with its response. Returns a promise for a {@link LongResponse}, which rejects if a
   * page cannot be read.
   */
  respond(type: protobuf.Type, message: object): Promise<void> | undefined {
    if (this.isOver) return undefined;
    if (message instanceof LongResponse) return this.#sendInChunks(type, message).then(() => this.end());
    const bytes = encode(type, message);
    // The command has executed, so a response is counted and never refused.
    if (bytes.length > SMALL_BYTES) this.onClose(this.#heldBytes.take(this.address, bytes.length));
    this.#stream.respond(RESPONSE_HEADERS);
    this.#stream.write(bytes);
    this.end();
    return undefined;
  }

  /** Ends the call with an error, or a streaming call without one. */
  end(error?: GrpcError): void {
    if (this.isOver) return;
    this.status = error?.status ?? 0;
    const trailers = error === undefined ? OK : trailersOf(error);
    this.#expectClient();
    this.#stream.end(this.#stream.hasResponded ? trailers : { ...RESPONSE_HEADERS, ...trailers });
  }

  destroy(): void {
    this.#stream.reset();
  }

  async #sendInChunks(type: protobuf.Type, { message }: LongResponse): Promise<void> {
    const { length, chunks } = encodeLong(type, message);
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(length, 1);
    if (!this.#stream.hasResponded) this.#stream.respond(RESPONSE_HEADERS);
    this.#stream.write(prefix);
    for await (const chunk of chunks) {
      if (this.isOver) return;
      this.#stream.write(chunk);
      await this.drained();
    }
  }

  #expectClient(): void {
    this.#dueAt = performance.now() + GRPC_LIMITS.stallMillis;
  }

  /** Appends the messages that a chunk completes. */
  #split(chunk: Buffer, messages: Buffer[]): void {
    for (let rest = chunk; rest.length > 0;) {
      const end =
        this.#partial === null && rest.length >= PREFIX_BYTES
          ? PREFIX_BYTES + lengthOf(rest)
          : Number.POSITIVE_INFINITY;
      if (end <= rest.length) messages.push(rest.subarray(PREFIX_BYTES, end));
      if (end === rest.length) return;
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
        free: length > SMALL_BYTES ? takeBytes(this.#heldBytes, this.address, length) : ignore,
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

function trailersOf({ status, message }: GrpcError): OutgoingHttpHeaders {
  const text = percentEncoded(message.slice(0, ERROR_CHARACTERS_MAX));
  return { "grpc-status": `${status}`, "grpc-message": text };
}

function percentEncoded(text: string): string {
  return text.replaceAll(/[^ -$&-~]+/g, (part) => Buffer.from(part).toString("hex").replaceAll(/../g, "%$&"));
}

function ignore(): void {}
