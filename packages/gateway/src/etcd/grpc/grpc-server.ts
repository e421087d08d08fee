import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Address } from "@destiny/signer/connection/address";
import { listen } from "@destiny/system/network/listen";
import { Acceptor } from "../../http/acceptor.ts";
import { AddressQuotas } from "../../http/address-quotas.ts";
import type { GatewayTls } from "../../http/gateway-tls.ts";
import { createHttpServer } from "../../http/http-server.ts";
import type { RefusalLog } from "../../http/refusal-log.ts";
import { TLS_ADVICE } from "../../http/refuse-connection.ts";
import type { Call } from "../call.ts";
import { etcdError, GrpcError, grpcErrorOf, Status } from "../errors.ts";
import { http1ObjectsOf } from "../http2/http1-objects.ts";
import { serveHttp2 } from "../http2/http2-session.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { GrpcCall, type MessageTypes } from "./grpc-call.ts";
import { PortConnections } from "./port-connections.ts";

const REFUSED_STREAMS_MAX = 16;

const SWEEP_MILLIS = 1_000;
/** How long unary calls may take to finish once the server closes. */
const CLOSING_MILLIS = 2_000;
/** The limit of handshakes, as a multiple of the limit of calls. */
const HANDSHAKES_PER_CALL = 4;

/** The requests of a streaming call, and the way to respond. */
export interface CallStream<Request> {
  readonly call: Call;
  readonly requests: AsyncIterable<Request>;
  /** Returns a promise for a `LongResponse`. Nothing else may be sent until that promise resolves. */
  send(response: object): Promise<void> | undefined;
}

/**
 * A method. A handler's parameter has the type of the decoded request. A streaming call ends when its handler
 * settles.
 */
export type GrpcMethod = MessageTypes &
  (
    | { readonly unary: (request: never, call: Call) => Promise<object> }
    | { readonly streaming: (stream: CallStream<never>) => Promise<void> }
  );

export interface GrpcServerOptions {
  readonly listen: Address;
  /** Finds the method of a call, or throws the call's refusal. */
  readonly route: (call: GrpcCall) => GrpcMethod;
  /**
   * Serves HTTP/1.1, and requests of HTTP/2 that are not gRPC, which come from `http1ObjectsOf`. The server
   * limits connections and headers. The handler limits its requests, their bodies and their stalls.
   */
  readonly http1?: (request: IncomingMessage, response: ServerResponse) => void;
  /** With this, the port serves only TLS. */
  readonly tls?: GatewayTls | undefined;
  /** The most unary calls of one address at a time. The limits of streams and connections are multiples. */
  readonly callsMax: number;
  /** What the open-file limit allows. */
  readonly room?: { readonly etcd: number; readonly etcdHandshakes: number };
  readonly refused?: RefusalLog;
  /** Receives errors that have no status. The client gets no details. */
  readonly unexpected: (error: unknown) => void;
}

