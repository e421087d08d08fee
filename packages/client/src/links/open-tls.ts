import { isIP, type Socket } from "node:net";
import {
  type ConnectionOptions,
  connect,
  createSecureContext,
  type SecureContext,
  type TLSSocket,
} from "node:tls";
import { DIGEST_BYTES, type Digest } from "@destiny/core/kernel/ids";
import { toDigest } from "@destiny/core/wire/reader";
import { OldEngineError } from "../epochs/errors.ts";
import { type OpenSocket, openSocket, type Target } from "./open-socket.ts";

/** Callbacks for the outcome of a connection attempt. Exactly one of them is called. */
export interface TlsOutcome {
  /** Called synchronously when the handshake completes, because the socket's next event may be its close. */
  readonly secured: (socket: TLSSocket) => void;
  /** `reached` is true if the TCP connection had been established. */
  readonly failed: (error: Error, reached: boolean) => void;
}

/** How one connection attempt is made. */
export interface TlsAttempt {
  /** Aborts the attempt. */
  readonly signal: AbortSignal;
  /** Opens the TCP connection; {@link openSocket} by default. */
  readonly openSocket?: OpenSocket | undefined;
}

let sharedContext: SecureContext | undefined;

/**
 * Returns the TLS context that all clients of the process share. Creating a context takes milliseconds, and a
 * context contains nothing that is specific to a cluster.
 */
export function clientContext(): SecureContext {
  // Certificates are pinned. Without `ca`, Node would parse all its root certificates.
  sharedContext ??= createSecureContext({ ca: [], minVersion: "TLSv1.3", maxVersion: "TLSv1.3" });
  return sharedContext;
}

/** The TLS options for a replica's port. The certificate is self-signed, so the caller compares its fingerprint. */
export function tlsOptionsFor(host: string, protocols: readonly string[]): ConnectionOptions {
  return {
    secureContext: clientContext(),
    ALPNProtocols: [...protocols],
    rejectUnauthorized: false,
    ...(isIP(host) === 0 && { servername: host }),
  };
}

/**
 * Returns the SHA-256 of the peer's certificate in lower-case hex, as in `client.json`. Returns undefined for
 * a resumed TLS session, in which the peer shows no certificate; clients never offer to resume a session.
 */
export function fingerprintOf(socket: TLSSocket): string | undefined {
  if (socket.isSessionReused()) return undefined;
  return socket.getPeerX509Certificate()?.fingerprint256.replaceAll(":", "").toLowerCase();
}

/** The bytes that only the two ends of this TLS session derive, under its ALPN protocol (RFC 8446, 7.5). */
export function bindingOf(socket: TLSSocket): Digest {
  return toDigest(
    socket.exportKeyingMaterial(DIGEST_BYTES, `EXPORTER-${socket.alpnProtocol}`, Buffer.alloc(0)),
  );
}

/** Opens a TCP connection to the target, and performs the TLS handshake. */
export function openTls(
  target: Target,
  options: ConnectionOptions,
  { signal, openSocket: open = openSocket }: TlsAttempt,
  outcome: TlsOutcome,
): void {
  open(target, signal).then(
    (socket) => startTlsHandshake(socket, options, signal, outcome),
    (error: Error) => outcome.failed(error, false),
  );
}

function startTlsHandshake(
  socket: Socket,
  options: ConnectionOptions,
  signal: AbortSignal,
  { secured, failed }: TlsOutcome,
): void {
  const tls = connect({ ...options, socket });
  let reason: Error | undefined;
  const abort = (): void => void tls.destroy(signal.reason);
  const onError = (error: NodeJS.ErrnoException): void => {
    reason ??= error.code === "ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL" ? new OldEngineError() : error;
  };
  const onClose = (): void => {
    signal.removeEventListener("abort", abort);
    failed(reason ?? new Error("the connection ended before it was secure"), true);
  };
  signal.addEventListener("abort", abort, { once: true });
  tls.on("error", onError);
  tls.once("close", onClose);
  tls.once("secureConnect", () => {
    signal.removeEventListener("abort", abort);
    tls.off("close", onClose);
    secured(tls);
  });
}
