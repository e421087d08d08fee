import type { IncomingMessage, OutgoingHttpHeaders, Server, ServerResponse } from "node:http";
import { type Duplex, finished, type Writable } from "node:stream";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { RELAY_SOCKET } from "@destiny/core/wire/clients/relayed";
import type { Address } from "@destiny/signer/connection/address";
import { listen } from "@destiny/system/network/listen";
import { hasSlowBody } from "./attachments/slow-bodies.ts";
import { Acceptor } from "./http/acceptor.ts";
import { type Answer, errorAnswer } from "./http/answer.ts";
import type { BearerToken } from "./http/bearer-token.ts";
import { refuseConditions } from "./http/conditions.ts";
import { ConnectionLimit, type LimitedSocket } from "./http/connection-limit.ts";
import { CrossOrigin } from "./http/cross-origin.ts";
import { resumeLater } from "./http/event-source.ts";
import type { GatewayTls } from "./http/gateway-tls.ts";
import { HostCheck, type HostOptions } from "./http/host-check.ts";
import { HttpError, httpErrorOf } from "./http/http-error.ts";
import { createHttpServer, refuseLongHeaders } from "./http/http-server.ts";
import { DropPacer, LoadLimit } from "./http/load-limit.ts";
import type { RefusalLog } from "./http/refusal-log.ts";
import {
  DOWNLOAD_HEADER_BYTES_MAX,
  refuseBytes,
  refuseTunnel,
  refuseUpgrade,
} from "./http/refuse-connection.ts";
import { addressOf, TrustedProxies } from "./http/trusted-proxies.ts";
import { offeredBytes } from "./http/web-socket.ts";
import { touchesData } from "./routes.ts";

/** Resource limits and timeouts of the gateway. */
export interface GatewayLimits {
  readonly connectionsMax: number;
  /** The TLS handshakes beside the connections; by default as many. */
  readonly handshakesMax?: number;
  /** The most requests of one address that are handled at once. Further requests get status 503. */
  readonly commandsMax: number;
  /** Maximum time to receive a request, from its first byte to its last. */
  readonly requestTimeoutMillis: number;
}

/** Configuration and callbacks of an {@link HttpGateway}. */
export interface GatewayOptions extends HostOptions {
  /** Port 0 takes any free one. */
  readonly listen: Address;
  /** The setting of `replica.json` or the flag that `listen` came from, for error messages. */
  readonly setting: "listen.http" | "listen.status" | "--listen" | "--listen-metrics-urls";
  /** The token that requests for data must have. */
  readonly token?: BearerToken | undefined;
  /** Whether a request for data passes without the token. */
  readonly needsNoToken?: ((request: IncomingMessage) => boolean) | undefined;
  /** The addresses and networks of the proxies whose `X-Forwarded-For` names the caller. */
  readonly trustedProxies?: readonly string[] | undefined;
  /** With this, the port serves only HTTPS. */
  readonly tls?: GatewayTls | undefined;
  /** Answers a request. May throw or reject with an {@link HttpError} or an error of the client library. */
  readonly answer: (request: IncomingMessage) => Promise<Answer>;
  /**
   * Whether `answer` obeys the `If-Match` and `If-None-Match` of a request. All other conditions are refused.
   */
  readonly takesEntityTags?: (request: IncomingMessage) => boolean;
  readonly limits: GatewayLimits;
  /** Called once for each response, with the time taken to produce it. */
  readonly answered: (method: string, status: number, seconds: number) => void;
  readonly refused?: RefusalLog;
  /** Receives errors that have no HTTP mapping. The client gets a 500 without details. */
  readonly unexpected: (error: unknown) => void;
}

/** The longest time from the first byte of an HTTP request to its last. */
export const REQUEST_TIMEOUT_MILLIS = 30_000;
/** How long commands under way may take to finish once the gateway closes. */
const CLOSING_MILLIS = 2_000;
const SUPPORTED_METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "PUT", "POST", "DELETE"]);

/**
 * The HTTP server of the gateway and of the status listener. A request passes the host check, the
 * cross-origin check, the check of its token, the refusal of conditional headers and a load limit, and then
 * goes to `options.answer`. An error in any of these steps becomes a JSON error response.
 */
export class HttpGateway {
  readonly #options: GatewayOptions;
  readonly #server: Server;
  readonly #acceptor: Acceptor | undefined;
  /** Absent with TLS: a browser refuses the certificate under a rebound name. */
  readonly #hostCheck: HostCheck | undefined;
  readonly #connections: ConnectionLimit<Duplex>;
  readonly #crossOrigin: CrossOrigin;
  readonly #proxies: TrustedProxies | undefined;
  readonly #webSockets = new Set<Duplex>();
  /** The last response of each connection. */
  readonly #responses = new WeakMap<Duplex, ServerResponse>();
  /** Responses that stay open until their clients go. */
  readonly #streams = new Set<ServerResponse>();
  /**
   * Requests for data and all others are limited separately, so that an overloaded replica still reports its
   * status.
   */
  readonly #dataLoad: LoadLimit;
  readonly #otherLoad: LoadLimit;
  readonly #dropPacer = new DropPacer();
  #port = 0;
  #closing = false;

