// etcd's rules for a client's certificate, where OpenSSL's differ (packages/gateway/README.md#tls).
import "reflect-metadata"; // The certificate library looks for it while it loads.
import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { BasicConstraintsExtension, X509Certificate as ParsedCertificate } from "@peculiar/x509";
import { isValidNow } from "./certificate-dates.ts";

/** The client's certificate and the intermediates that are examined. */
const CHAIN_LENGTH_MAX = 4;
const RSA_BITS_MIN = 2_048;
const CURVES = ["prime256v1", "secp384r1", "secp521r1"];
/** The extended key usages `clientAuth` and `anyExtendedKeyUsage`. */
const CLIENT_USAGES = ["1.3.6.1.5.5.7.3.2", "2.5.29.37.0"];
/** Key usage, alternative names, basic constraints and extended key usage. Only these may be critical. */
const KNOWN_EXTENSIONS = ["2.5.29.15", "2.5.29.17", "2.5.29.19", "2.5.29.37"];
/** Constraints on names and on policies, which this module cannot evaluate. */
const CONSTRAINTS = ["2.5.29.30", "2.5.29.36"];

/** Whether a certificate's extended key usage, if it has one, includes clients. */
export function isForClients({ keyUsage }: X509Certificate): boolean {
  return keyUsage?.some((usage) => CLIENT_USAGES.includes(usage)) ?? true;
}

/** Whether a certificate names this issuer and has its signature. */
export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.issuer === issuer.subject && certificate.verify(issuer.publicKey);
}

/**
 * Judges a client that OpenSSL has refused. Unlike OpenSSL, it tries every authority with the issuer's name,
 * and ignores the key usage of the client's own certificate. Returns undefined for a client that may stay.
 */
export function refusalOfClient(
  socket: TLSSocket,
  authorities: readonly X509Certificate[],
): string | undefined {
  try {
    let refusal: string | undefined;
    for (const path of signedPaths(chainOf(socket, authorities), authorities)) {
      const fault = faultOfPath(path);
      if (fault === undefined) return undefined;
      refusal ??= fault;
    }
    return refusal ?? "the client's certificate is not from --trusted-ca-file";
  } catch {
    return "the client's certificate cannot be read";
  }
}

function chainOf(socket: TLSSocket, authorities: readonly X509Certificate[]): X509Certificate[] {
  const chain = new Set<DetailedPeerCertificate>();
  // Node follows the issuers through the authorities, and would never leave a cycle.
  let next = socket.getPeerCertificate(!haveCycle(authorities)) as DetailedPeerCertificate | undefined;
  for (; next?.raw !== undefined && !chain.has(next); next = next.issuerCertificate) chain.add(next);
  return [...chain].slice(0, CHAIN_LENGTH_MAX).map(({ raw }) => new X509Certificate(raw));
}

/** Whether some authorities have issued each other's certificates. */
function haveCycle(authorities: readonly X509Certificate[]): boolean {
  const issued = authorities.filter(
    (each) => !each.checkIssued(each) && authorities.some((other) => each.checkIssued(other)),
  );
  return issued.length > 0 && (issued.length === authorities.length || haveCycle(issued));
}

/** The paths from the client's certificate to an authority in which each is signed by the next. */
function* signedPaths(
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): Generator<X509Certificate[]> {
  for (let length = 1; length <= chain.length; length += 1) {
    for (const authority of authorities) {
      const path = [...chain.slice(0, length), authority];
      // From the authority downwards, so that a stranger cannot choose a key that is slow to verify with.
      let at = length;
      while (at > 0 && isSignedBy(path[at - 1] as X509Certificate, path[at] as X509Certificate)) at -= 1;
      if (at === 0) yield path;
    }
  }
}

function faultOfPath(path: readonly X509Certificate[]): string | undefined {
  for (const [depth, certificate] of path.entries()) {
    const fault = faultOf(certificate, depth, depth === path.length - 1);
    if (fault !== undefined) return `${depth === 0 ? "" : "an issuer of "}the client's certificate ${fault}`;
  }
  return undefined;
}

function faultOf(certificate: X509Certificate, depth: number, isAuthority: boolean): string | undefined {
  if (!isValidNow(certificate)) return "is not valid at this time";
  if (!isForClients(certificate)) return "is not for client authentication";
  if (depth > 0 && !certificate.ca) return "may not issue certificates";
  const parsed = new ParsedCertificate(certificate.toString());
  if (depth - 1 > (parsed.getExtension(BasicConstraintsExtension)?.pathLength ?? depth))
    return "allows fewer intermediates";
  if (!hasStrongKey(certificate) || !(isAuthority || hasStrongSignature(parsed)))
    return "has a weak key or signature";
  const isRestricted = parsed.extensions.some(({ type, critical }) =>
    critical ? !KNOWN_EXTENSIONS.includes(type) : CONSTRAINTS.includes(type),
  );
  return isRestricted ? "has constraints or a critical extension, and OpenSSL refuses the chain" : undefined;
}

function hasStrongKey({ publicKey }: X509Certificate): boolean {
  const { modulusLength = 0, namedCurve = "" } = publicKey.asymmetricKeyDetails ?? {};
  return (
    publicKey.asymmetricKeyType === "ed25519" || modulusLength >= RSA_BITS_MIN || CURVES.includes(namedCurve)
  );
}

function hasStrongSignature({ signatureAlgorithm }: ParsedCertificate): boolean {
  const { name, hash } = signatureAlgorithm as { name?: string; hash?: { name: string } };
  return /^(SHA-(256|384|512)|Ed25519)$/.test(hash?.name ?? name ?? "");
}
