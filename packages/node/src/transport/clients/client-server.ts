import { randomInt } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { encodeEpochNotice } from "@destiny/client/epochs/epoch-notice";
import {
  CLIENTS_PER_CONNECTION_MAX,
  ConnectionLimit,
  refusalAtLimit,
} from "@destiny/client/links/connection-limits";
import type { Digest } from "@destiny/core/kernel/ids";
import { encodeNotice, HEARTBEAT, isHeartbeat, type Notice } from "@destiny/core/wire/client-link";
import {
  type ClientMessage,
  decodeClientMessage,
  encodeReplicaMessage,
  type Inquiry,
  type ReplicaMessage,
} from "@destiny/core/wire/client-protocol";
import { decodeReadMessage, isReadMessage } from "@destiny/core/wire/client-reads";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { isStale, type Refusal, RefusalCode } from "@destiny/core/wire/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { runningMillis } from "@destiny/system/time/running-time";
import { ClientConnection, type ConnectionOwner, TOO_LONG } from "./client-connection.ts";
import { ClientPort } from "./client-port.ts";
import { ClientReads } from "./client-reads.ts";
import { ClientRegistry } from "./client-registry.ts";
import { FrameBudget } from "./frame-budget.ts";
import {
  type ClientFault,
  type ClientLimits,
  type ClientLink,
  type ClientServerOptions,
  type ClientServerStatistics,
  DEFAULT_CLIENT_LIMITS,
  EXPORT_PROTOCOL,
} from "./options.ts";
import { ReadingBudget } from "./reading-budget.ts";
import { ReadingTurns } from "./reading-turns.ts";
import { newTraffic } from "./traffic.ts";

const SWEEP_MILLIS = 1_000;
/**
 * A crowded replica notifies about one in this many clients per sweep. If all clients left at once, they
 * would overload the next replica.
 */
const CLIENTS_PER_NOTICE = 20;
const NO_CLIENT: Digest = "\0".repeat(32);

/**
 * The server for client connections: TLS 1.3 with the replica's certificate, and one message per frame. A
 * {@link ClientConnection} splits the stream into frames, `#onFrame` decodes each frame, and `#deliver`
 * passes requests to `onSubmit` and `onAssign`; replies return through {@link send}. The server checks the
 * format of messages but not their signatures, and bounds every resource that a client can consume.
 */
export class ClientServer {
  readonly #options: ClientServerOptions;
  readonly #limits: ClientLimits;
  readonly #registry = new ClientRegistry();
  readonly #readingTurns = new ReadingTurns();
  readonly #frameBudget: FrameBudget;
  readonly #reads: ClientReads;
  readonly #readingBudget: ReadingBudget;
  readonly #owner: ConnectionOwner;
  /**
   * All connections whose socket exists, including connections before their hello and during their shutdown.
   */
  readonly #connections = new Set<ClientConnection>();
  /**
   * For each connection, the callback that releases its place among the pending connections after a valid
   * hello.
   */
  readonly #onAuthenticated = new WeakMap<ClientConnection, () => void>();
  readonly #port: ClientPort;
  readonly #ownsPort: boolean;
  readonly #epoch: number;
  readonly #sweepTimer: NodeJS.Timeout;
  #acceptedCount = 0;
  /** Bytes of replies that wait for all connections together. */
  #backlogBytes = 0;
  #closed = false;

