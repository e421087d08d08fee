import type { TLSSocket } from "node:tls";
import { encodeEpochNotice } from "@destiny/client/epochs/epoch-notice";
import { refusalAsUnsigned } from "@destiny/client/links/connection-limits";
import type { Digest } from "@destiny/core/kernel/ids";
import { HEARTBEAT, isHeartbeat, type Notice } from "@destiny/core/wire/clients/client-link";
import { type ClientMessage, decodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { decodeReadMessage, isReadMessage, type ReadMessage } from "@destiny/core/wire/clients/client-reads";
import { RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { decodeSignedHello, isSignedHello } from "@destiny/core/wire/clients/signed-hello";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { andThen, type MaybePromise } from "@destiny/system/time/maybe-promise";
import { runningMillis } from "@destiny/system/time/running-time";
import type { ClientAccess } from "./client-access.ts";
import { ClientConnection, type ConnectionOwner, TOO_LONG } from "./client-connection.ts";
import { ClientHellos } from "./client-hellos.ts";
import { ClientPort } from "./client-port.ts";
import { ClientReads } from "./client-reads.ts";
import { ClientRegistry } from "./client-registry.ts";
import { ClientSender, createRefusal, NO_CLIENT } from "./client-sender.ts";
import { InputBudgets } from "./input-budgets.ts";
import {
  type ClientFault,
  type ClientLimits,
  type ClientPortOptions,
  type ClientServerOptions,
  type ClientServerStatistics,
  DEFAULT_CLIENT_LIMITS,
  EXPORT_PROTOCOL,
} from "./options.ts";
import { newTraffic } from "./traffic.ts";

const SWEEP_MILLIS = 1_000;

/** A message that only a client which has said hello may send. */
type LaterMessage = Exclude<ClientMessage, { type: "hello" }> | ReadMessage;

/**
 * The server for client connections: TLS 1.3 with the replica's certificate, and one message per frame. A
 * {@link ClientConnection} splits the stream into frames, `#onFrame` decodes each frame, and `#deliver`
 * passes requests to `onSubmit` and `onAssign`; replies return through {@link send}. {@link ClientHellos} verifies
 * hellos, and the handlers verify all other signatures. Every resource that a client can consume is bounded.
 */
export class ClientServer {
  readonly #options: ClientServerOptions;
  readonly #limits: ClientLimits;
  readonly #registry: ClientRegistry;
  readonly #budgets: InputBudgets;
  readonly #reads: ClientReads;
  readonly #sender: ClientSender;
  readonly #hellos: ClientHellos;
  readonly #owner: ConnectionOwner;
  /**
   * All connections whose socket exists, including connections before their hello and during their shutdown.
   */
  readonly #connections = new Set<ClientConnection>();
  readonly #port: ClientPort;
  readonly #ownsPort: boolean;
  readonly #epoch: number;
  readonly #sweepTimer: NodeJS.Timeout;
  /** Bytes of replies that wait for all connections together. */
  #backlogBytes = 0;
  #closed = false;

  /** Starts to serve the machine's newest epoch. The port outlives the server, unless the server `ownsPort`. */
  constructor(options: ClientServerOptions, port: ClientPort, ownsPort = false) {
    this.#port = port;
    this.#ownsPort = ownsPort;
    this.#registry = new ClientRegistry(options.callerOf);
    this.#epoch = port.epoch;
    this.#options = options;
    this.#limits = { ...DEFAULT_CLIENT_LIMITS, ...options.limits };
    this.#reads = new ClientReads(options.reads);
    this.#budgets = new InputBudgets(this.#limits);
    this.#sender = new ClientSender(options, this.#registry);
    this.#hellos = new ClientHellos({
      options,
      limits: this.#limits,
      registry: this.#registry,
      sender: this.#sender,
    });
    this.#owner = {
      limits: this.#limits,
      traffic: newTraffic(),
      onFrame: (connection, frame) => this.#onFrame(connection, frame),
      onRead: (connection, bytes, pendingBytes) => {
        this.#budgets.frames.reserve(connection, pendingBytes);
        if (this.#registry.has(connection)) this.#budgets.turnsOf(connection).spend(connection, bytes);
      },
      onBacklog: (bytes) => this.#onBacklog(bytes),
      onClosed: (connection, fault) => this.#onClosed(connection, fault),
      onGone: (connection) => void this.#connections.delete(connection),
    };
    this.#sweepTimer = setInterval(() => {
      this.#closeOverdue();
      this.#sender.tellFloors();
    }, SWEEP_MILLIS);
    port.serve((socket, admitted) => this.#onSecure(socket, admitted));
  }

  /** Opens a server with a port of its own. Throws `ConfigurationError` like `ClientPort.open`. */
  static async open(options: ClientServerOptions & ClientPortOptions): Promise<ClientServer> {
    return new ClientServer(options, await ClientPort.open(options), true);
  }

  /** The port that we listen on. */
  get port(): number {
    return this.#port.port;
  }

  /** Sends a reply to the connections that have proved the client's key. */
  send(client: Digest, reply: Reply): void {
    this.#sender.send(client, reply);
  }

  /** Sends a notice to all connections of its client. */
  notify(notice: Notice): void {
    this.#sender.notify(notice);
  }

  statistics(): ClientServerStatistics {
    const { connections, named } = this.#registry;
    const { underWayBytes } = this.#budgets;
    const { accepted } = this.#hellos;
    return { connections, clients: named.size, underWayBytes, accepted, ...this.#owner.traffic };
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
      if (epoch > this.#epoch) connection.endWith(notice);
      else connection.close();
    }
    if (this.#ownsPort) await this.#port.close();
  }

  #onSecure(socket: TLSSocket, admitted: () => void): void {
    if (socket.alpnProtocol === EXPORT_PROTOCOL) {
      const { exports } = this.#options;
      return exports === undefined ? void socket.destroy() : exports.accept(socket, admitted);
    }
    const connection = new ClientConnection(socket, this.#owner, admitted);
    this.#connections.add(connection);
    connection.send(encodeEpochNotice(this.#epoch));
  }

  #onFrame(connection: ClientConnection, frame: Uint8Array): void {
    this.#budgets.frames.release(connection);
    if (frame === TOO_LONG) return refuse(connection, "frame-length");
    if (isHeartbeat(frame)) return this.#onHeartbeat(connection);
    if (isSignedHello(frame)) return this.#onSignedHello(connection, frame);
    const message = unlessMalformed(() =>
      isReadMessage(frame) ? decodeReadMessage(frame) : decodeClientMessage(frame, digestOf),
    );
    if (message?.type === "hello")
      return connection.refuse(refusalAsUnsigned(message.client, RefusalCode.NotAdmitted), "old-library");
    if (connection.clients.size === 0) return refuse(connection, "hello");
    if (message === null) return refuse(connection, "malformed");
    const access = this.#registry.on(connection).get(senderOf(message));
    if (access === undefined) return refuse(connection, "impostor");

    const done = this.#deliver(access, message);
    if (done !== undefined) this.#budgets.charge(connection, frame.length, done);
  }

  #onHeartbeat(connection: ClientConnection): void {
    if (connection.clients.size > 0) connection.send(HEARTBEAT);
    else this.#hellos.onWaiting(connection);
  }

  #onSignedHello(connection: ClientConnection, frame: Uint8Array): void {
    const hello = unlessMalformed(() => decodeSignedHello(frame));
    if (hello === null) return refuse(connection, "malformed");
    this.#hellos.onHello(connection, hello);
  }

  #deliver(access: ClientAccess, message: LaterMessage): MaybePromise<void> {
    switch (message.type) {
      case "submit":
        return this.#onRequest(access, message.request);
      case "assign":
        return this.#onAssign(access, message.assign);
      case "inquire":
        return this.#options.onInquire?.(message.inquiry);
      default:
        return this.#reads.receive(access.connection, message);
    }
  }

  #onRequest(access: ClientAccess, request: Request): MaybePromise<void> {
    return andThen(this.#options.onSubmit(request), (isSigned) => {
      if (!isSigned) this.#sender.refuse(access, request.timestamp, RefusalCode.BadSignature);
    });
  }

  #onAssign(access: ClientAccess, assign: AssignRequest): MaybePromise<void> {
    // The replica ignores a stale nonce without a reply, so the client needs its latest timestamp.
    const notice = this.#options.noticeFor(access.client);
    if (assign.nonce <= notice.latest) this.#sender.sendNotice(access, notice);
    return this.#options.onAssign(assign);
  }

  /** Above the limit, closes the connections with the most bytes. */
  #onBacklog(bytes: number): void {
    this.#backlogBytes += bytes;
    const { backlogBytesTotalMax } = this.#limits;
    if (bytes <= 0 || this.#backlogBytes <= backlogBytesTotalMax) return;
    for (const connection of [...this.#connections].sort((a, b) => b.backlogBytes - a.backlogBytes)) {
      // Frees an eighth of the limit, so that the next reply does not cause another sort.
      if (this.#backlogBytes <= backlogBytesTotalMax - backlogBytesTotalMax / 8) return;
      connection.close("slow-reader");
    }
  }

  #onClosed(connection: ClientConnection, fault: ClientFault | undefined): void {
    this.#budgets.forget(connection);
    this.#reads.forget(connection);
    this.#hellos.forget(connection);
    this.#registry.remove(connection);
    for (const client of connection.clients)
      if (this.#registry.of(client).length === 0) this.#options.onLeft?.(client);
    const [first] = connection.clients;
    if (fault !== undefined && !this.#closed) this.#options.report(fault, first);
  }

  #closeOverdue(): void {
    const now = runningMillis();
    for (const connection of [...this.#connections]) {
      const fault = connection.overdue(now, this.#budgets.frames.blocksOthers(connection));
      if (fault === undefined) connection.beatIfPaused();
      else connection.close(fault);
      if (connection.isReceiving)
        for (const access of this.#registry.on(connection).values()) this.#sender.reportReceiving(access);
    }
  }
}

function senderOf(message: LaterMessage): Digest {
  if (message.type === "submit") return message.request.client;
  if (message.type === "assign") return message.assign.client;
  return message.type === "inquire" ? message.inquiry.client : message.client;
}

function refuse(connection: ClientConnection, fault: ClientFault): void {
  const [first = NO_CLIENT] = connection.clients;
  connection.refuse(createRefusal(first), fault);
}
