import type { Server } from "node:http";
import type { Duplex } from "node:stream";

/**
 * Closes the connection that has been idle longest when a server reaches its limit, so that idle connections
 * lock nobody out.
 */
export class IdleConnections {
  /** The idle connections, in the order in which they became idle. */
  readonly #idle = new Set<Duplex>();
  #openCount = 0;

  constructor(server: Server, connectionsMax: number) {
    server.on("connection", (socket: Duplex) => {
      this.#openCount += 1;
      socket.once("close", () => {
        this.#openCount -= 1;
        this.#idle.delete(socket);
      });
      if (this.#openCount >= connectionsMax) this.#closeOldest();
    });
  }

  /** Called when a request has arrived on the connection, which must then not be closed as idle. */
  markBusy(socket: Duplex): void {
    this.#idle.delete(socket);
  }

  /** Called when all requests of the connection are answered, so that it may be closed to make room. */
  markIdle(socket: Duplex): void {
    if (!socket.destroyed) this.#idle.add(socket);
  }

  #closeOldest(): void {
    const [oldest] = this.#idle;
    if (oldest === undefined) return;
    this.#idle.delete(oldest);
    oldest.destroy();
  }
}