  private constructor(options: ClientServerOptions, port: ClientPort, ownsPort: boolean) {
    this.#port = port;
    this.#ownsPort = ownsPort;
    this.#epoch = port.epoch;
    this.#options = options;
    this.#limits = { ...DEFAULT_CLIENT_LIMITS, ...options.limits };
    this.#reads = new ClientReads(options.reads);
    this.#frameBudget = new FrameBudget(this.#limits.incompleteBytesMax);
    this.#readingBudget = new ReadingBudget(
      this.#limits.underWayBytesMax,
      this.#limits.underWayBytesTotalMax,
    );
    this.#owner = {
      limits: this.#limits,
      traffic: newTraffic(),
      onFrame: (connection, frame) => this.#onFrame(connection, frame),
      onRead: (connection, bytes, pendingBytes) => {
        this.#frameBudget.reserve(connection, pendingBytes);
        if (connection.clients.size > 0) this.#readingTurns.spend(connection, bytes);
      },
      onBacklog: (bytes) => this.#onBacklog(bytes),
      onClosed: (connection, fault) => this.#onClosed(connection, fault),
      onGone: (connection) => void this.#connections.delete(connection),
    };
    this.#sweepTimer = setInterval(() => {
      this.#closeOverdue();
      if (options.noticeFor(NO_CLIENT).crowded) this.#askSomeToLeave();
    }, SWEEP_MILLIS);
    port.serve((socket, admitted) => this.#onSecure(socket, admitted));
  }

  /**
   * Starts to serve the machine's newest epoch, on a port that outlives the server or else on a port of its
   * own. Throws `ConfigurationError` if the key, the certificate or the port is unusable.
   */
  static async open(options: ClientServerOptions, port?: ClientPort): Promise<ClientServer> {
    return new ClientServer(options, port ?? (await ClientPort.open(options)), port === undefined);
  }

  /** The port that we listen on. */
  get port(): number {
    return this.#port.port;
  }

  /**
   * Sends a message to every connection of a client. The message is dropped if the client has no connection.
   */
  send(client: Digest, message: ReplicaMessage): void {
    let encoded: Uint8Array | undefined;
    const isLate = isTimestampRefusal(message);
    for (const connection of [...this.#registry.of(client)]) {
      if (isLate) this.#sendNotice(connection, client);
      encoded ??= encodeReplicaMessage(message);
      connection.send(encoded, client);
    }
  }

  /** Sends a notice to those connections of its client that know the optional members. */
  notify(notice: Notice): void {
    for (const connection of [...this.#registry.of(notice.client)])
      if (connection.takesReports) connection.send(encodeNotice(notice, true), notice.client);
  }

  /**
   * Whether a client is connected through an older client library that does not follow epochs, and so keeps
   * the keys of its first `client.json`.
   */
  hasOldLibrary(client: Digest): boolean {
    for (const connection of this.#registry.of(client)) if (!connection.followsEpochs) return true;
    return false;
  }

  statistics(): ClientServerStatistics {
    const { connections, clients } = this.#registry;
    const underWayBytes = this.#readingBudget.total;
    return { connections, clients, underWayBytes, accepted: this.#acceptedCount, ...this.#owner.traffic };
  }

  /**
   * Closes all connections, and the port if it is the server's own. If the machine knows a later epoch by
   * now, the clients are told so. No callback comes after it has returned.
   */
  async close(): Promise<void> {
    if (!this.#closed) this.#port.serve(undefined);
    this.#closed = true;
    clearInterval(this.#sweepTimer);
    this.#options.exports?.close();
    const { epoch, handover } = this.#port;
    const notice = encodeEpochNotice(epoch, handover);
    for (const connection of [...this.#connections]) {
      if (epoch > this.#epoch && connection.followsEpochs) connection.endWith(notice);
      else connection.close();
    }
    if (this.#ownsPort) await this.#port.close();
  }

  #onSecure(socket: TLSSocket, admitted: () => void): void {
    if (socket.alpnProtocol === EXPORT_PROTOCOL) {
      const { exports } = this.#options;
      return exports === undefined ? void socket.destroy() : exports.accept(socket, admitted);
    }
    const connection = new ClientConnection(socket, this.#owner);
    this.#connections.add(connection);
    this.#onAuthenticated.set(connection, admitted);
    if (connection.followsEpochs) connection.send(encodeEpochNotice(this.#epoch));
  }

  #onFrame(connection: ClientConnection, frame: Uint8Array): void {
    const [first] = connection.clients;
    this.#frameBudget.release(connection);
    if (frame === TOO_LONG) return connection.refuse(createRefusal(first ?? NO_CLIENT), "frame-length");
    if (connection.takesNotices && first !== undefined && isHeartbeat(frame)) {
      return connection.send(HEARTBEAT);
    }
    if (connection.takesReads && first !== undefined && isReadMessage(frame)) {
      return this.#onReadMessage(connection, frame, first);
    }
    const message = unlessMalformed(() => decodeClientMessage(frame, digestOf));
    if (message?.type === "hello") return this.#onHello(connection, message);
    if (first === undefined) return connection.refuse(createRefusal(NO_CLIENT), "hello");
    if (message === null) return connection.refuse(createRefusal(first), "malformed");
    this.#deliver(connection, message, frame.length, first);
  }

  #onReadMessage(connection: ClientConnection, frame: Uint8Array, first: Digest): void {
    const message = unlessMalformed(() => decodeReadMessage(frame));
    if (message === null) return connection.refuse(createRefusal(first), "malformed");
    if (!connection.clients.has(message.client)) return connection.refuse(createRefusal(first), "impostor");
    const link: ClientLink = { prove: () => this.#markProven(connection) };
    this.#charge(connection, frame.length, this.#reads.receive(connection, message, link));
  }

  #onHello(connection: ClientConnection, { client, cluster }: ClientMessage & { type: "hello" }): void {
    const { replica, admits, coordinatorOf } = this.#options;
    if (cluster !== this.#options.cluster) return connection.refuse(createRefusal(client), "cluster");
    if (!admits(client)) {
      return this.#refuseHello(connection, createRefusal(client, RefusalCode.NotAdmitted), "not-admitted");
    }
    // A client that left a shared connection and comes back says hello a second time.
    if (!connection.clients.has(client)) {
      const refusal = this.#makeRoom(connection, client);
      if (refusal !== null) return this.#refuseHello(connection, refusal, "crowded");
      if (connection.clients.size === 0) this.#acceptedCount += 1;
      connection.open(client);
      this.#registry.add(client, connection);
      this.#onAuthenticated.get(connection)?.();
    }
    this.#sendNotice(connection, client);
    const welcome = { type: "welcome", replica, coordinator: coordinatorOf(client) } as const;
    connection.send(encodeReplicaMessage(welcome));
  }

  /**
   * Closes another connection if that makes room for this client. Returns the refusal if there is no room.
   */
  #makeRoom(connection: ClientConnection, client: Digest): Refusal | null {
    const { connectionsMax, connectionsPerClientMax, clientsMax } = this.#limits;
    const registry = this.#registry;
    if (connection.clients.size >= CLIENTS_PER_CONNECTION_MAX) {
      return refusalAtLimit(client, ConnectionLimit.ClientsPerConnection, CLIENTS_PER_CONNECTION_MAX);
    }
    registry.surplusOf(client, connectionsPerClientMax)?.close("crowded");
    const lacksConnection = connection.clients.size === 0 && registry.connections >= connectionsMax;
    if (!lacksConnection && registry.hellos < clientsMax) return null;
    const refusal = lacksConnection
      ? refusalAtLimit(client, ConnectionLimit.Connections, connectionsMax)
      : refusalAtLimit(client, ConnectionLimit.Clients, clientsMax);
    const displaced =
      registry.oldestUnproven(connection) ??
      registry.beyondShare(client, connection, connectionsPerClientMax);
    displaced?.close("crowded");
    return displaced === undefined ? refusal : null;
  }

  /** Refuses one client's hello. The connection stays open if other clients share it. */
  #refuseHello(connection: ClientConnection, refusal: Refusal, fault: ClientFault): void {
    if (connection.clients.size === 0) return connection.refuse(refusal, fault);
    connection.send(encodeReplicaMessage(refusal));
    this.#report(fault, refusal.client);
  }

  #onBacklog(bytes: number): void {
    this.#backlogBytes += bytes;
    const { backlogBytesTotalMax } = this.#limits;
    if (bytes <= 0 || this.#backlogBytes <= backlogBytesTotalMax) return;
    const largestFirst = [...this.#connections].sort((a, b) => b.backlogBytes - a.backlogBytes);
    for (const connection of largestFirst) {
      // Frees an eighth of the limit, so that the next reply does not cause another sort.
      if (this.#backlogBytes <= backlogBytesTotalMax - backlogBytesTotalMax / 8) return;
      connection.close("slow-reader");
    }
  }

  #sendNotice(connection: ClientConnection, client: Digest): void {
    if (connection.takesNotices)
      connection.send(encodeNotice(this.#options.noticeFor(client), connection.takesReports));
  }

  #deliver(
    connection: ClientConnection,
    message: Exclude<ClientMessage, { type: "hello" }>,
    bytes: number,
    first: Digest,
  ): void {
    if (message.type === "inquire") return this.#onInquiry(connection, message.inquiry, bytes, first);
    const named = message.type === "submit" ? message.request.client : message.assign.client;
    if (!connection.clients.has(named)) return connection.refuse(createRefusal(first), "impostor");
    const { onSubmit, onAssign, noticeFor } = this.#options;
    // An assignment request with a stale nonce is ignored without a reply, so send the client a notice with
    // its latest timestamp.
    if (message.type === "assign" && message.assign.nonce <= noticeFor(message.assign.client).latest)
      this.#sendNotice(connection, message.assign.client);
    const link: ClientLink = { prove: () => this.#markProven(connection) };
    const done = message.type === "submit" ? onSubmit(message.request, link) : onAssign(message.assign, link);
    if (done !== undefined) this.#charge(connection, bytes, done);
  }

  #onInquiry(connection: ClientConnection, inquiry: Inquiry, bytes: number, first: Digest): void {
    if (!connection.takesReports) return connection.refuse(createRefusal(first), "malformed");
    if (!connection.clients.has(inquiry.client)) return connection.refuse(createRefusal(first), "impostor");
    const done = this.#options.onInquire?.(inquiry);
    if (done !== undefined) this.#charge(connection, bytes, done);
  }

  /** Counts a message against its connection's budget until the message is verified. */
  #charge(connection: ClientConnection, bytes: number, done: Promise<void>): void {
    this.#readingBudget.charge(connection, bytes);
    // A rejection is a bug in the handler. It is left unhandled on purpose, so that it stops the process.
    void done.finally(() => this.#readingBudget.refund(connection, bytes));
  }

  #markProven(connection: ClientConnection): void {
    if (!connection.proven) this.#registry.prove(connection);
  }

  #onClosed(connection: ClientConnection, fault: ClientFault | undefined): void {
    this.#readingBudget.forget(connection);
    this.#readingTurns.forget(connection);
    this.#reads.forget(connection);
    this.#frameBudget.release(connection);
    this.#registry.remove(connection);
    const [first] = connection.clients;
    if (fault !== undefined) this.#report(fault, first);
  }

  #closeOverdue(): void {
    const now = runningMillis();
    const { frameTimeoutMillis, blockingFrameTimeoutMillis } = this.#limits;
    for (const connection of [...this.#connections]) {
      const blocks = this.#frameBudget.blocksOthers(connection);
      const fault = connection.overdue(now, blocks ? blockingFrameTimeoutMillis : frameTimeoutMillis);
      if (fault === undefined) connection.beatIfPaused();
      else connection.close(fault);
      if (connection.takesReports && connection.isReceiving) this.#reportReceiving(connection);
    }
  }

  /**
   * A request that is still arriving counts as progress, so that a client on a slow link does not send it to
   * others too.
   */
  #reportReceiving(connection: ClientConnection): void {
    for (const client of connection.clients) {
      const notice = this.#options.noticeFor(client);
      const queue = { wait: 0, batchBytes: 0, ...notice.queue, isProgressing: true };
      connection.send(encodeNotice({ ...notice, crowded: false, queue }, true));
    }
  }

  #askSomeToLeave(): void {
    const clients = this.#registry.names();
    for (let told = 0; told < clients.length; told += CLIENTS_PER_NOTICE) {
      const client = clients[randomInt(clients.length)] as Digest;
      for (const connection of this.#registry.of(client)) this.#sendNotice(connection, client);
    }
  }

  #report(fault: ClientFault, client: Digest | undefined): void {
    if (!this.#closed) this.#options.report(fault, client);
  }
}

/**
 * Whether the message refuses a request whose timestamp has passed. The client then needs a notice with its
 * latest timestamp.
 */
export function isTimestampRefusal(message: ReplicaMessage): boolean {
  return message.type === "refusal" && isStale(message.code);
}

function createRefusal(client: Digest, code: RefusalCode = RefusalCode.Malformed): Refusal {
  return { type: "refusal", client, timestamp: 0, code, coordinator: 0 };
}
