import { constants, X509Certificate } from "node:crypto";
import { createSecureContext, type TLSSocket, type TlsOptions } from "node:tls";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Logger } from "pino";
import { CertificateDates, isValidNow } from "./certificate-dates.ts";
import { followFiles } from "./follow-files.ts";
import { readCertificates, readPrivateKey, toPem } from "./pem-files.ts";
import { type RefusalLog, refusalLog } from "./refusal-log.ts";

const DATE_CHECK_MILLIS = 1_000;
/**
 * OpenSSL's suffix that trusts a certificate for client authentication. With it, an intermediate authority
 * needs no root, as in etcd. `tls.createServer` does not pass `allowPartialTrustChain` on.
 */
const TRUSTED_FOR_CLIENTS = Buffer.from("300c300a06082b06010505070302", "hex");
/** The opposite suffix. OpenSSL ignores the extended key usage of a trusted certificate, and etcd does not. */
const REJECTED_FOR_CLIENTS = Buffer.from("300ca00a06082b06010505070302", "hex");
/** The extended key usages `clientAuth` and `anyExtendedKeyUsage`. */
const CLIENT_USAGES = ["1.3.6.1.5.5.7.3.2", "2.5.29.37.0"];

/** The files that `--cert-file`, `--key-file` and `--trusted-ca-file` name. */
export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile?: string | undefined;
}

interface Identity {
  readonly own: X509Certificate;
  readonly chain: readonly X509Certificate[];
  readonly cert: string;
  readonly key: string;
}

type TlsLog = Pick<Logger, "info" | "warn">;

/**
 * The certificate of a gateway's ports, and the authorities of its clients' certificates
 * (packages/gateway/README.md#tls).
 */
export class GatewayTls {
  readonly demandsCertificate: boolean;
  readonly #files: TlsFiles;
  readonly #log: TlsLog;
  readonly #clients = new Set<TLSSocket>();
  readonly #refusals: RefusalLog;
  /** By the name of the flag. */
  readonly #dates = new Map<string, CertificateDates>();
  #identity: Identity;
  #authorities: readonly X509Certificate[];
  #options: TlsOptions | undefined;

  /** Reads the files. Throws {@link ConfigurationError}. */
  constructor(files: TlsFiles, log: TlsLog) {
    this.#files = files;
    this.#log = log;
    this.#refusals = refusalLog(log);
    this.demandsCertificate = files.trustedCaFile !== undefined;
    this.#identity = readIdentity(files);
    this.#authorities = readAuthorities(files);
    this.#noteDates("cert-file", files.certFile, this.#identity.chain);
    this.#noteDates("trusted-ca-file", files.trustedCaFile, this.#authorities);
    const { own } = this.#identity;
    if (!isValidNow(own))
      log.warn(
        `clients will refuse --cert-file ${files.certFile}, which is valid only from ${own.validFrom} to ${own.validTo}`,
      );
  }

  /** For each flag with certificates, when the first of those in force expires, in seconds since 1970. */
  get expiries(): [flag: string, seconds: number][] {
    return [...this.#dates].map(([flag, { expirySeconds }]) => [flag, expirySeconds]);
  }

  /** Equal for gateways with the same certificate and the same authorities. */
  get fingerprint(): string {
    return [this.#identity.own, ...this.#authorities].map((each) => each.fingerprint256).join();
  }

  /** The options for a new connection. The object stays the same until the content of a file changes. */
  get options(): TlsOptions {
    this.#options ??= {
      cert: this.#identity.cert,
      key: this.#identity.key,
      ca: this.#authorities.map((each) =>
        toPem(
          "TRUSTED CERTIFICATE",
          Buffer.concat([each.raw, isForClients(each) ? TRUSTED_FOR_CLIENTS : REJECTED_FOR_CLIENTS]),
        ),
      ),
      requestCert: this.demandsCertificate,
      rejectUnauthorized: true,
      minVersion: "TLSv1.2",
      // A resumed session would skip the check of the client's certificate.
      secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
    };
    return this.#options;
  }

