import { Counts } from "@destiny/core/kernel/counts";
import type { Digest } from "@destiny/core/kernel/ids";
import type { CallerOf } from "@destiny/core/wire/clients/accounts";
import { type ClientId, identityOf } from "@destiny/core/wire/clients/client-id";
import { accountOf } from "@destiny/core/wire/clients/user-id";
import { ClientAccess } from "./client-access.ts";
import type { ClientConnection } from "./client-connection.ts";

/** Which connections belong to which clients, and which connection is closed when a limit is reached. */
export class ClientRegistry {
  /** The hellos of each client. */
  readonly named: Counts<ClientId> = new Counts();
  readonly #byClient = new Map<ClientId, Set<ClientAccess>>();
  /** The accesses, counted over all sessions of each account, and of each user of an organisation. */
  readonly #byAccount = new Counts<Digest>();
  readonly #usersOf = new Map<Digest, Counts<Digest>>();
  readonly #connections = new Map<ClientConnection, Map<ClientId, ClientAccess>>();
  /** Connections that wait for their first valid hello, oldest first. */
  readonly #anonymous = new Set<ClientConnection>();
  readonly #callerOf: CallerOf;

  constructor(callerOf: CallerOf = (key) => key) {
    this.#callerOf = callerOf;
  }

  get connections(): number {
    return this.#connections.size;
  }

  has(connection: ClientConnection): boolean {
    return this.#connections.has(connection);
  }

  /** The accesses of the clients that have said hello on a connection. */
  on(connection: ClientConnection): ReadonlyMap<ClientId, ClientAccess> {
    return this.#connections.get(connection) ?? new Map();
  }

  /** The ids of the clients that have said hello. */
  names(): IterableIterator<ClientId> {
    return this.#byClient.keys();
  }

  /** A client's accesses, oldest first. */
  of(client: ClientId): ClientAccess[] {
    return [...(this.#byClient.get(client) ?? [])];
  }

  /** The connection that a full server closes for any newcomer: the oldest without a valid hello. */
  oldestAnonymous(newcomer: ClientConnection): ClientConnection | undefined {
    for (const connection of this.#anonymous) if (connection !== newcomer) return connection;
    return undefined;
  }

  /**
   * The connection that a full server closes for a client that has proved its key: the oldest of the account with
   * the most hellos, if that account has over `lead` more than the client's. One key or organisation thus cannot
   * lock out the others. The same holds among the users of an organisation.
   */
  beyondShare(client: ClientId, newcomer: ClientConnection, lead: number): ClientConnection | undefined {
    const largest = this.#largestFor(this.#callerOf(identityOf(client)), lead);
    if (largest === undefined) return undefined;
    for (const [access] of this.#byClient.values())
      if (access?.caller === largest && access.connection !== newcomer) return access.connection;
    return undefined;
  }

  #largestFor(caller: Digest, lead: number): Digest | undefined {
    const account = this.#byAccount.largestAbove(this.#byAccount.of(accountOf(caller)) + lead);
    if (account !== undefined) return this.#usersOf.get(account)?.largestAbove(0) ?? account;
    const colleagues = this.#usersOf.get(accountOf(caller));
    return colleagues?.largestAbove(colleagues.of(caller) + lead);
  }

  /** If the client has too many connections, returns the oldest. */
  surplusOf(client: ClientId, perClientMax: number): ClientConnection | undefined {
    const own = this.of(client);
    return own.length > perClientMax ? own[0]?.connection : undefined;
  }

  addConnection(connection: ClientConnection): void {
    this.#connections.set(connection, new Map());
    this.#anonymous.add(connection);
  }

  /** Adds a client to a connection of the registry. */
  add(client: ClientId, connection: ClientConnection): ClientAccess {
    const access = new ClientAccess(connection, client, this.#callerOf(identityOf(client)));
    connection.open(client);
    this.#connections.get(connection)?.set(client, access);
    this.#count(access, 1);
    this.#anonymous.delete(connection);
    this.#byClient.set(client, (this.#byClient.get(client) ?? new Set<ClientAccess>()).add(access));
    return access;
  }

  /** Removes a connection with all its clients. */
  remove(connection: ClientConnection): void {
    const accesses = this.on(connection);
    this.#connections.delete(connection);
    this.#anonymous.delete(connection);
    for (const [client, access] of accesses) {
      this.#count(access, -1);
      const own = this.#byClient.get(client);
      own?.delete(access);
      if (own?.size === 0) this.#byClient.delete(client);
    }
  }

  #count({ client, caller }: ClientAccess, change: 1 | -1): void {
    this.named.add(client, change);
    const account = accountOf(caller);
    this.#byAccount.add(account, change);
    if (account === caller) return;
    const users = this.#usersOf.get(account) ?? new Counts();
    users.add(caller, change);
    this.#usersOf.set(account, users);
  }
}
