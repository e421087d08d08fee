import type { TlsFiles } from "@destiny/gateway/http/gateway-tls";
import { InvalidArgumentError, Option } from "commander";
import { UsageError } from "../output/failure.ts";

/** The values of {@link tlsOptions}. */
export interface TlsFlags extends Partial<TlsFiles> {
  readonly clientCertAuth?: boolean;
}

/** The options for TLS, which have the names and meanings of etcd's. */
export function tlsOptions(): Option[] {
  return [
    new Option(
      "--cert-file <file>",
      "PEM file with the certificate and its chain; all ports then serve only TLS, and changes apply within a second",
    ),
    new Option("--key-file <file>", "PEM file with the private key of --cert-file"),
    new Option(
      "--trusted-ca-file <file>",
      "PEM file with authorities; every client must have a certificate from one of them",
    ),
    new Option(
      "--client-cert-auth [boolean]",
      "demand client certificates; needs --trusted-ca-file, which demands them in any case, as in etcd",
    ).argParser(parseBoolean),
  ];
}

/**
 * The files that the flags name, or undefined without TLS. Throws {@link UsageError} if a flag is missing.
 */
export function tlsFilesOf({
  certFile,
  keyFile,
  trustedCaFile,
  clientCertAuth,
}: TlsFlags): TlsFiles | undefined {
  if (clientCertAuth === true && trustedCaFile === undefined)
    throw new UsageError(
      "--client-cert-auth needs --trusted-ca-file, with the authority of the clients' certificates",
    );
  if (certFile !== undefined && keyFile !== undefined) return { certFile, keyFile, trustedCaFile };
  if (certFile === undefined && keyFile === undefined && trustedCaFile === undefined) return undefined;
  throw new UsageError("TLS needs both --cert-file and --key-file, which may name the same file");
}

/** etcd's manifests write `--client-cert-auth=true`. */
function parseBoolean(text: string): boolean {
  if (/^(1|t|true)$/i.test(text)) return true;
  if (/^(0|f|false)$/i.test(text)) return false;
  throw new InvalidArgumentError("Give true, false or no value.");
}