  /** Reloads changed files, also at SIGHUP, and announces expiries. Returns the function that stops this. */
  follow(): () => void {
    const { certFile, keyFile, trustedCaFile } = this.#files;
    const stops = [this.#follow([certFile, keyFile], "certificate", () => this.#reloadIdentity())];
    if (trustedCaFile !== undefined)
      stops.push(this.#follow([trustedCaFile], "list of authorities", () => this.#reloadAuthorities()));
    const timer = setInterval(() => this.#warnOfDates(), DATE_CHECK_MILLIS).unref();
    return () => {
      clearInterval(timer);
      for (const stop of stops) stop();
    };
  }

  /**
   * Whether a connection that has finished its handshake with these options may stay. It is closed when its
   * authority is removed.
   */
  admit(socket: TLSSocket, options: TlsOptions): boolean {
    if (!this.demandsCertificate) return true;
    if (options !== this.#options && String(options.ca) !== String(this.options.ca)) {
      this.logRefusal(socket.remoteAddress, "--trusted-ca-file has changed during its handshake");
      return false;
    }
    this.#clients.add(socket);
    socket.once("close", () => this.#clients.delete(socket));
    return true;
  }

  /** Logs a refused connection. `reason` is one of a fixed set of texts. */
  logRefusal(address: string | undefined, reason: string): void {
    this.#refusals(address, `a connection is refused, because ${reason}`);
  }

  /** `reload` returns whether anything has changed. */
  #follow(paths: readonly string[], what: string, reload: () => boolean): () => void {
    let isRefused = false;
    return followFiles(
      paths,
      () => {
        if (reload() || isRefused) this.#log.info({ file: paths[0] }, `the ${what} is reloaded`);
        isRefused = false;
      },
      (cause) => {
        isRefused = true;
        this.#log.warn(`the earlier ${what} stays in force, because ${cause}`);
      },
    );
  }

  #reloadIdentity(): boolean {
    const identity = readIdentity(this.#files);
    if (identity.cert === this.#identity.cert) return false;
    if (Date.parse(identity.own.validTo) < Date.now())
      throw new ConfigurationError(`--cert-file ${this.#files.certFile} expired on ${identity.own.validTo}`);
    if (!isValidNow(identity.own))
      throw new ConfigurationError(
        `--cert-file ${this.#files.certFile} is valid only from ${identity.own.validFrom}, and will apply then`,
      );
    this.#identity = identity;
    this.#options = undefined;
    this.#noteDates("cert-file", this.#files.certFile, identity.chain);
    return true;
  }

  #reloadAuthorities(): boolean {
    const earlier = this.#authorities;
    const authorities = readAuthorities(this.#files);
    if (authorities.join() === earlier.join()) return false;
    this.#authorities = authorities;
    this.#options = undefined;
    this.#noteDates("trusted-ca-file", this.#files.trustedCaFile, authorities);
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

  #noteDates(flag: string, path: string | undefined, certificates: readonly X509Certificate[]): void {
    if (path !== undefined) this.#dates.set(flag, new CertificateDates(`--${flag} ${path}`, certificates));
  }

  #warnOfDates(): void {
    for (const dates of this.#dates.values())
      for (const warning of dates.takeWarnings(Date.now())) this.#log.warn(warning);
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
  return { own, chain, cert, key };
}

/** Whether a certificate's extended key usage, if it has one, includes clients. */
function isForClients({ keyUsage }: X509Certificate): boolean {
  return keyUsage?.some((usage) => CLIENT_USAGES.includes(usage)) ?? true;
}

function readAuthorities({ trustedCaFile }: TlsFiles): X509Certificate[] {
  return trustedCaFile === undefined ? [] : readCertificates("--trusted-ca-file", trustedCaFile);
}
