import { sourceOf } from "@destiny/system/network/source";

/** The part of a socket that {@link ConnectionLimit} uses. */
export interface LimitedSocket {
  readonly remoteAddress?: string | undefined;
  readonly destroyed: boolean;
  destroy(): void;
  once(event: "close", listener: () => void): void;
}

/**
 * Limits the connections of an HTTP server. One address, such as a proxy's, may have all of them. Above the
 * limit a connection is closed, so that neither idle connections nor one address can lock anybody out.
 */
export class ConnectionLimit<Socket extends LimitedSocket> {
  readonly #connectionsMax: number;
  readonly #hasHadRequest: (socket: Socket) => boolean;
  readonly #close: (socket: Socket) => void;
  readonly #sources = new Map<Socket, string>();
  /** The connections of each IPv4 address or IPv6 network, oldest first. */
  readonly #socketsBySource = new Map<string, Set<Socket>>();
  /** The connections whose requests are all answered, in the order in which they became idle. */
  readonly #idle = new Set<Socket>();

  constructor(
    connectionsMax: number,
    hasHadRequest: (socket: Socket) => boolean,
    close = (socket: Socket): void => socket.destroy(),
  ) {
    this.#close = close;
    this.#connectionsMax = connectionsMax;
    this.#hasHadRequest = hasHadRequest;
  }

  /** Takes a new connection. Above the limit, closes this connection or another. */
  add(socket: Socket): void {
    const source = sourceOf(socket.remoteAddress ?? "");
    const own = (this.#socketsBySource.get(source) ?? new Set()).add(socket);
    this.#socketsBySource.set(source, own);
    this.#sources.set(socket, source);
    socket.once("close", () => this.forget(socket));
    if (this.#sources.size <= this.#connectionsMax) return;
    const surplus = this.#surplus(own) ?? socket;
    this.forget(surplus);
    this.#close(surplus);
  }

  /** Called when a request has arrived on the connection, which must then not be closed as idle. */
  markBusy(socket: Socket): void {
    this.#idle.delete(socket);
  }

  /** Called when all requests of the connection are answered, so that it may be closed to make room. */
  markIdle(socket: Socket): void {
    if (!socket.destroyed && this.#sources.has(socket)) this.#idle.add(socket);
  }

  /**
   * Chooses the connection that has been idle longest. If none is idle, the source with the most connections
   * loses its oldest connection that has had no request, or else its newest.
   */
  #surplus(newcomers: ReadonlySet<Socket>): Socket | undefined {
    // The new connection's source loses a tie, so that two sources do not close each other's connections in turn.
    let most = newcomers;
    for (const sockets of this.#socketsBySource.values()) if (sockets.size > most.size) most = sockets;
    // A source with more than half would otherwise close the connections of all others between their requests.
    const sparesOthers = 2 * most.size > this.#sources.size;
    for (const socket of this.#idle) if (!sparesOthers || most.has(socket)) return socket;
    let newest: Socket | undefined;
    for (newest of most) if (!this.#hasHadRequest(newest)) break;
    return newest;
  }

  /** Stops counting a connection. */
  forget(socket: Socket): void {
    const source = this.#sources.get(socket);
    if (source === undefined) return;
    this.#sources.delete(socket);
    this.#idle.delete(socket);
    const own = this.#socketsBySource.get(source);
    own?.delete(socket);
    if (own?.size === 0) this.#socketsBySource.delete(source);
  }
}
