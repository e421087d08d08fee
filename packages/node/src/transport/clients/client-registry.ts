import type { Digest } from "@destiny/core/kernel/ids";
import type { ClientConnection } from "./client-connection.ts";

/** Which connections belong to which clients, and which connection is closed when a limit is reached. */
export class ClientRegistry {
  readonly #connectionsByClient = new Map<Digest, Set<ClientConnection>>();
  readonly #connections = new Set<ClientConnection>();
  /** Connections that have said hello and have carried no valid signature, oldest first. */
  readonly #unproven = new Set<ClientConnection>();
  #helloCount = 0;

  /** Connections with at least one client. */
  get connections(): number {
    return this.#connections.size;
  }

  /** The number of pairs of a client and a connection. A client with two connections counts twice. */
  get hellos(): number {
    return this.#helloCount;
  }

  get clients(): number {
    return this.#connectionsByClient.size;
  }

  /** The ids of all connected clients. */
  names(): readonly Digest[] {
    return [...this.#connectionsByClient.keys()];
  }

  /** The connections of a client, oldest first. */
  of(client: Digest): Iterable<ClientConnection> {
    return this.#connectionsByClient.get(client) ?? [];
  }

  /**
   * Returns the connection to evict for `newcomer` when the server is full: the oldest without a valid
   * signature.
   */
  oldestUnproven(newcomer: ClientConnection): ClientConnection | undefined {
    for (const connection of this.#unproven) if (connection !== newcomer) return connection;
    return undefined;
  }

  /**
   * Returns the connection to evict if the client already has `perClientMax` connections, preferably one
   * without a valid signature.
   */
  surplusOf(client: Digest, perClientMax: number): ClientConnection | undefined {
    const own = [...this.of(client)];
    return own.length < perClientMax ? undefined : (own.find(({ proven }) => !proven) ?? own[0]);
  }

  add(client: Digest, connection: ClientConnection): void {
    const own = this.#connectionsByClient.get(client) ?? new Set();
    own.add(connection);
    this.#connectionsByClient.set(client, own);
    this.#connections.add(connection);
    if (!connection.proven) this.#unproven.add(connection);
    this.#helloCount += 1;
  }

  /** Records that the connection has carried a valid client signature. */
  prove(connection: ClientConnection): void {
    connection.proven = true;
    this.#unproven.delete(connection);
  }

  /** Removes a connection with all its clients. */
  remove(connection: ClientConnection): void {
    if (!this.#connections.delete(connection)) return;
    this.#unproven.delete(connection);
    this.#helloCount -= connection.clients.size;
    for (const client of connection.clients) {
      const own = this.#connectionsByClient.get(client);
      own?.delete(connection);
      if (own?.size === 0) this.#connectionsByClient.delete(client);
    }
  }
}
