import type { Digest } from "@destiny/core/kernel/ids";
import { identityOf } from "@destiny/core/wire/client-id";
import type { ClientConnection } from "./client-connection.ts";

/** Which connections belong to which clients, and which connection is closed when a limit is reached. */
export class ClientRegistry {
  readonly #connectionsByClient = new Map<Digest, Set<ClientConnection>>();
  readonly #connections = new Set<ClientConnection>();
  /** Connections that have said hello and have carried no valid signature, oldest first. */
  readonly #unproven = new Set<ClientConnection>();
  /** The number of hellos of all sessions of each identity. */
  readonly #hellosByIdentity = new Map<Digest, number>();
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

  /**
   * Returns the connection to evict for `client` when the server is full of proven connections: the oldest of
   * the identity with the most hellos, if that identity has over `lead` more than the client's. One identity
   * thus cannot lock out the others with its sessions.
   */
  beyondShare(client: Digest, newcomer: ClientConnection, lead: number): ClientConnection | undefined {
    let largest: Digest | undefined;
    let most = (this.#hellosByIdentity.get(identityOf(client)) ?? 0) + lead;
    for (const [identity, hellos] of this.#hellosByIdentity)
      if (hellos > most) [largest, most] = [identity, hellos];
    if (largest === undefined) return undefined;
    for (const [id, [connection]] of this.#connectionsByClient)
      if (id.startsWith(largest) && connection !== newcomer) return connection;
    return undefined;
  }

  add(client: Digest, connection: ClientConnection): void {
    const own = this.#connectionsByClient.get(client) ?? new Set();
    own.add(connection);
    this.#connectionsByClient.set(client, own);
    this.#connections.add(connection);
    if (!connection.proven) this.#unproven.add(connection);
    this.#countHello(client, 1);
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
    for (const client of connection.clients) {
      this.#countHello(client, -1);
      const own = this.#connectionsByClient.get(client);
      own?.delete(connection);
      if (own?.size === 0) this.#connectionsByClient.delete(client);
    }
  }

  #countHello(client: Digest, change: 1 | -1): void {
    const hellos = (this.#hellosByIdentity.get(identityOf(client)) ?? 0) + change;
    if (hellos === 0) this.#hellosByIdentity.delete(identityOf(client));
    else this.#hellosByIdentity.set(identityOf(client), hellos);
    this.#helloCount += change;
  }
}
