import {
  CLIENTS_PER_CONNECTION_MAX,
  ConnectionLimit,
  refusalAsUnsigned,
  refusalAtLimit,
} from "@destiny/client/links/connection-limits";
import { type ClientId, identityOf, isUserSession } from "@destiny/core/wire/clients/client-id";
import { encodeReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { type Refusal, RefusalCode } from "@destiny/core/wire/clients/reply";
import { type SignedHello, statementOfHello } from "@destiny/core/wire/clients/signed-hello";
import { refusalOfUser, type UserVerdict } from "@destiny/core/wire/clients/user-refusal";
import { fromDigest } from "@destiny/core/wire/reader";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { andThen, type MaybePromise } from "@destiny/system/time/maybe-promise";
import { fingerprintOfPem } from "../../identity/fingerprint.ts";
import type { ClientConnection } from "./client-connection.ts";
import type { ClientRegistry } from "./client-registry.ts";
import { type ClientSender, createRefusal } from "./client-sender.ts";
import { HelloQueue } from "./hello-queue.ts";
import type { ClientFault, ClientLimits, ClientServerOptions } from "./options.ts";

interface HelloParts {
  readonly options: ClientServerOptions;
  readonly limits: ClientLimits;
  readonly registry: ClientRegistry;
  readonly sender: ClientSender;
}

/** Verifies and answers hellos, and keeps the limits on connections and clients (docs/design.md#the-signed-hello). */
export class ClientHellos {
  /** The number of connections that have been accepted. */
  accepted = 0;
  readonly #parts: HelloParts;
  readonly #fingerprint: string;
  /** The hellos that wait for their turn or a registration, or behind one. A welcome names no client. */
  readonly #held = new WeakMap<ClientConnection, { count: number; last: Promise<void> }>();
  readonly #queue = new HelloQueue();

  constructor(parts: HelloParts) {
    this.#parts = parts;
    this.#fingerprint = fingerprintOfPem(parts.options.certPem);
    if (parts.options.users) parts.options.users.onEnded = (selects) => this.#dropEnded(selects);
  }

  onHello(connection: ClientConnection, hello: SignedHello): void {
    const { options } = this.#parts;
    const { client, cluster, registration } = hello;
    if (cluster !== options.cluster) return connection.refuse(createRefusal(client), "cluster");
    if (registration === undefined && options.users !== undefined && isUserSession(client))
      return this.#inOrder(connection, hello, refusalOfUser(client, "not-registered"));
    const refusal = registration === undefined ? this.#refusalOf(client) : null;
    if (refusal !== null) return this.#inOrder(connection, hello, refusal);
    // A plain key's first hello has one signature, which costs less than the connection's handshake.
    const isFirst = connection.clients.size === 0 && !this.#held.has(connection);
    const needsTurn = registration !== undefined || !isFirst;
    const verify = () => this.#verify(connection, hello);
    const verdict = needsTurn
      ? this.#queue.run(this.#accountOf(connection, hello), connection, verify)
      : verify();
    if (verdict !== undefined) this.#inOrder(connection, hello, verdict);
  }

  /** Forgets a closed connection. */
  forget(connection: ClientConnection): void {
    this.#queue.forget(connection);
  }

  /**
   * Whose turns a hello uses. Anybody can name an issuer, so such hellos have turns apart from the
   * organisation's proven connections, and all that name no issuer in force share one turn.
   */
  #accountOf({ account }: ClientConnection, { registration }: SignedHello): string {
    if (account !== undefined) return account;
    const issuer = registration?.certificate.issuer;
    return issuer && this.#parts.options.users?.refusalOfIssuer(issuer) === null ? `issuer ${issuer}` : "";
  }

  /** Checks a hello's signatures. Returns undefined if it has closed the connection. */
  #verify(connection: ClientConnection, hello: SignedHello): MaybePromise<Refusal | null | undefined> {
    const { users } = this.#parts.options;
    const { client, registration } = hello;
    if (!this.#isAuthentic(connection, hello))
      return void connection.refuse(refusalAsUnsigned(client, RefusalCode.BadSignature), "hello-signature");
    if (registration === undefined) return null;
    const verdict = users === undefined ? "unknown-organisation" : users.register(client, registration);
    return andThen(verdict, (each) => refusalOfVerdict(client, each));
  }

  /** Null if the present state admits the client. */
  #refusalOf(client: ClientId): Refusal | null {
    const { users, admits } = this.#parts.options;
    const ofUser = users?.refusalOf(client);
    if (ofUser === undefined && admits(client)) return null;
    const reason = ofUser === undefined ? users?.refusalOfIssuer(client) : ofUser;
    return reason === undefined
      ? createRefusal(client, RefusalCode.NotAdmitted)
      : refusalOfVerdict(client, reason);
  }

  /** Answers a hello when its refusal is known and the connection's earlier hellos are answered. */
  #inOrder(
    connection: ClientConnection,
    hello: SignedHello,
    refusal: Refusal | null | Promise<Refusal | null | undefined>,
  ): void {
    const held = this.#held.get(connection) ?? { count: 0, last: Promise.resolve() };
    if (held.count === 0 && !(refusal instanceof Promise)) return this.#answer(connection, hello, refusal);
    if (held.count >= CLIENTS_PER_CONNECTION_MAX) return connection.close("crowded");
    this.onWaiting(connection);
    connection.onHelloHeld();
    this.#held.set(connection, held);
    held.count += 1;
    held.last = Promise.all([refusal, held.last]).then(([known]) => {
      held.count -= 1;
      if (this.#parts.registry.has(connection))
        this.#answer(connection, hello, known ?? this.#refusalOf(hello.client));
    });
  }

  /** Tells clients that their keys have ended, and closes the connections that have no other clients. */
  #dropEnded(selects: (client: ClientId) => boolean): void {
    const { registry } = this.#parts;
    const notices = new Map<ClientConnection, Uint8Array[]>();
    for (const client of [...registry.names()].filter(selects)) {
      const refusal = this.#refusalOf(client);
      if (refusal === null) continue;
      for (const { connection } of registry.of(client))
        notices.set(connection, [...(notices.get(connection) ?? []), encodeReplicaMessage(refusal)]);
    }
    for (const [connection, messages] of notices) this.#sendEndings(connection, messages);
  }

  #sendEndings(connection: ClientConnection, messages: Uint8Array[]): void {
    const staysOpen = [...connection.clients].some((client) => this.#refusalOf(client) === null);
    const last = staysOpen ? undefined : messages.pop();
    for (const message of messages) connection.send(message);
    if (last !== undefined) connection.endWith(last);
  }

  #answer(connection: ClientConnection, hello: SignedHello, unadmitted: Refusal | null): void {
    const { options, limits, registry, sender } = this.#parts;
    const { client } = hello;
    if (unadmitted !== null)
      return this.#refuse(
        connection,
        unadmitted,
        unadmitted.code === RefusalCode.Busy ? "crowded" : "not-admitted",
      );
    // A client that left a shared connection and comes back says hello a second time.
    const known = registry.on(connection).get(client);
    const refusal = known === undefined ? this.#makeRoom(connection, client) : null;
    if (refusal !== null) return this.#refuse(connection, refusal, "crowded");

    this.#accept(connection);
    const access = known ?? registry.add(client, connection);
    connection.account ??= access.accountIn(options);
    registry.surplusOf(client, limits.connectionsPerClientMax)?.close("crowded");
    sender.welcome(access);
  }

  /**
   * Handles a heartbeat before the hello, which a gateway sends while its page signs. The connection keeps its
   * deadline, and no longer counts among the handshakes of the gateway's address.
   */
  onWaiting(connection: ClientConnection): void {
    const { registry, limits } = this.#parts;
    this.#accept(connection);
    if (registry.connections > limits.connectionsMax)
      (registry.oldestAnonymous(connection) ?? connection).close("crowded");
  }

  #isAuthentic({ binding }: ClientConnection, hello: SignedHello): boolean {
    const { client, signature } = hello;
    const message = statementOfHello(hello, { fingerprint: this.#fingerprint, binding });
    return openEd25519().verify({ publicKey: fromDigest(identityOf(client)), message, signature });
  }

  #accept(connection: ClientConnection): void {
    if (this.#parts.registry.has(connection)) return;
    this.accepted += 1;
    this.#parts.registry.addConnection(connection);
    connection.endHandshake();
  }

  /** Closes other connections if that makes room for this client. Returns the refusal if there is no room. */
  #makeRoom(connection: ClientConnection, client: ClientId): Refusal | null {
    const { registry, limits } = this.#parts;
    if (connection.clients.size >= CLIENTS_PER_CONNECTION_MAX)
      return refusalAtLimit(client, ConnectionLimit.ClientsPerConnection, CLIENTS_PER_CONNECTION_MAX);
    for (;;) {
      const refusal = this.#refusalIfFull(connection, client);
      if (refusal === null) return null;
      const displaced =
        registry.oldestAnonymous(connection) ??
        registry.beyondShare(client, connection, limits.connectionsPerClientMax);
      if (displaced === undefined) return refusal;
      displaced.close("crowded");
    }
  }

  #refusalIfFull(connection: ClientConnection, client: ClientId): Refusal | null {
    const { registry } = this.#parts;
    const { connectionsMax, clientsMax } = this.#parts.limits;
    if (!registry.has(connection) && registry.connections >= connectionsMax)
      return refusalAtLimit(client, ConnectionLimit.Connections, connectionsMax);
    return registry.named.total < clientsMax
      ? null
      : refusalAtLimit(client, ConnectionLimit.Clients, clientsMax);
  }

  /** Refuses one client's hello. The connection stays open if other clients share it. */
  #refuse(connection: ClientConnection, refusal: Refusal, fault: ClientFault): void {
    if (connection.clients.size === 0) return connection.refuse(refusal, fault);
    connection.send(encodeReplicaMessage(refusal));
    this.#parts.options.report(fault, refusal.client);
  }
}

function refusalOfVerdict(client: ClientId, verdict: UserVerdict): Refusal | null {
  if (verdict === "busy") return refusalAtLimit(client, ConnectionLimit.Registrations, 0);
  return verdict && refusalOfUser(client, verdict);
}
