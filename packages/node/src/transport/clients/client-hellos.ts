import {
  CLIENTS_PER_CONNECTION_MAX,
  ConnectionLimit,
  refusalAsUnsigned,
  refusalAtLimit,
} from "@destiny/client/links/connection-limits";
import { type ClientId, identityOf, needsSignedHello } from "@destiny/core/wire/client-id";
import { encodeReplicaMessage } from "@destiny/core/wire/client-protocol";
import { fromDigest } from "@destiny/core/wire/reader";
import { type Refusal, RefusalCode } from "@destiny/core/wire/reply";
import { type Hello, statementOfHello } from "@destiny/core/wire/signed-hello";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { fingerprintOfPem } from "../../identity/fingerprint.ts";
import { type ClientAccess, Credential } from "./client-access.ts";
import type { ClientConnection } from "./client-connection.ts";
import type { ClientRegistry } from "./client-registry.ts";
import { type ClientSender, createRefusal } from "./client-sender.ts";
import type { ClientFault, ClientLimits, ClientServerOptions } from "./options.ts";

interface HelloParts {
  readonly options: ClientServerOptions;
  readonly limits: ClientLimits;
  readonly registry: ClientRegistry;
  readonly sender: ClientSender;
}

/** Verifies and answers hellos, and keeps the limits on connections and clients (docs/adr/signed-hello.md). */
export class ClientHellos {
  /** The number of connections that have been accepted. */
  accepted = 0;
  readonly #parts: HelloParts;
  readonly #fingerprint: string;

  constructor(parts: HelloParts) {
    this.#parts = parts;
    this.#fingerprint = fingerprintOfPem(parts.options.certPem);
  }

  onHello(connection: ClientConnection, hello: Hello): void {
    const { options, registry, sender } = this.#parts;
    const { client, cluster, signature } = hello;
    if (cluster !== options.cluster) return connection.refuse(createRefusal(client), "cluster");
    if (!options.admits(client))
      return this.#refuse(connection, createRefusal(client, RefusalCode.NotAdmitted), "not-admitted");
    if (!this.#isAuthentic(connection, hello))
      return connection.refuse(refusalAsUnsigned(client, RefusalCode.BadSignature), "hello-signature");
    if (signature === undefined && options.refusesOldClients === true)
      return this.#refuse(connection, refusalAsUnsigned(client, RefusalCode.NotAdmitted), "old-library");
    // A client that left a shared connection and comes back says hello a second time.
    const known = registry.on(connection).get(client);
    const refusal = known === undefined ? this.#makeRoom(connection, hello) : null;
    if (refusal !== null) return this.#refuse(connection, refusal, "crowded");

    this.#accept(connection);
    const access = known ?? registry.add(client, connection);
    if (signature !== undefined) this.raise(access, Credential.SignedHello);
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

  /** Records what a connection has shown for a client. Returns whether that is more than before. */
  raise(access: ClientAccess, credential: Credential): boolean {
    const { options, registry, limits } = this.#parts;
    const { client, connection } = access;
    if (!registry.raise(access, credential)) return false;
    if (credential >= Credential.NewRequest)
      connection.account ??= options.admitsAnyone === true ? connection.source : identityOf(client);
    if (!access.isProven) options.onOldClient?.(identityOf(client), connection.source);
    registry.surplusOf(client, limits.connectionsPerClientMax)?.close("crowded");
    return true;
  }

  #isAuthentic({ binding }: ClientConnection, hello: Hello): boolean {
    const { client, signature } = hello;
    if (signature === undefined || binding === undefined)
      return signature === undefined && !needsSignedHello(client);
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
  #makeRoom(connection: ClientConnection, { client, signature }: Hello): Refusal | null {
    const { registry, limits } = this.#parts;
    if (connection.clients.size >= CLIENTS_PER_CONNECTION_MAX)
      return refusalAtLimit(client, ConnectionLimit.ClientsPerConnection, CLIENTS_PER_CONNECTION_MAX);
    for (;;) {
      const refusal = this.#refusalIfFull(connection, client);
      if (refusal === null) return null;
      const displaced =
        registry.oldestAnonymous(connection) ??
        (signature && registry.beyondShare(client, connection, limits.connectionsPerClientMax));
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
