// The folder of an external signer. `new` writes the keys into unbound.json. `bind` copies them into signer.json with the binding, adds
// journal and guard, and removes unbound.json last. `start` refuses a folder with unbound.json. So a journal is only ever created for keys
// that have never signed. Every file gets its name by a hard link, which is atomic and never replaces a file.
import {
  chmodSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { DIGEST_BYTES } from "@destiny/core/kernel/ids";
import type { Shape } from "@destiny/core/kernel/json-shape";
import { createDurably, syncDirectory } from "@destiny/system/files/writing";
import { SIGNER_CARD_FILE, type SignerCard } from "../card.ts";
import { type Address, formatAddress, parseListen } from "../connection/address.ts";
import type { TlsIdentity } from "../connection/tls-identity.ts";
import { INSTANCES_MAX } from "../counters/binding.ts";
import { boundKey, type ExternalKeys, type HostBinding } from "../external-keys.ts";
import { GUARD_FILE, JOURNAL_FILE, Journal } from "../journal/journal.ts";
import { isOpenToOthers, readKeyFile, writeKeyFile } from "./key-file.ts";
import { journalOwner, KEY_FILE, secretsIn } from "./signer-directory.ts";

const UNBOUND_FILE = "unbound.json";
/** Exists once a host has connected. */
const SERVED_FILE = "served";
const DRAFT_PREFIX = ".draft-";
const REMEDY = "make a new signer in an empty folder, and have the administrators approve it";

/** What a server needs from a key file. */
interface Endpoint {
  readonly tls: TlsIdentity;
  readonly listen: Address;
}

/**
 * Writes a new signer's keys and card into a missing or empty folder. Throws `ConfigurationError` for any
 * other folder.
 */
export function createExternalFolder(
  directory: string,
  { secrets, tls, card }: ExternalKeys & { readonly card: SignerCard },
  listen: Address,
): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const taken = new ConfigurationError(
    `${directory} is not empty: take another folder, because a signer's keys are never replaced`,
  );
  const names = readdirSync(directory).filter((name) => !isDraft(name) && name !== "lost+found");
  // A `new` that was killed leaves its draft, and perhaps keys whose card nobody has seen.
  const wasKilled = isDeepStrictEqual(names, [UNBOUND_FILE]) && readdirSync(directory).some(isDraft);
  if (wasKilled) rmSync(join(directory, UNBOUND_FILE));
  else if (names.length > 0) throw taken;
  chmodSync(directory, 0o700);
  requirePrivate(directory);
  const draft = mkdtempSync(join(directory, DRAFT_PREFIX));
  writeKeyFile(join(draft, UNBOUND_FILE), { ...secrets, tls, listen: formatAddress(listen) });
  createDurably(join(draft, SIGNER_CARD_FILE), `${JSON.stringify(card, undefined, 2)}\n`);
  const isPlaced = [UNBOUND_FILE, SIGNER_CARD_FILE].every((name) => place(draft, name));
  removeDrafts(directory);
  syncDirectory(dirname(directory));
  if (!isPlaced) throw taken;
}

/**
 * Binds a signer and creates its journal, or completes the same binding after a kill. Returns false if the
 * signer had this binding already. Throws `ConfigurationError` if the signer has another binding, or has lost
 * its journal.
 */
export function bindExternalFolder(directory: string, binding: HostBinding): boolean {
  requirePrivate(directory);
  const unbound = join(directory, UNBOUND_FILE);
  if (!existsSync(unbound)) {
    requireBinding(directory, binding);
    if ([JOURNAL_FILE, GUARD_FILE].every((name) => existsSync(join(directory, name)))) return false;
    throw new ConfigurationError(
      `the signer in ${directory} is already bound and has lost its journal, so it must never sign again: ${REMEDY}`,
    );
  }
  const { secrets, tls, listen } = readKeyFile(unbound, REMEDY, (fields) => ({
    secrets: secretsIn(fields),
    ...endpointIn(fields),
  }));
  const draft = mkdtempSync(join(directory, DRAFT_PREFIX));
  try {
    const endpoint = { tls, listen: formatAddress(listen) };
    writeKeyFile(join(draft, KEY_FILE), { ...binding, configuration: 0, ...secrets, ...endpoint });
    if (!place(draft, KEY_FILE)) requireBinding(directory, binding);
    Journal.create(draft, journalOwner(boundKey(secrets, binding)));
    if (!existsSync(join(directory, SERVED_FILE)))
      for (const name of [GUARD_FILE, JOURNAL_FILE]) place(draft, name);
  } finally {
    removeDrafts(directory);
  }
  rmSync(unbound, { force: true });
  syncDirectory(directory);
  return true;
}

