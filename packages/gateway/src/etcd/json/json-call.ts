import type { IncomingMessage, ServerResponse } from "node:http";
import type { IncomingHttpHeaders } from "node:http2";
import { http } from "@destiny/system/network/http";
import type protobuf from "protobufjs";
import type { AddressQuotas } from "../../http/address-quotas.ts";
import { HttpError } from "../../http/http-error.ts";
import { readBody } from "../../http/read-body.ts";
import { destroyWhenStalled } from "../../http/stall.ts";
import { type Call, firstOf, takeBytes } from "../call.ts";
import { etcdError, GrpcError, Status } from "../errors.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { LongResponse } from "../long-response.ts";
import { errorBodyOf, jsonOf, jsonPiecesOf } from "./json-codec.ts";
import { ObjectSplitter } from "./object-splitter.ts";

/** Base64 makes the largest request a third longer, and the names of fields add to that. */
const BODY_BYTES_MAX = 2 * GRPC_LIMITS.messageBytesMax;
/** The status of HTTP for a status of gRPC, if it is not 500. */
const HTTP_STATUS: Readonly<Record<number, number>> = {
  [Status.InvalidArgument]: 400,
  [Status.NotFound]: 404,
  [Status.PermissionDenied]: 403,
  [Status.ResourceExhausted]: 429,
  [Status.FailedPrecondition]: 400,
  [Status.OutOfRange]: 400,
  [Status.Unimplemented]: 501,
  [Status.Unavailable]: 503,
  [Status.Unauthenticated]: 401,
};

/**
 * One request to etcd's port that is not gRPC, over HTTP/1.1 or HTTP/2. Once the call is over, all methods
 * that write do nothing.
 */
export class JsonCall implements Call {
  readonly headers: IncomingHttpHeaders;
  readonly address: string;
  readonly localAddress: Call["localAddress"];
  readonly requiresLeader: boolean;
  /** Whether the method streams its responses. Such a method has another form of errors. */
  isStreaming = false;
  status: number | undefined;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #heldBytes: AddressQuotas;
  readonly #closeListeners: (() => void)[] = [];
  #isClosed = false;
  #needsDrain = false;
  /** Whether a long response of a streaming call is partly sent. */
  #isMidway = false;
  #stallTimer: NodeJS.Timeout | undefined;
  #drained: Promise<void> | undefined;

