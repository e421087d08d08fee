import { constants, X509Certificate } from "node:crypto";
import { createSecureContext, type TLSSocket, type TlsOptions } from "node:tls";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Logger } from "pino";
import { followFiles } from "./follow-files.ts";
import { readCertificates, readPrivateKey, toPem } from "./pem-files.ts";

/** Each reason for refusing a connection is logged once in this time. */
const REFUSAL_LOG_MILLIS = 10_000;
/**
 * OpenSSL's suffix that trusts a certificate for client authentication. With it, an intermediate authority
 * needs no root, as in etcd.
 */
const TRUSTED_FOR_CLIENTS = Buffer.from("300c300a06082b06010505070302", "hex");

/** The files that `--cert-file`, `--key-file` and `--trusted-ca-file` name. */
export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile?: string | undefined;
}

interface Identity {
  readonly own: X509Certificate;
  readonly cert: string;
  readonly key: string;
}

type TlsLog = Pick<Logger, "info" | "warn">;

/**
 * The certificate of a gateway's ports, and the authorities of its clients' certificates
 * (docs/adr/gateway-tls.md).
 */
export class GatewayTls {
  readonly demandsCertificate: boolean;
  readonly #files: TlsFiles;
  readonly #log: TlsLog;
  readonly #clients = new Set<TLSSocket>();
  readonly #refusalTimes = new Map<string, number>();
  #identity: Identity;
  #authorities: readonly X509Certificate[];
  #options: TlsOptions | undefined;

  /** Reads the files. Throws {@link ConfigurationError}. */
  constructor(files: TlsFiles, log: TlsLog) {
    this.#files = files;
    this.#log = log;
    this.demandsCertificate = files.trustedCaFile !== undefined;
    this.#identity = readIdentity(files);
    this.#authorities = readAuthorities(files);
    this.#warnOfDates();
  }

  /** The options for a new connection. The object stays the same until the content of a file changes. */
  get options(): TlsOptions {
    this.#options ??= {
      cert: this.#identity.cert,
      key: this.#identity.key,
      ca: this.#authorities.map(({ raw }) =>
        toPem("TRUSTED CERTIFICATE", Buffer.concat([raw, TRUSTED_FOR_CLIENTS])),
      ),
      requestCert: this.demandsCertificate,
      rejectUnauthorized: true,
      minVersion: "TLSv1.2",
      // A resumed session would skip the check of the client's certificate.
      secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
    };
    return this.#options;
  }

  /** Reads the files again when they change, and at SIGHUP. Returns the function that stops this. */
  follow(): () => void {
    const { certFile, keyFile, trustedCaFile } = this.#files;
    const stops = [this.#follow([certFile, keyFile], "certificate", () => this.#reloadIdentity())];
    if (trustedCaFile !== undefined)
      stops.push(this.#follow([trustedCaFile], "list of authorities", () => this.#reloadAuthorities()));
    return () => {
      for (const stop of stops) stop();
    };
  }

  /**
   * Whether a connection that has finished its handshake with these options may stay. It is closed when its
   * authority is removed.
   */
  admit(socket: TLSSocket, options: TlsOptions): boolean {
    if (!this.demandsCertificate) return true;
    if (options !== this.#options && !this.#isIssuedByAuthority(socket)) return false;
    this.#clients.add(socket);
    socket.once("close", () => this.#clients.delete(socket));
    return true;
  }

  /** Logs a refused connection. `reason` is one of a fixed set of texts. */
  logRefusal(address: string | undefined, reason: string): void {
    const now = performance.now();
    const last = this.#refusalTimes.get(reason);
    if (last !== undefined && now - last < REFUSAL_LOG_MILLIS) return;
    this.#refusalTimes.set(reason, now);
    this.#log.warn({ address }, `a connection is refused, because ${reason}`);
  }

  /** `reload` returns whether anything has changed. */
  #follow(paths: readonly string[], what: string, reload: () => boolean): () => void {
    let isRefused = false;
    return followFiles(paths, () => {
      try {
        if (reload() || isRefused) this.#log.info({ file: paths[0] }, `the ${what} is reloaded`);
        isRefused = false;
      } catch (error) {
        isRefused = true;
        this.#log.warn(`the earlier ${what} stays in force, because ${(error as Error).message}`);
      }
    });
  }

  #reloadIdentity(): boolean {
    const identity = readIdentity(this.#files);
    if (identity.cert === this.#identity.cert) return false;
    if (Date.parse(identity.own.validTo) < Date.now())
      throw new ConfigurationError(`--cert-file ${this.#files.certFile} expired on ${identity.own.validTo}`);
    this.#identity = identity;
    this.#options = undefined;
    this.#warnOfDates();
    return true;
  }

  #reloadAuthorities(): boolean {
    const [earlier, authorities] = [this.#authorities, readAuthorities(this.#files)];
    if (authorities.join() === earlier.join()) return false;
    this.#authorities = authorities;
    this.#options = undefined;
    const kept = new Set(authorities.map(String));
    if (earlier.some((authority) => !kept.has(String(authority))))
      for (const socket of this.#clients) if (!this.#isIssuedByAuthority(socket)) socket.destroy();
    return true;
  }

  /** Follows no chain: a client with a longer chain connects again, and OpenSSL decides. */
  #isIssuedByAuthority(socket: TLSSocket): boolean {
    const raw = socket.destroyed ? undefined : socket.getPeerCertificate().raw;
    if (raw === undefined) return false;
    const client = new X509Certificate(raw);
    return this.#authorities.some((each) => client.checkIssued(each) && client.verify(each.publicKey));
  }

  #warnOfDates(): void {
    const { validFrom, validTo } = this.#identity.own;
    if (Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo)) return;
    this.#log.warn(
      `clients will refuse --cert-file ${this.#files.certFile}, which is valid only from ${validFrom} to ${validTo}`,
    );
  }
}

/** The key's certificate may be anywhere in the chain. */
function readIdentity({ certFile, keyFile }: TlsFiles): Identity {
  const chain = readCertificates("--cert-file", certFile);
  const privateKey = readPrivateKey("--key-file", keyFile);
  const own = chain.find((certificate) => certificate.checkPrivateKey(privateKey));
  if (own === undefined) {
    throw new ConfigurationError(
      `--key-file ${keyFile} is not the key of --cert-file ${certFile}: give the key for which the certificate was issued`,
    );
  }
  const cert = [own, ...chain.filter((certificate) => certificate !== own)].join("");
  const key = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  try {
    createSecureContext({ cert, key });
  } catch (error) {
    throw new ConfigurationError(
      `TLS cannot use --cert-file ${certFile} (${(error as Error).message}): issue another`,
    );
  }
  return { own, cert, key };
}

function readAuthorities({ trustedCaFile }: TlsFiles): X509Certificate[] {
  return trustedCaFile === undefined ? [] : readCertificates("--trusted-ca-file", trustedCaFile);
}
