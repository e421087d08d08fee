import type { TLSSocket, TlsOptions } from "node:tls";
import { TRANSFER_PROTOCOL } from "@destiny/client/attachments/transfer-messages";
import { encodeEpochNotice } from "@destiny/client/epochs/epoch-notice";
import { EPOCH_PROTOCOL } from "@destiny/client/epochs/epoch-page";
import { CLIENT_PROTOCOLS } from "@destiny/client/links/client-protocols";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { errorText } from "@destiny/core/kernel/thrown";
import { encodeFrame } from "@destiny/core/wire/frame-parser";
import { Countdown } from "@destiny/system/time/running-time";
import { Listener } from "../mesh/listener.ts";
import { DEFAULT_LIMITS, type MeshFault } from "../mesh/options.ts";
import { contextOptions } from "../mesh/tls.ts";
import { EpochServer } from "./epoch-server.ts";
import {
  BACKFILL_PROTOCOL,
  type ClientFault,
  type ClientLimits,
  type ClientPortOptions,
  DEFAULT_CLIENT_LIMITS,
  EXPORT_PROTOCOL,
} from "./options.ts";

/** Takes a client's connection. It calls `admitted` after a valid hello. */
type Receiver = (socket: TLSSocket, admitted: () => void) => void;

/**
 * A machine's port for clients. The port answers questions about epochs itself, also while no replica runs,
 * and gives all other connections to the `ClientServer` of the running replica. If the port stays open from
 * one epoch to the next, clients that connect in between wait for the next server, and are welcomed as soon
 * as that server opens.
 */
export class ClientPort {
  readonly #options: ClientPortOptions;
  readonly #limits: ClientLimits;
  readonly #epochs: EpochServer;
  /**
   * The connections that wait for a server, each with the function that hands it to the server. They count
   * against the limit of pending connections.
   */
  readonly #waiting = new Map<TLSSocket, (receiver: Receiver) => void>();
  #receiver: Receiver | undefined;
  #listener: Listener | undefined;
  #closed = false;

  private constructor(options: ClientPortOptions) {
    this.#options = options;
    this.#limits = { ...DEFAULT_CLIENT_LIMITS, ...options.limits };
    this.#epochs = new EpochServer(options.epochs, this.#limits, (fault) => this.#report(fault));
  }

  /**
   * Starts listening. Throws {@link ConfigurationError} if the key, the certificate or the port is unusable.
   */
  static async open(options: ClientPortOptions): Promise<ClientPort> {
    const port = new ClientPort(options);
    await port.#listen();
    return port;
  }

  /** The number of the port. */
  get port(): number {
    return present(this.#listener, "an open port listens").port;
  }

  /** The newest epoch that this machine knows. */
  get epoch(): number {
    return this.#options.epochs.handovers().length;
  }

  /** The handover that begins that epoch; undefined in epoch 0. */
  get handover(): Uint8Array | undefined {
    return this.#options.epochs.handovers().at(-1);
  }

  /**
   * Hands the waiting connections and all later ones to a server. After a call with undefined, new
   * connections wait.
   */
  serve(receiver: Receiver | undefined): void {
    this.#receiver = receiver;
    if (receiver !== undefined) for (const pass of [...this.#waiting.values()]) pass(receiver);
  }

  /** Closes the port and all its connections. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#listener?.close();
  }

  async #listen(): Promise<void> {
    const { pendingMax, pendingPerAddressMax } = this.#limits;
    this.#listener = await openListener({
      listen: this.#options.listen,
      tls: tlsOptions(this.#options, this.#limits),
      limits: { ...DEFAULT_LIMITS, pendingMax, pendingPerAddressMax },
      onSecure: (socket, admitted) => this.#onSecure(socket, admitted),
      onFault: (fault) => this.#report(faultOfListener(fault)),
    });
  }

  #onSecure(socket: TLSSocket, admitted: () => void): void {
    const protocol = socket.alpnProtocol || "";
    socket.on("error", () => socket.destroy());
    if (this.#closed || !ALL_PROTOCOLS.includes(protocol)) {
      socket.destroy();
      this.#report("handshake");
    } else if (protocol === EPOCH_PROTOCOL) this.#epochs.answer(socket);
    else if (protocol === BACKFILL_PROTOCOL)
      (this.#options.backfill ?? (() => socket.destroy()))(socket, admitted);
    else if (protocol === TRANSFER_PROTOCOL)
      (this.#options.transfers ?? (() => socket.destroy()))(socket, admitted);
    else if (this.#receiver === undefined) this.#holdUntilServed(socket, admitted);
    else this.#receiver(socket, admitted);
  }

  #holdUntilServed(socket: TLSSocket, admitted: () => void): void {
    const deadline = new Countdown(this.#limits.handshakeTimeoutMillis, () => socket.destroy());
    const forget = (): void => {
      deadline.stop();
      this.#waiting.delete(socket);
    };
    socket.once("close", forget);
    this.#waiting.set(socket, (receiver) => {
      forget();
      if (!socket.destroyed) receiver(socket, admitted);
    });
    if (CLIENT_PROTOCOLS.includes(socket.alpnProtocol || ""))
      socket.write(encodeFrame(encodeEpochNotice(this.epoch)));
  }

  #report(fault: ClientFault): void {
    if (!this.#closed) this.#options.report(fault, undefined);
  }
}

/** The ALPN protocols in the order of preference. */
const ALL_PROTOCOLS = [
  EPOCH_PROTOCOL,
  ...CLIENT_PROTOCOLS,
  EXPORT_PROTOCOL,
  BACKFILL_PROTOCOL,
  TRANSFER_PROTOCOL,
];

/**
 * TLS 1.3 only and no session tickets, as between replicas. Clients authenticate by signatures, not by
 * certificates.
 */
function tlsOptions(options: ClientPortOptions, limits: ClientLimits): TlsOptions {
  return {
    ...contextOptions(options),
    handshakeTimeout: limits.handshakeTimeoutMillis,
    ALPNProtocols: ALL_PROTOCOLS,
  };
}

function openListener(options: Parameters<typeof Listener.open>[0]): Promise<Listener> {
  return Listener.open(options).catch((error: unknown) => {
    if (error instanceof ConfigurationError) throw error;
    const reason = errorText(error);
    throw new ConfigurationError(
      `the key does not fit the certificate (${reason}): restore both from the same \`destiny init\``,
    );
  });
}

function faultOfListener(fault: MeshFault): ClientFault {
  if (fault === "version") return "old-library";
  return fault === "crowded" || fault === "deadline" ? fault : "handshake";
}
