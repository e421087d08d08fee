// An organisation's secret keys for sealed values: an identity file of age, whose comment names the organisation.

import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import type { SealingKey } from "@destiny/client/cluster-description";
import { drawIdentity, recipientOf } from "@destiny/client/keys/age-keys";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { isThere, linesOf, readText } from "@destiny/system/files/read-text";
import { appendLines } from "@destiny/system/files/saved-text";
import { ignoreFile } from "../files/git-ignore.ts";
import { checkSecretFile, writeNewFile } from "../files/secret-file.ts";
import { CLUSTER_FILES } from "./cluster-files.ts";
import { readIssuerFile } from "./issuer-file.ts";

/** What an organisation keeps secret in order to open values. */
export interface SealingSecrets {
  readonly organisation: string;
  /** The secret keys, the newest first. */
  readonly identities: readonly string[];
}

const REMEDY = "name the sealing.key of `destiny keys`, or a file that `destiny sealing-keys new` wrote";
const OWNER = "# organisation: ";
const IDENTITY = /^AGE-SECRET-KEY-1[02-9AC-HJ-NP-Z]{58}$/;

/** Generates a key into a new file that only its owner can read, and that git ignores. */
export async function createSealingFile(path: string, organisation: string): Promise<SealingKey> {
  writeNewFile(path, `${OWNER}${organisation}\n${await drawEntry()}`, 0o600);
  ignoreFile(path);
  return newestKeyIn(path);
}

/** Adds a new key at the file's end, so that no crash loses an earlier key, and the file keeps its owner. */
export async function addKeyToFile(path: string): Promise<SealingKey> {
  await newestKeyIn(path);
  appendLines(path, `\n${await drawEntry()}`, { isDurable: true });
  return newestKeyIn(path);
}

/** Throws {@link ConfigurationError} if the file is missing, invalid, or readable by other users. */
export function readSealingFile(path: string): SealingSecrets {
  checkSecretFile(path, REMEDY);
  const lines = linesOf(readText(path, REMEDY)).map((line) => line.trim());
  const wrong = lines.findIndex((line) => !/^(#|$)/.test(line) && !IDENTITY.test(line));
  if (wrong >= 0) throw new ConfigurationError(`line ${wrong + 1} of ${path} is no sealing key: ${REMEDY}`);
  const identities = [...new Set(lines.filter((line) => IDENTITY.test(line)).reverse())];
  if (identities.length === 0) throw new ConfigurationError(`${path} has no sealing key: ${REMEDY}`);
  const [owner, ...others] = new Set(lines.filter((line) => line.startsWith(OWNER)));
  if (owner === undefined || others.length > 0)
    throw new ConfigurationError(`${path} must name exactly one organisation, in a line "${OWNER}NAME"`);
  return { organisation: owner.slice(OWNER.length), identities };
}

/** The public keys of a file's secrets, the newest first. Rejects with {@link ConfigurationError}. */
export async function recipientsIn(path: string, { identities }: SealingSecrets): Promise<string[]> {
  const recipients = await Promise.all(identities.map(recipientOf));
  if (recipients.every((each) => each !== null)) return recipients;
  throw new ConfigurationError(`a key in ${path} is damaged: restore the file from its backup`);
}

/** The public half of the file's last key. Rejects with {@link ConfigurationError}. */
export async function newestKeyIn(path: string): Promise<SealingKey> {
  const secrets = readSealingFile(path);
  const [recipient = ""] = await recipientsIn(path, secrets);
  return { organisation: secrets.organisation, recipient };
}

/** Where a cluster on one machine keeps an organisation's file. */
export function localSealingFile(directory: string, organisation: string): string {
  const name = organisation.replaceAll(/[^\p{L}\p{M}\p{N}._-]/gu, (sign) => encodeURIComponent(sign));
  return join(directory, "sealing", `${name}.key`);
}

/** The newest key in the {@link localSealingFile}, which is made if it is missing. */
export function localSealingKey(directory: string, organisation: string): Promise<SealingKey> {
  const path = localSealingFile(directory, organisation);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  return isThere(path) ? newestKeyIn(path) : createSealingFile(path, organisation);
}

async function drawEntry(): Promise<string> {
  const identity = await drawIdentity();
  return `# created: ${new Date().toISOString()}\n# public key: ${await recipientOf(identity)}\n${identity}\n`;
}

/** The file that `destiny keys` has written beside an issuer's file, if it is there and of the same organisation. */
export function sealingFileBeside(issuerFile: string): string | undefined {
  const path = join(dirname(issuerFile), CLUSTER_FILES.sealingKey);
  return isThere(path) && readSealingFile(path).organisation === readIssuerFile(issuerFile).organisation
    ? path
    : undefined;
}