  private constructor(options: GatewayOptions) {
    this.#options = options;
    this.#dataLoad = new LoadLimit(options.limits.commandsMax);
    this.#otherLoad = new LoadLimit(options.limits.commandsMax);
    const { tls, limits } = options;
    const http1 = (socket: Duplex): boolean => this.#server.emit("connection", socket);
    this.#acceptor =
      tls && new Acceptor({ tls, handshakesMax: limits.handshakesMax ?? limits.connectionsMax, http1 });
    this.#hostCheck = tls === undefined ? new HostCheck(options) : undefined;
    this.#crossOrigin = new CrossOrigin(options.origins);
    this.#proxies = options.trustedProxies && new TrustedProxies(options.trustedProxies);
    this.#server = createHttpServer(
      limits.requestTimeoutMillis,
      (request, response) => void this.#onRequest(request, response),
      DOWNLOAD_HEADER_BYTES_MAX,
    );
    this.#connections = new ConnectionLimit<Duplex>(
      options.limits.connectionsMax,
      (socket) => this.#responses.has(socket),
      (socket) => this.#closeSurplus(socket),
    );
    this.#server.on("connection", (socket) => this.#connections.add(socket));
    this.#server.on("clientError", (error, socket) => this.#onClientError(error, socket));
    this.#server.on("connect", (_request, socket) => refuseTunnel(socket));
    this.#server.on("upgrade", (request, socket, head) => void this.#onUpgrade(request, socket, head));
  }

  /** Listens. Throws {@link ConfigurationError} if it cannot. */
  static async open(options: GatewayOptions): Promise<HttpGateway> {
    const gateway = new HttpGateway(options);
    await gateway.#listen();
    return gateway;
  }

  /** The port that we listen on. */
  get port(): number {
    return this.#port;
  }

  /** Stops listening, gives pending requests {@link CLOSING_MILLIS} to finish, and closes all connections. */
  async close(): Promise<void> {
    this.#closing = true;
    const closed = Promise.all([
      this.#acceptor?.close(),
      new Promise((resolve) => this.#server.close(resolve)),
    ]);
    for (const response of this.#streams) response.end();
    for (const socket of this.#webSockets) socket.destroy();
    this.#server.closeIdleConnections();
    const late = setTimeout(() => this.#server.closeAllConnections(), CLOSING_MILLIS);
    await closed;
    clearTimeout(late);
  }

  async #listen(): Promise<void> {
    const { setting, listen: address } = this.#options;
    const listener = this.#acceptor?.server ?? this.#server;
    try {
      this.#port = await listen(listener, address);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const place = setting.startsWith("--") ? setting : `"${setting}" in replica.json`;
      throw new ConfigurationError(
        `the HTTP server cannot listen on ${address.host}:${address.port} (${code ?? message}): ` +
          `change ${place}, or stop the process that has the port`,
      );
    }
    listener.on("error", this.#options.unexpected);
    if (listener !== this.#server) this.#server.emit("listening");
  }

  async #onRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const started = performance.now();
    response.on("error", ignoreError);
    this.#trackResponse(request.socket, response);
    const answer = await this.#answer(request);
    response.writeHead(answer.status, this.#headersOf(request, answer));
    if (answer.stream === undefined) this.#end(request, response, answer.body);
    else this.#stream(response, answer);
    const { method = "" } = request;
    const seconds = (performance.now() - started) / 1_000;
    this.#options.answered(SUPPORTED_METHODS.has(method) ? method : "other", answer.status, seconds);
  }

  #closeSurplus(socket: LimitedSocket): void {
    const { setting, limits, refused } = this.#options;
    const source = setting.startsWith("--") ? "--requests-max" : "limits.httpConnectionsMax";
    refused?.(
      socket.remoteAddress,
      `a connection is closed, because the port of ${setting} has reached its limit of ${limits.connectionsMax} connections (${source}, or the open-file limit)`,
    );
    socket.destroy();
  }

  #trackResponse(socket: Duplex, response: ServerResponse): void {
    this.#responses.set(socket, response);
    this.#connections.markBusy(socket);
    response.on("finish", () => {
      if (this.#responses.get(socket) === response) this.#connections.markIdle(socket);
    });
  }

  /**
   * Begins a stream once its response has the connection. Node reports no `close` for a response that is
   * pipelined behind another, or whose connection has ended already, so a stream that began there would never
   * be released.
   */
  #stream(response: ServerResponse, answer: Answer): void {
    if (response.socket === null) {
      // Begin in a microtask, because Node sends the response's buffered bytes only after the `socket` event.
      response.once("socket", () => queueMicrotask(() => this.#stream(response, answer)));
      return;
    }
    if (response.socket.destroyed) return;
    this.#streams.add(response);
    response.once("close", () => this.#streams.delete(response));
    if (answer.hasOwnLimit) this.#connections.forget(response.socket);
    response.flushHeaders();
    answer.stream?.(response);
    this.#endWithToken(response.req, response);
  }

  #tokenFor(request: IncomingMessage): BearerToken | undefined {
    const { token, needsNoToken } = this.#options;
    return token === undefined || needsNoToken?.(request) ? undefined : token;
  }

  /** Destroys a stream when the token of its request is no longer accepted. */
  #endWithToken(request: IncomingMessage, stream: Writable): void {
    const token = this.#tokenFor(request);
    if (token === undefined || !touchesData(request)) return;
    stream.once(
      "close",
      token.onRevoked(request.headers.authorization ?? "", () => stream.destroy()),
    );
  }

  /** The handshake of a WebSocket passes the same checks as any request. */
  async #onUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    const started = performance.now();
    socket.on("error", ignoreError);
    if (this.#responses.get(socket)?.writableFinished === false) return void socket.destroy();
    const token = offeredBytes(request, RELAY_SOCKET.tokenPrefix);
    if (token !== undefined) request.headers.authorization = `Bearer ${token}`;
    const answer = await this.#answer(request);
    this.#options.answered("GET", answer.status, (performance.now() - started) / 1_000);
    if (this.#closing || socket.destroyed) return void socket.destroy();
    if (answer.upgrade === undefined) return refuseUpgrade(socket, answer);

    this.#connections.forget(socket);
    this.#webSockets.add(socket);
    socket.once("close", () => this.#webSockets.delete(socket));
    answer.upgrade(socket, head);
    this.#endWithToken(request, socket);
  }

  async #answer(request: IncomingMessage): Promise<Answer> {
    let release: (() => void) | undefined;
    try {
      refuseLongHeaders(request);
      this.#proxies?.identify(request);
      if (!this.#crossOrigin.isListed(request)) this.#hostCheck?.check(request);
      if (isPreflight(request))
        return { status: 204, headers: this.#crossOrigin.preflight(request), body: "" };
      release = this.#admit(request);
      return await this.#options.answer(request);
    } catch (error) {
      return this.#errorResponse(request, error);
    } finally {
      release?.();
    }
  }

  /**
   * Throws an {@link HttpError} for a request that is refused. Returns the function that ends the request's
   * count against the load limit.
   */
  #admit(request: IncomingMessage): () => void {
    const isData = touchesData(request);
    if (isData) {
      this.#crossOrigin.check(request);
      this.#tokenFor(request)?.check(request.headers.authorization);
    }
    refuseConditions(request, this.#options.takesEntityTags?.(request));
    return (isData ? this.#dataLoad : this.#otherLoad).admit(request, addressOf(request));
  }

  #headersOf(
    request: IncomingMessage,
    { status, headers: own, body, stream, hasOwnLimit }: Answer,
  ): OutgoingHttpHeaders {
    const headers: OutgoingHttpHeaders = { "X-Content-Type-Options": "nosniff", "Cache-Control": "no-store" };
    Object.assign(headers, own, this.#crossOrigin.headers(request, own["Vary"]));
    if (this.#closing || hasOwnLimit) headers["Connection"] = "close";
    if (status !== 204 && status !== 304 && stream === undefined)
      headers["Content-Length"] = Buffer.byteLength(body);
    return headers;
  }

  /**
   * Sends the body at once, and ends the response when all of the request has come. Many clients read only
   * after they have sent everything, and a connection that is closed with bytes unread is reset: the answer
   * would be lost.
   */
  #end(request: IncomingMessage, response: ServerResponse, body: Uint8Array | string): void {
    if (request.complete) {
      response.end(body);
      return;
    }
    response.flushHeaders();
    response.write(body);
    const drop = (): void => void finished(request.resume(), () => response.end());
    const delay = this.#dropPacer.delay(request, performance.now());
    if (delay === 0) drop();
    else setTimeout(drop, delay).unref();
  }

  #errorResponse(request: IncomingMessage, error: unknown): Answer {
    const known = httpErrorOf(error);
    if (known === undefined) this.#options.unexpected(error);
    const told = known ?? new HttpError(500, "internal", "The gateway failed.");
    return resumeLater(request, told) ?? errorAnswer(told);
  }

  #onClientError(error: NodeJS.ErrnoException, socket: Duplex): void {
    if (error.code === "ERR_HTTP_REQUEST_TIMEOUT" && hasSlowBody(socket)) return;
    const response = this.#responses.get(socket);
    const midway = response?.headersSent === true && !response.writableFinished;
    // An error response was already sent. Further input is read and discarded.
    if (socket.writableEnded && !midway) return;
    if (error.code === "ECONNRESET" || !socket.writable || midway) socket.destroy();
    else refuseBytes(error, socket);
  }
}

function isPreflight({ method, headers }: IncomingMessage): boolean {
  return method === "OPTIONS" && headers["access-control-request-method"] !== undefined;
}

/** An error of a response means that the user went away. */
function ignoreError(): void {}
