import { constants, type ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import { ConnectionLimit } from "../../http/connection-limit.ts";
import type { RefusalLog } from "../../http/refusal-log.ts";
import { refuseSurplus } from "../../http/refuse-connection.ts";

interface Connection {
  /** Absent for HTTP/1.1. */
  readonly session: ServerHttp2Session | undefined;
  requests: number;
}

/** The connections of etcd's port. At the limit, {@link ConnectionLimit} chooses the one that is closed. */
export class PortConnections {
  readonly #connections = new Map<Socket, Connection>();
  readonly #limit: ConnectionLimit<Socket>;
  #newest: Socket | undefined;

  constructor(connectionsMax: number, refused: RefusalLog | undefined) {
    const reason = `etcd's port has reached its limit of ${connectionsMax} connections (--requests-max, or the open-file limit)`;
    const close = (socket: Socket): void => {
      refused?.(socket.remoteAddress, `a connection is closed, because ${reason}`);
      this.#closeSurplus(socket, reason);
    };
    this.#limit = new ConnectionLimit<Socket>(connectionsMax, () => true, close);
  }

  /** Takes a connection. Returns false if the connection only gets a refusal. */
  add(socket: Socket, session?: ServerHttp2Session): boolean {
    this.#connections.set(socket, { session, requests: 0 });
    socket.once("close", () => this.#connections.delete(socket));
    this.#newest = socket;
    this.#limit.add(socket);
    this.#limit.markIdle(socket);
    return this.#connections.has(socket);
  }

  /** Called with 1 when a request begins, and with -1 when it ends. */
  count(socket: Socket, change: 1 | -1): void {
    const connection = this.#connections.get(socket);
    if (connection === undefined) return;
    if (connection.requests === 0) this.#limit.markBusy(socket);
    connection.requests += change;
    if (connection.requests === 0) this.#limit.markIdle(socket);
  }

  /** Lets each connection of HTTP/2 end after its last response. */
  close(): void {
    for (const { session } of this.#connections.values()) session?.close();
  }

  destroy(): void {
    for (const socket of this.#connections.keys()) socket.destroy();
  }

  /** A refused connection counts as a handshake until it ends. An older one must free its descriptor now. */
  #closeSurplus(socket: Socket, reason: string): void {
    const session = this.#connections.get(socket)?.session;
    this.#connections.delete(socket);
    if (session?.destroyed === false)
      session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from(reason));
    if (socket !== this.#newest) {
      session?.destroy();
      process.nextTick(() => socket.destroy());
    } else if (session === undefined) refuseSurplus(socket, reason);
    else session.close();
  }
}