  constructor(request: IncomingMessage, response: ServerResponse, heldBytes: AddressQuotas) {
    const { headers, socket } = request;
    const token = firstOf(headers["grpc-metadata-token"]);
    this.headers = { ":authority": headers.host, authorization: headers.authorization, token };
    this.address = socket.remoteAddress ?? "";
    this.localAddress = { host: socket.localAddress ?? "", port: socket.localPort ?? 0 };
    this.requiresLeader = firstOf(headers["grpc-metadata-hasleader"]) === "true";
    this.#request = request;
    this.#response = response;
    this.#heldBytes = heldBytes;
    response.setHeader("Content-Type", "application/json");
    response.on("drain", () => {
      this.#needsDrain = false;
    });
    response.on("close", () => {
      this.#isClosed = true;
      clearTimeout(this.#stallTimer);
      for (const listener of this.#closeListeners.splice(0)) listener();
    });
  }

  get isOver(): boolean {
    const { destroyed, closed } = this.#response;
    return this.#isClosed || destroyed || closed || this.#response.writableEnded;
  }

  /** Whether the client may wait for responses before it ends its body. */
  get isDuplex(): boolean {
    const { httpVersionMajor, headers } = this.#request;
    return this.isStreaming && httpVersionMajor === 2 && headers["content-length"] === undefined;
  }

  onClose(listener: () => void): void {
    if (this.#isClosed) listener();
    else this.#closeListeners.push(listener);
  }

  hold(bytes: number): void {
    this.onClose(takeBytes(this.#heldBytes, this.address, bytes));
  }

  /** Resolves with the whole body. Rejects with a {@link GrpcError}. */
  async receive(): Promise<string> {
    const declared = Number(this.#request.headers["content-length"] ?? BODY_BYTES_MAX);
    const free = takeBytes(this.#heldBytes, this.address, Math.min(declared, BODY_BYTES_MAX));
    this.#expectClient();
    try {
      const body = await readBody(this.#request, BODY_BYTES_MAX);
      if (this.isOver) throw new GrpcError(Status.InvalidArgument, "the request is incomplete");
      this.onClose(this.#heldBytes.take(this.address, body.length));
      return new TextDecoder().decode(body);
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      throw error.status === 413
        ? etcdError("too large")
        : new GrpcError(Status.InvalidArgument, error.message);
    } finally {
      free();
      if (!this.isOver) clearTimeout(this.#stallTimer);
    }
  }

  /** Yields each object of the body when it has arrived. Throws a {@link GrpcError}. */
  async *receiveEach(): AsyncGenerator<string> {
    const splitter = new ObjectSplitter();
    const parts = this.#request.setEncoding("utf8").iterator({ destroyOnReturn: false });
    try {
      while (!this.isOver) {
        if (splitter.rest.length > BODY_BYTES_MAX) throw etcdError("too large");
        const free = takeBytes(this.#heldBytes, this.address, splitter.rest.length);
        const next = await parts
          .next()
          .catch(() => undefined)
          .finally(free);
        if (next === undefined || next.done === true) break;
        yield* splitter.split(next.value);
      }
      yield splitter.rest;
    } finally {
      // A stream with an unread body would not close.
      await parts.return?.();
      this.#request.resume();
    }
  }

  /** Sends one response of a streaming call. It is one chunk, because etcd3gw parses each chunk alone. */
  send(type: protobuf.Type, message: object): Promise<void> | undefined {
    if (message instanceof LongResponse) return this.#sendLong(type, message);
    this.#write(`{"result":${jsonOf(type, message)}}\n`);
    return undefined;
  }

  /** Node would make a chunk of each piece, so this method measures the pieces and frames the chunk itself. */
  async #sendLong(type: protobuf.Type, { message }: LongResponse): Promise<void> {
    const { chunkedEncoding: isChunked } = this.#response;
    let start = '{"result":';
    let end = "}\n";
    if (isChunked) {
      let bytes = start.length + end.length;
      for await (const piece of jsonPiecesOf(type, message)) bytes += Buffer.byteLength(piece);
      start = `${bytes.toString(16)}\r\n${start}`;
      end = `${end}\r\n`;
    }
    this.#isMidway = true;
    // Node collects the writes of one tick into one chunk, and must send that before the framing changes.
    while (isChunked && this.#response.writableCorked > 0) this.#response.uncork();
    this.#response.chunkedEncoding = false;
    this.#write(start);
    await this.#writePieces(type, message);
    this.#write(end);
    this.#isMidway = false;
    this.#response.chunkedEncoding = isChunked;
  }

  async #writePieces(type: protobuf.Type, message: object): Promise<void> {
    for await (const piece of jsonPiecesOf(type, message)) {
      if (this.isOver) return;
      this.#write(piece);
      await this.drained();
    }
  }

  #write(text: string): void {
    if (!this.isOver) this.#needsDrain = !this.#response.write(text);
  }

  drained(): Promise<void> | undefined {
    if (this.isOver || !this.#needsDrain) return undefined;
    this.#drained ??= new Promise((resolve) => {
      this.#expectClient();
      const done = (): void => {
        this.#response.off("drain", done).off("close", done);
        if (!this.isOver) clearTimeout(this.#stallTimer);
        this.#drained = undefined;
        resolve();
      };
      this.#response.on("drain", done).on("close", done);
    });
    return this.#drained;
  }

  /** Ends a unary call with its response. */
  async respond(type: protobuf.Type, response: object): Promise<void> {
    if (!(response instanceof LongResponse)) return this.finish(200, jsonOf(type, response));
    await this.#writePieces(type, response.message);
    this.end();
  }

  end(error?: GrpcError): void {
    if (error === undefined) return this.finish(200, "");
    const { status: code, message } = error;
    const status = HTTP_STATUS[code] ?? 500;
    if (!this.isOver) this.status = code;
    if (this.isStreaming && !this.#isMidway) {
      // etcd names the status `code` from 3.6 on. Clients for earlier versions read the other three fields.
      const statuses = `"code":${code},"grpc_code":${code},"http_code":${status},"http_status":"${http.STATUS_CODES[status]}"`;
      this.finish(status, `{"error":{${statuses},"message":${JSON.stringify(message)}}}\n`);
    } else if (!this.#response.headersSent) this.finish(status, errorBodyOf(code, message));
    // A client must not take a part of a long response for the whole.
    else if (!this.isOver) this.#response.destroy(error);
  }

  /** Ends the response with a text. The status counts only if nothing has been sent. */
  finish(status: number, text: string): void {
    if (this.isOver) return;
    this.status ??= 0;
    // The command has executed, so a response is counted and never refused.
    this.onClose(this.#heldBytes.take(this.address, text.length));
    this.#expectClient();
    this.#response.statusCode = status;
    this.#response.end(text);
  }

  #expectClient(): void {
    clearTimeout(this.#stallTimer);
    this.#stallTimer = destroyWhenStalled(this.#response, GRPC_LIMITS.stallMillis);
  }
}
