import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { readBytes } from "@destiny/system/files/read-text";

const PEM_BYTES_MAX = 1_048_576;
const BEGIN = "-----BEGIN ";

interface Block {
  readonly label: string;
  readonly body: string;
}

/** Reads all certificates of a PEM file, at least one. Throws {@link ConfigurationError}. */
export function readCertificates(flag: string, path: string): X509Certificate[] {
  return readBlocks(flag, path, "CERTIFICATE").map(({ body }, index) => {
    try {
      return new X509Certificate(Buffer.from(body, "base64"));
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
  const [{ label, body }] = readBlocks(flag, path, "PRIVATE KEY");
  if (label.startsWith("ENCRYPTED") || body.includes("Proc-Type:"))
    throw new ConfigurationError(`${flag} ${path} has a passphrase: remove it with openssl pkey`);
  try {
    return createPrivateKey(toPem(label, Buffer.from(body, "base64")));
  } catch {
    throw new ConfigurationError(`the ${label} in ${flag} ${path} is damaged, or is no key for TLS`);
  }
}

/** Encodes one block of PEM. */
export function toPem(label: string, der: Buffer): string {
  return `${BEGIN}${label}-----\n${der.toString("base64").replaceAll(/.{1,64}/g, "$&\n")}-----END ${label}-----\n`;
}

/** The blocks whose label ends with `kind`. */
function readBlocks(flag: string, path: string, kind: string): [Block, ...Block[]] {
  const [, ...parts] = readPemText(flag, path).split(BEGIN);
  const blocks = parts.map((part) => {
    const [, label, body = ""] = /^([A-Z\d ]{1,40})-----(.*?)-----END \1-----/s.exec(part) ?? [];
    if (label !== undefined) return { label, body };
    throw new ConfigurationError(
      `${flag} ${path} has a BEGIN line without its END line: copy the whole file`,
    );
  });
  const [first, ...others] = blocks.filter(({ label }) => label.endsWith(kind));
  if (first !== undefined) return [first, ...others];
  const labels = [...new Set(blocks.map(({ label }) => label))].slice(0, 3).join(" and ");
  throw new ConfigurationError(
    labels === ""
      ? `${flag} ${path} has no line ${BEGIN}${kind}-----: give a PEM file; openssl converts DER and PKCS #12`
      : `${flag} ${path} has no ${kind}, only ${labels}: check that it is the right file`,
  );
}

/**
 * Also reads UTF-16, a string from JSON, and base64 of the whole file, as in a Kubernetes secret. Drops lines
 * that begin with #.
 */
function readPemText(flag: string, path: string): string {
  const bytes = readBytes(path, `give ${flag} a PEM file`, PEM_BYTES_MAX);
  if (bytes === null)
    throw new ConfigurationError(`${flag} ${path} is larger than 1 MiB: check that it is the right file`);
  // PEM is ASCII, and the text around its blocks may have any encoding.
  const text = Buffer.from(bytes)
    .toString("latin1")
    .replaceAll(/[^ -~\r\n]/g, "");
  const pem = text.includes(BEGIN) ? text : Buffer.from(text, "base64").toString("latin1");
  return pem.replaceAll(/\\[rn]/g, "\n").replaceAll(/^ *#.*/gm, "");
}
