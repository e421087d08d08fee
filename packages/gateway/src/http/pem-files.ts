import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { linesOf, readBytes } from "@destiny/system/files/read-text";

const PEM_BYTES_MAX = 1_048_576;
const REMEDY = "give a PEM file in UTF-8; openssl converts DER and PKCS #12";
const BEFORE_CERTIFICATE = /^(?=-----BEGIN [\w ]*CERTIFICATE-----)/m;

/** Reads all certificates of a PEM file, at least one. Throws {@link ConfigurationError}. */
export function readCertificates(flag: string, path: string): X509Certificate[] {
  // OpenSSL would ignore a damaged certificate and those after it, so each is parsed by itself.
  const [, ...blocks] = `\n${readPem(flag, path)}`.split(BEFORE_CERTIFICATE);
  if (blocks.length === 0) throw new ConfigurationError(`${flag} ${path} has no certificate: ${REMEDY}`);
  return blocks.map((block, index) => {
    try {
      return new X509Certificate(block);
    } catch {
      throw new ConfigurationError(`certificate ${index + 1} in ${flag} ${path} is damaged: copy it again`);
    }
  });
}

/**
 * Reads the first private key of a PEM file. Throws {@link ConfigurationError}, whose message never shows the
 * key.
 */
export function readPrivateKey(flag: string, path: string): KeyObject {
  const pem = readPem(flag, path);
  try {
    return createPrivateKey(pem);
  } catch {
    throw new ConfigurationError(
      pem.includes("ENCRYPTED")
        ? `${flag} ${path} has a passphrase: remove it with openssl pkey`
        : `${flag} ${path} has no valid private key: ${REMEDY}`,
    );
  }
}

/** Encodes one block of PEM. */
export function toPem(label: string, der: Buffer): string {
  return `-----BEGIN ${label}-----\n${der.toString("base64").replaceAll(/.{1,64}/g, "$&\n")}-----END ${label}-----\n`;
}

/** The text without indentation. The decoder is not strict, because OpenSSL ignores what is around the blocks. */
function readPem(flag: string, path: string): string {
  const bytes = readBytes(path, `give ${flag} a PEM file`, PEM_BYTES_MAX);
  if (bytes === null)
    throw new ConfigurationError(`${flag} ${path} is larger than 1 MiB: check that it is the right file`);
  return linesOf(new TextDecoder().decode(bytes))
    .map((line) => line.trim())
    .join("\n");
}
