import { generateKeyPairSync, hash, sign, X509Certificate } from "node:crypto";

/** A signer's TLS key and certificate, in PEM. */
export interface TlsIdentity {
  readonly key: string;
  readonly cert: string;
}

const Tag = { Integer: 2, Bits: 3, Oid: 6, Text: 12, UtcTime: 23, Time: 24, Sequence: 48, Set: 49 } as const;
/** The tag of a certificate's version field. */
const VERSION_TAG = 0xa0;
const ED25519_OID: Uint8Array = Uint8Array.of(43, 101, 112);
const COMMON_NAME_OID: Uint8Array = Uint8Array.of(85, 4, 3);

/**
 * Generates an Ed25519 key with a self-signed certificate (RFC 5280, RFC 8410). The host pins the certificate, so
 * it never expires.
 */
export function drawTlsIdentity(): TlsIdentity {
  const { privateKey, publicKey } = generateKeyPairSync("ed25519");
  const algorithm = der(Tag.Sequence, der(Tag.Oid, ED25519_OID));
  const commonName = der(Tag.Sequence, der(Tag.Oid, COMMON_NAME_OID), text(Tag.Text, "destiny signer"));
  const name = der(Tag.Sequence, der(Tag.Set, commonName));
  const body = der(
    Tag.Sequence,
    der(VERSION_TAG, der(Tag.Integer, Uint8Array.of(2))),
    der(Tag.Integer, Uint8Array.of(1)),
    algorithm,
    name,
    der(Tag.Sequence, text(Tag.UtcTime, "700101000000Z"), text(Tag.Time, "99991231235959Z")),
    name,
    publicKey.export({ format: "der", type: "spki" }),
  );
  const signature = der(Tag.Bits, Uint8Array.of(0), sign(null, body, privateKey));
  return {
    key: privateKey.export({ format: "pem", type: "pkcs8" }).toString(),
    cert: new X509Certificate(der(Tag.Sequence, body, algorithm, signature)).toString(),
  };
}

/** SHA-256 of a certificate, in lower-case hex. */
export function fingerprintOfCertificate(certificate: X509Certificate): string {
  return hash("sha256", certificate.raw, "hex");
}

/** One DER value of less than 64 KiB. */
function der(tag: number, ...parts: Uint8Array[]): Uint8Array {
  const content = Buffer.concat(parts);
  const { length } = content;
  const long = length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Uint8Array.of(tag, ...(length < 128 ? [length] : long)), content]);
}

function text(tag: number, value: string): Uint8Array {
  return der(tag, Buffer.from(value));
}
