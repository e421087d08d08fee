import { constants } from "node:crypto";
import { once } from "node:events";
import type { AddressInfo, Socket } from "node:net";
import { createServer, type Server, type TLSSocket } from "node:tls";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { type Address, EVERY_HOST, formatAddress } from "./address.ts";
import { Handshakes } from "./handshakes.ts";
import { Lane, type ServedSigner } from "./lane.ts";
import { limitedLog } from "./limited-log.ts";
import { fingerprintOfCertificate, type TlsIdentity } from "./tls-identity.ts";

const KEEP_ALIVE_MILLIS = 10_000;

/** What an external signer serves, where, and to whom. */
export interface TlsServerOptions {
  readonly signer: ServedSigner;
  readonly tls: TlsIdentity;
  readonly listen: Address;
  /** SHA-256 of the only certificate that is served, in lower-case hex. */
  readonly hostCertificate: string;
  /**
   * Is called before each hello. Records that a host has connected, and returns whether one had connected
   * before.
   */
  readonly markServed: () => boolean;
  readonly log: (line: string) => void;
  /** `markServed` failed, and the process must end. */
  readonly onFailure: (cause: unknown) => void;
}

/** Serves one host over TLS 1.3. The host's newest connection replaces the older one. */
export class SignerTlsServer {
  readonly #options: TlsServerOptions;
  readonly #server: Server;
  readonly #handshakes = new Handshakes();
  readonly #logHost: (line: string) => void;
  readonly #logStranger: (line: string) => void;
  #host: TLSSocket | undefined;
  #lane: Lane | undefined;

  private constructor(options: TlsServerOptions) {
    this.#options = options;
    this.#logHost = limitedLog(options.log);
    this.#logStranger = limitedLog(options.log);
    this.#server = createServer({
      ...options.tls,
      minVersion: "TLSv1.3",
      requestCert: true,
      // The pin decides, and no authority.
      rejectUnauthorized: false,
      ca: [],
      // Without tickets and without a cache of sessions, every connection must prove its key.
      secureOptions: constants.SSL_OP_NO_TICKET,
    });
    this.#server.on("connection", (socket: Socket) => this.#handshakes.begin(socket));
    this.#server.on("secureConnection", (socket) => this.#authenticate(socket));
    this.#server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
      // Health checks connect and leave.
      if (error.code !== "ECONNRESET") this.#logStranger(`a TLS handshake failed: ${error.code}`);
      socket.destroy();
    });
  }

  /** Throws `ConfigurationError` if the address cannot be listened on. */
  static async listen(options: TlsServerOptions): Promise<SignerTlsServer> {
    const server = new SignerTlsServer(options);
    const { host, port } = options.listen;
    server.#server.listen(host === EVERY_HOST ? { port } : { host, port });
    await once(server.#server, "listening").catch(({ code }: NodeJS.ErrnoException) => {
      const advice = code === "EADDRINUSE" ? "stop the program that has this port, or " : "";
      throw new ConfigurationError(
        `cannot listen on ${formatAddress(options.listen)} (${code}): ${advice}name an address of this machine with --listen`,
      );
    });
    server.#server.on("error", (error) => server.#logStranger(`a connection failed: ${error.message}`));
    return server;
  }

  /** The address that the server listens on. */
  get address(): Address {
    return { host: this.#options.listen.host, port: (this.#server.address() as AddressInfo).port };
  }

  /** Ends all connections, and resolves when the signer has finished the host's calls. */
  async close(): Promise<void> {
    this.#server.close();
    this.#handshakes.close();
    this.#host?.destroy();
    await this.#lane?.close();
  }

  #authenticate(socket: TLSSocket): void {
    socket.on("error", () => socket.destroy());
    const certificate = socket.isSessionReused() ? undefined : socket.getPeerX509Certificate();
    const shown = certificate === undefined ? "none" : fingerprintOfCertificate(certificate);
    if (shown !== this.#options.hostCertificate) {
      this.#logStranger(`refused ${socket.remoteAddress}, whose certificate is not the host's: ${shown}`);
      socket.destroy();
      return;
    }
    this.#handshakes.finish(socket);
    this.#serve(socket).catch(this.#options.onFailure);
  }

  async #serve(socket: TLSSocket): Promise<void> {
    const { signer, markServed } = this.#options;
    const from = socket.remoteAddress;
    this.#host?.destroy();
    this.#host = socket;
    // The hello and the recalled records must show all that the older connection has caused.
    await this.#lane?.close();
    if (socket.destroyed) return;

    socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MILLIS);
    this.#lane = new Lane(socket, signer, { hasServed: markServed(), log: this.#logHost });
    this.#logHost(`the host connected from ${from}`);
    socket.once("close", () => this.#logHost(`the host's connection from ${from} ended`));
  }
}
