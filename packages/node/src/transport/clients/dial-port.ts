import type { TLSSocket } from "node:tls";
import type { Target } from "@destiny/client/links/open-socket";
import { openTls, type TlsAttempt, tlsOptionsFor } from "@destiny/client/links/open-tls";

/**
 * Connects to a client port, and offers an ALPN protocol. The caller must compare the certificate's
 * fingerprint.
 */
export function dialClientPort(address: Target, protocol: string, attempt: TlsAttempt): Promise<TLSSocket> {
  const tls = tlsOptionsFor(address.host, [protocol]);
  return new Promise((resolve, failed) => {
    // The listener ignores errors, because the stream's iterator reports them.
    const secured = (socket: TLSSocket): void => resolve(socket.on("error", () => undefined));
    openTls(address, tls, attempt, { secured, failed });
  });
}
