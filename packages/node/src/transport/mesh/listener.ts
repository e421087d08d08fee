import { createServer, type Server, type Socket } from "node:net";
import {
  createServer as createTlsServer,
  type TLSSocket,
  type TlsOptions,
  type Server as TlsServer,
} from "node:tls";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { Counts } from "@destiny/core/kernel/counts";
import { listen } from "@destiny/system/network/listen";
import { sourceOf } from "@destiny/system/network/source";
import type { MeshFault, MeshLimits } from "./options.ts";

/**
 * The ALPN name with which a machine only asks for a listener's certificate. The listener then closes the
 * connection.
 */
export const PROBE_PROTOCOL = "destiny-probe/1";

/**
 * Options of a {@link Listener}. The receiver of `onSecure` must call `admitted` once the peer has
 * authenticated, so that the connection no longer counts against the limits on pending connections.
 */
export interface ListenerOptions {
  readonly listen: { readonly host: string; readonly port: number };
  readonly tls: TlsOptions;
  readonly limits: MeshLimits;
  readonly onSecure: (socket: TLSSocket, admitted: () => void) => void;
  readonly onFault: (fault: MeshFault) => void;
}

/**
 * The mesh's listener. A plain TCP server accepts connections and enforces the limits on pending connections
 * before any TLS work is done. It then passes each socket to a TLS server that does not listen.
 */
export class Listener {
  readonly #options: ListenerOptions;
  readonly #tcpServer: Server;
  readonly #tlsServer: TlsServer;
  /** Connections that have not authenticated, by both ends' addresses. */
  readonly #pending = new Map<string, { readonly socket: Socket; readonly address: string }>();
  /** The number of pending connections of each IPv4 address or IPv6 network. */
  readonly #pendingPerAddress = new Counts<string>();
  /** All connections, so that closing the listener closes them. */
  readonly #sockets = new Set<Socket>();
  /** The sockets whose handshake fails because they offer only other versions of a protocol. */
  readonly #ofOtherVersion = new WeakSet<TLSSocket>();
  #port = 0;
  #wasReached = false;

  private constructor(options: ListenerOptions) {
    this.#options = options;
    const { ALPNProtocols = [], ...tls } = options.tls;
    const ALPNCallback = protocolChooser(
      [...(ALPNProtocols as string[]), PROBE_PROTOCOL],
      this.#ofOtherVersion,
    );
    this.#tlsServer = createTlsServer({ ...tls, ALPNCallback }, (socket) => this.#onSecure(socket));
    this.#tlsServer.on("tlsClientError", (error, socket) => this.#onTlsError(error, socket));
    this.#tcpServer = createServer((socket) => this.#onConnection(socket));
  }

  /** Starts to listen. Throws a {@link ConfigurationError} if the address cannot be bound. */
  static async open(options: ListenerOptions): Promise<Listener> {
    const listener = new Listener(options);
    await listener.#listen();
    return listener;
  }

  /** The port that we listen on, or did. */
  get port(): number {
    return this.#port;
  }

  /** Whether any connection has arrived. */
  get wasReached(): boolean {
    return this.#wasReached;
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#tcpServer.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  async #listen(): Promise<void> {
    const { listen: at } = this.#options;
    try {
      this.#port = await listen(this.#tcpServer, at);
    } catch (error) {
      throw listenError(error as NodeJS.ErrnoException, at.host, at.port);
    }
    // A later error is a failed accept, for lack of file descriptors. The peer will dial again.
    this.#tcpServer.on("error", () => this.#options.onFault("crowded"));
  }

  #onConnection(socket: Socket): void {
    const { limits, onFault } = this.#options;
    this.#wasReached = true;
    socket.on("error", () => undefined); // Close follows; without a listener the process would end.
    if (socket.remoteAddress === undefined) {
      socket.destroy();
      return;
    }
    const address = sourceOf(socket.remoteAddress);
    const fromAddress = this.#pendingPerAddress.of(address);
    if (this.#pending.size >= limits.pendingMax) this.#displace(fromAddress + 1);
    if (this.#pending.size >= limits.pendingMax || fromAddress >= limits.pendingPerAddressMax) {
      socket.resetAndDestroy();
      onFault("crowded");
      return;
    }
    const key = connectionKeyOf(socket);
    this.#pending.set(key, { socket, address });
    this.#pendingPerAddress.add(address, 1);
    this.#sockets.add(socket);
    socket.on("close", () => {
      this.#sockets.delete(socket);
      this.#release(key, socket, address);
    });
    this.#tlsServer.emit("connection", socket);
  }

  /** Closes the oldest pending connection of the address that has the most, if it has more than `count`. */
  #displace(count: number): void {
    const largest = this.#pendingPerAddress.largestAbove(count);
    for (const [key, { socket, address }] of largest === undefined ? [] : this.#pending) {
      if (address !== largest) continue;
      this.#release(key, socket, address);
      socket.destroy();
      return this.#options.onFault("crowded");
    }
  }

  #onSecure(socket: TLSSocket): void {
    const key = connectionKeyOf(socket);
    const address = sourceOf(socket.remoteAddress ?? "");
    const raw = this.#pending.get(key)?.socket;
    if (raw === undefined || socket.alpnProtocol === PROBE_PROTOCOL) socket.destroy();
    else this.#options.onSecure(socket, () => this.#release(key, raw, address));
  }

  /**
   * Node reports a handshake that failed or took too long, but leaves the connection open: closing it is up
   * to us.
   */
  #onTlsError(error: NodeJS.ErrnoException, socket: TLSSocket): void {
    socket.destroy();
    if (this.#ofOtherVersion.has(socket)) this.#options.onFault("version");
    else this.#options.onFault(error.code === "ERR_TLS_HANDSHAKE_TIMEOUT" ? "deadline" : "handshake");
  }

  #release(key: string, socket: Socket, address: string): void {
    if (this.#pending.get(key)?.socket !== socket) return;
    this.#pending.delete(key);
    this.#pendingPerAddress.add(address, -1);
  }
}

/** Chooses the first own protocol that a socket offers. Notes a socket that has only other versions of one. */
function protocolChooser(own: readonly string[], ofOtherVersion: WeakSet<TLSSocket>) {
  const familyOf = (protocol: string): string | undefined => protocol.split("/")[0];
  const families = new Set(own.map(familyOf));
  return function (this: TLSSocket, { protocols }: { protocols: string[] }): string | undefined {
    const chosen = own.find((each) => protocols.includes(each));
    if (chosen === undefined && protocols.some((each) => families.has(familyOf(each))))
      ofOtherVersion.add(this);
    return chosen;
  };
}

function connectionKeyOf(socket: Socket): string {
  return `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress}`;
}

function listenError(error: NodeJS.ErrnoException, host: string, port: number): ConfigurationError {
  const place = `${host}:${port}`;
  switch (error.code) {
    case "EADDRINUSE":
      return new ConfigurationError(
        `${place} is in use by another process: stop it, or give this replica another port`,
      );
    case "EACCES":
      return new ConfigurationError(`this user may not listen on ${place}: choose a port of 1024 or above`);
    default:
      return new ConfigurationError(
        `cannot listen on ${place} (${error.code ?? error.message}): give an address of this machine`,
      );
  }
}
