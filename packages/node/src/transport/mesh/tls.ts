import { constants } from "node:crypto";
import {
  type ConnectionOptions,
  createSecureContext,
  type SecureContextOptions,
  type TlsOptions,
} from "node:tls";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import type { MeshOptions } from "./options.ts";

/** The ALPN name of the mesh protocol. Prevents mistaking another protocol's endpoint for a replica. */
export const PROTOCOL = "destiny/4";

/** TLS 1.3 alone, AES-128-GCM first, no tickets, and no authority. */
export function contextOptions(options: Pick<MeshOptions, "certPem" | "keyPem">): SecureContextOptions {
  return {
    cert: options.certPem,
    key: options.keyPem,
    // Peers are known by their fingerprints. With any other value, Node parses all its root certificates.
    ca: [],
    minVersion: "TLSv1.3",
    maxVersion: "TLSv1.3",
    ciphers: "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256",
    honorCipherOrder: true,
    // A session ticket is a bearer credential: whoever resumes with it shows no certificate.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

export function serverOptions(options: MeshOptions, handshakeTimeoutMillis: number): TlsOptions {
  return {
    ...contextOptions(options),
    requestCert: true,
    // `identify` authenticates the peer by fingerprint instead, so a wrong clock cannot prevent a link.
    rejectUnauthorized: false,
    handshakeTimeout: handshakeTimeoutMillis,
    ALPNProtocols: [PROTOCOL],
  };
}

/** TLS options for all outgoing connections. They share one context, so certificates are parsed once. */
export function clientOptions(options: MeshOptions): ConnectionOptions {
  try {
    const secureContext = createSecureContext(contextOptions(options));
    return { secureContext, rejectUnauthorized: false, ALPNProtocols: [PROTOCOL] };
  } catch (error) {
    const reason = errorText(error);
    throw new ConfigurationError(
      `the key does not fit the certificate (${reason}): restore both from the same \`destiny init\``,
    );
  }
}