/**
 * Reads what the server of a bound signer needs. Throws `ConfigurationError` if the folder is open to others
 * or `bind` has not finished.
 */
export function readBoundFolder(directory: string): Endpoint & { readonly binding: HostBinding } {
  requirePrivate(directory);
  if (existsSync(join(directory, UNBOUND_FILE)))
    throw new ConfigurationError(`the signer in ${directory} is not bound yet: run destiny signer bind`);
  // A `bind` that was killed may not have made the removal of the unbound keys durable.
  syncDirectory(directory);
  return readBound(directory);
}

/** Records durably that a host has connected, and returns whether one had connected before. */
export function markServed(directory: string): boolean {
  const path = join(directory, SERVED_FILE);
  const hasServed = existsSync(path);
  if (!hasServed) createDurably(path, "", 0o600);
  syncDirectory(directory);
  return hasServed;
}

function readBound(directory: string): ReturnType<typeof readBoundFolder> {
  const path = join(directory, KEY_FILE);
  if (!existsSync(path)) throw noSigner(directory);
  return readKeyFile(path, REMEDY, (fields) => {
    if (!fields.has("tls"))
      throw new ConfigurationError(
        `${directory} belongs to an embedded signer, which runs inside its replica`,
      );
    const binding = {
      cluster: fields.hex("cluster", DIGEST_BYTES),
      hostCertificate: fields.hex("hostCertificate", DIGEST_BYTES),
      replica: fields.integer("replica", 0, INSTANCES_MAX),
      instances: fields.integer("instances", 0, INSTANCES_MAX),
    };
    return { binding, ...endpointIn(fields) };
  });
}

function endpointIn(fields: Shape): Endpoint {
  const tls = fields.field("tls");
  return {
    tls: { key: tls.text("key"), cert: tls.text("cert") },
    listen: parseListen(fields.text("listen")),
  };
}

function requireBinding(directory: string, wanted: HostBinding): void {
  const { binding } = readBound(directory);
  if (isDeepStrictEqual(binding, wanted)) return;
  const position = binding.instances === 0 ? "" : ` as replica ${binding.replica}`;
  throw new ConfigurationError(
    `the signer in ${directory} is already bound to cluster ${binding.cluster}${position} and to host certificate ` +
      `${binding.hostCertificate}. A signer is bound only once: make a new signer in an empty folder`,
  );
}

function requirePrivate(directory: string): void {
  const found = statSync(directory, { throwIfNoEntry: false });
  if (!found?.isDirectory()) throw noSigner(directory);
  if (found.uid !== process.getuid?.())
    throw new ConfigurationError(
      `${directory} belongs to another user: run the signer's commands as that user`,
    );
  if (isOpenToOthers(found)) throw new ConfigurationError(`${directory} is open to others: chmod 700 it`);
}

function noSigner(directory: string): ConfigurationError {
  return new ConfigurationError(`${directory} holds no signer: name the folder that destiny signer new made`);
}

/**
 * Gives a file of a draft the same name in the signer's folder, durably. Returns false if that name is taken.
 */
function place(draft: string, name: string): boolean {
  try {
    linkSync(join(draft, name), join(dirname(draft), name));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  } finally {
    syncDirectory(dirname(draft));
  }
}

function isDraft(name: string): boolean {
  return name.startsWith(DRAFT_PREFIX);
}

/** Also removes the drafts of commands that were killed. */
function removeDrafts(directory: string): void {
  for (const name of readdirSync(directory).filter(isDraft))
    rmSync(join(directory, name), { recursive: true, force: true });
}