/** A server of gRPC and of other HTTP requests on one port. */
export class GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #acceptor: Acceptor;
  readonly #http1: Server;
  readonly #connections: PortConnections;
  readonly #calls = new Set<GrpcCall>();
  readonly #streamingCalls = new Set<GrpcCall>();
  readonly #quotasMax: Readonly<Record<"calls" | "streams", number>>;
  readonly #quotas: Readonly<Record<"calls" | "streams", AddressQuotas>>;
  readonly #heldBytes = new AddressQuotas(GRPC_LIMITS.heldBytesMax);
  #sweeper: NodeJS.Timeout | undefined;
  #port = 0;

  private constructor(options: GrpcServerOptions) {
    this.#options = options;
    const { callsMax: calls, room, refused } = options;
    const streams = GRPC_LIMITS.streamsPerCall * calls;
    this.#quotasMax = { calls, streams };
    this.#quotas = { calls: new AddressQuotas(calls), streams: new AddressQuotas(streams) };
    const connectionsMax = Math.min(GRPC_LIMITS.connectionsPerCall * calls, room?.etcd ?? Infinity);
    this.#connections = new PortConnections(connectionsMax, refused);
    this.#http1 = createHttpServer(GRPC_LIMITS.stallMillis, (request, response) =>
      this.#onRequest(request, response),
    );
    this.#acceptor = new Acceptor({
      tls: options.tls,
      handshakesMax: Math.min(HANDSHAKES_PER_CALL * calls, room?.etcdHandshakes ?? Infinity),
      http1: (socket) => this.#connections.add(socket) && this.#http1.emit("connection", socket),
      http2: {
        serve: (socket) => this.#serveHttp2(socket),
        refusePlain: (socket) => refusePlainSession(socket, this.#heldBytes),
      },
    });
  }

  /** Listens. Rejects with {@link ConfigurationError} if it cannot. */
  static async open(options: GrpcServerOptions): Promise<GrpcServer> {
    const server = new GrpcServer(options);
    await server.#listen(options.listen);
    return server;
  }

  get port(): number {
    return this.#port;
  }

  /**
   * Stops listening, ends the streaming calls, gives unary calls a moment to finish, and closes all
   * connections.
   */
  async close(): Promise<void> {
    clearInterval(this.#sweeper);
    const closed = this.#acceptor.close();
    this.#http1.close();
    for (const call of this.#streamingCalls) call.end(etcdError("stopped"));
    this.#connections.close();
    await Promise.race([closed, pause(CLOSING_MILLIS, undefined, { ref: false })]);
    this.#connections.destroy();
  }

  async #listen(address: Address): Promise<void> {
    try {
      this.#port = await listen(this.#acceptor.server, address);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      throw new ConfigurationError(
        `the server for etcd's clients cannot listen on ${address.host}:${address.port} (${code ?? message}): ` +
          "change --etcd, or stop the process that has the port",
      );
    }
    this.#acceptor.server.on("error", this.#options.unexpected);
    this.#http1.emit("listening");
    this.#sweeper = setInterval(() => this.#endStalledCalls(), SWEEP_MILLIS).unref();
  }

  #serveHttp2(socket: Socket): boolean {
    const address = socket.remoteAddress ?? "";
    // A client queues calls above this setting without a word, so it is above the limits that refuse.
    const streamsMax = this.#quotasMax.calls + this.#quotasMax.streams + 100;
    const session = serveHttp2(socket, streamsMax, this.#heldBytes, (stream) =>
      isGrpc(stream.headers) ? this.#onCall(stream, address) : this.#onRequest(...http1ObjectsOf(stream)),
    );
    return this.#connections.add(socket, session);
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    this.#connections.count(socket, 1);
    response.once("close", () => this.#connections.count(socket, -1));
    // An error of a response means that the client has gone.
    response.on("error", () => undefined);
    try {
      if (this.#options.http1 === undefined) response.writeHead(415).end();
      else this.#options.http1(request, response);
    } catch (error) {
      this.#options.unexpected(error);
      response.destroy();
    }
  }

  #onCall(stream: Http2Stream, address: string): void {
    const call = new GrpcCall(stream, address, this.#heldBytes);
    this.#calls.add(call);
    const { socket } = stream;
    this.#connections.count(socket, 1);
    stream.onClose(() => {
      this.#calls.delete(call);
      this.#connections.count(socket, -1);
    });
    void this.#serve(call);
  }

  /**
   * A call counts until its work is done and its stream has closed, so a client gains no room by cancelling
   * calls or by reading nothing.
   */
  async #serve(call: GrpcCall): Promise<void> {
    let free: (() => void) | undefined;
    try {
      const method = this.#options.route(call);
      free = this.#take("streaming" in method ? "streams" : "calls", call);
      if ("streaming" in method) return await this.#serveStream(call, method);
      const request = await call.receiveOne(method.request);
      await call.respond(method.response, await method.unary(request as never, call));
    } catch (error) {
      const known = grpcErrorOf(error);
      if (known === undefined) this.#options.unexpected(error);
      call.end(known ?? new GrpcError(Status.Internal, "the gateway failed"));
    } finally {
      if (free !== undefined) call.onClose(free);
    }
  }

  async #serveStream(call: GrpcCall, method: Extract<GrpcMethod, { streaming: unknown }>): Promise<void> {
    this.#streamingCalls.add(call);
    try {
      const requests = call.receiveAll(method.request) as AsyncIterable<never>;
      await method.streaming({ call, requests, send: (response) => call.send(method.response, response) });
      call.end();
    } finally {
      this.#streamingCalls.delete(call);
    }
  }

  #take(kind: "calls" | "streams", { address }: GrpcCall): () => void {
    if (this.#quotas[kind].hasRoom(address)) return this.#quotas[kind].take(address);
    const reason = `this address has reached its share of ${this.#quotasMax[kind]} ${kind} (--requests-max)`;
    this.#options.refused?.(address, `a call is refused, because ${reason}`);
    throw etcdError("busy", reason);
  }

  #endStalledCalls(): void {
    const now = performance.now();
    for (const call of this.#calls) if (call.hasStalled(now)) call.destroy();
  }
}

/** Whether a request of HTTP/2 is a call of gRPC. */
function isGrpc(headers: IncomingHttpHeaders): boolean {
  return (
    headers[":method"] === "POST" && /^application\/grpc(\+proto|;|$)/i.test(headers["content-type"] ?? "")
  );
}

/**
 * Tells a client without TLS what to do. The advice is a call's status, because gRPC's clients retry a closed
 * connection silently.
 */
function refusePlainSession(socket: Socket, heldBytes: AddressQuotas): void {
  const onStream = (stream: Http2Stream): void => {
    const status = { "grpc-status": `${Status.FailedPrecondition}`, "grpc-message": TLS_ADVICE };
    const head: Record<string, string> = isGrpc(stream.headers)
      ? { ":status": "200", "content-type": "application/grpc" }
      : { ":status": "400" };
    stream.end({ ...head, ...status });
  };
  serveHttp2(socket, REFUSED_STREAMS_MAX, heldBytes, onStream);
}
