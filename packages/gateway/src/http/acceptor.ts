import { createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer, type TLSSocket, type TlsOptions } from "node:tls";
import { ConnectionLimit } from "./connection-limit.ts";
import type { GatewayTls } from "./gateway-tls.ts";
import { refusePlainHttp } from "./refuse-connection.ts";

/**
 * The longest time from the start of a connection to the end of its TLS handshake, or without TLS to its
 * first bytes.
 */
export const HANDSHAKE_MILLIS = 10_000;
/**
 * The system probes a silent connection after this time, so that a client that has vanished loses its
 * watches.
 */
const PROBE_MILLIS = 60_000;
const TLS_HANDSHAKE_RECORD = 0x16;
/** HTTP/2 begins with these letters, and no method of HTTP/1.1 does. */
const HTTP2_START = "PRI";

const REASONS_BY_CODE: readonly (readonly [RegExp, string])[] = [
  [/DID_NOT_RETURN_A_CERTIFICATE/, "the client has sent no certificate"],
  [/ALERT_.*(UNKNOWN_CA|CERTIFICATE)/, "the client does not accept the gateway's certificate"],
  [/UNSUPPORTED_PROTOCOL/, "the client offers neither TLS 1.2 nor 1.3"],
  [/^ECONNRESET/, "the client has left the handshake, and may not accept the gateway's certificate"],
];

/**
 * Takes a connection. Returns false if it only sends a refusal: the limits of handshakes then still apply.
 */
type Serve = (socket: Socket) => boolean;

export interface AcceptorOptions {
  readonly tls?: GatewayTls | undefined;
  /** Above this many handshakes, the address with the most loses its oldest. */
  readonly handshakesMax: number;
  readonly http1: Serve;
  readonly http2?: { readonly serve: Serve; readonly refusePlain: (socket: Socket) => void };
}

/**
 * Accepts the connections of a port, does their TLS handshakes, and passes each to the server for its version
 * of HTTP.
 */
export class Acceptor {
  /** The caller makes this server listen. */
  readonly server: Server;
  readonly #options: AcceptorOptions;
  readonly #limit: ConnectionLimit<Socket>;
  /** The TCP connections that no server has taken yet, with their timeouts. */
  readonly #pending = new Map<Socket, NodeJS.Timeout>();
  readonly #tlsServers = new WeakMap<TlsOptions, Server>();

  constructor(options: AcceptorOptions) {
    this.#options = options;
    this.#limit = new ConnectionLimit<Socket>(options.handshakesMax, () => false);
    const tcp = { noDelay: true, keepAlive: true, keepAliveInitialDelay: PROBE_MILLIS };
    this.server = createServer(tcp, (socket) => this.#accept(socket));
  }

  /** Stops listening and ends all handshakes. Resolves when the servers have closed their connections too. */
  close(): Promise<unknown> {
    for (const socket of this.#pending.keys()) socket.destroy();
    return new Promise((resolve) => this.server.close(resolve));
  }

  #accept(socket: Socket): void {
    const end = (): void => void socket.destroy();
    this.#pending.set(socket, setTimeout(end, HANDSHAKE_MILLIS));
    socket.on("error", end).once("close", () => this.#release(socket));
    this.#limit.add(socket);
    let start = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      start = Buffer.concat([start, chunk]);
      if (start.length < HTTP2_START.length) return;
      socket.off("data", onData).pause().unshift(start);
      this.#route(socket, start);
    };
    socket.on("data", onData);
  }

  #route(socket: Socket, start: Buffer): void {
    const { tls, http2 } = this.#options;
    const isHttp2 = start.toString("latin1", 0, HTTP2_START.length) === HTTP2_START;
    if (tls === undefined) this.#serve(socket, socket, isHttp2);
    else if (start[0] === TLS_HANDSHAKE_RECORD) this.#tlsServer(tls).emit("connection", socket);
    else {
      tls.logRefusal(socket.remoteAddress, "the client does not use TLS");
      if (isHttp2 && http2 !== undefined) http2.refusePlain(socket);
      else refusePlainHttp(socket);
    }
  }

  #serve(socket: Socket, tcp: Socket, isHttp2: boolean): void {
    const { http1, http2 } = this.#options;
    const isTaken = isHttp2 && http2 !== undefined ? http2.serve(socket) : http1(socket.resume());
    if (isTaken) this.#release(tcp);
  }

  #release(tcp: Socket): void {
    clearTimeout(this.#pending.get(tcp));
    this.#pending.delete(tcp);
    this.#limit.forget(tcp);
  }

  /** A TLS server with the present certificates. It does not listen. */
  #tlsServer(tls: GatewayTls): Server {
    const { options } = tls;
    const known = this.#tlsServers.get(options);
    if (known !== undefined) return known;
    const protocols = [...(this.#options.http2 === undefined ? [] : ["h2"]), "http/1.1", "http/1.0"];
    const server = createTlsServer({ ...options, ALPNProtocols: protocols }, (socket) => {
      socket.on("error", () => socket.destroy());
      if (tls.admit(socket, options)) this.#serve(socket, tcpOf(socket), socket.alpnProtocol === "h2");
      else socket.destroy();
    });
    server.on("tlsClientError", (error: NodeJS.ErrnoException, socket: TLSSocket) => {
      const verdict = socket.authorizationError;
      const code = String(verdict ?? error.code);
      const reason = verdict
        ? "OpenSSL does not accept the client's certificate under --trusted-ca-file"
        : (REASONS_BY_CODE.find(([codes]) => codes.test(code))?.[1] ?? "the TLS handshake has failed");
      tls.logRefusal(tcpOf(socket).remoteAddress, `${reason} (${code})`);
      socket.destroy();
    });
    this.#tlsServers.set(options, server);
    return server;
  }
}

/**
 * The TCP connection under a TLS socket. Node has no public way to it, and a refused TLS socket no longer
 * knows its addresses.
 */
function tcpOf(socket: TLSSocket): Socket {
  return Reflect.get(socket, "_parent") ?? socket;
}
