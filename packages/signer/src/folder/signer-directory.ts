import { randomBytes } from "node:crypto";
import {
  chmodSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { COUNTER_MAX, DIGEST_BYTES, type Digest, REPLICAS_MAX, ROOT } from "@destiny/core/kernel/ids";
import { Shape, ShapeError } from "@destiny/core/kernel/json-shape";
import { fromDigest, toDigest } from "@destiny/core/wire/reader";
import type { Preamble } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import { readJson } from "@destiny/system/files/read-json";
import { syncDirectory } from "@destiny/system/files/writing";
import { type SchemeKind, type SignerCryptography, sha256 } from "../cryptography.ts";
import { Journal } from "../journal/journal.ts";
import { isGroupOurs } from "./own-group.ts";

const KEY_FILE = "signer.json";
const FORMAT = 1;
const REMEDY = "restore it as destiny init wrote it";
const SECRET_BYTES = 32;
const EPOCH_BYTES = 6;

/** The contents of a signer's key file: its identity, its secret keys, and the binding that it has until it first advances. */
export interface SignerKey {
  readonly preamble: Preamble;
  readonly replica: number;
  readonly bootEpoch: number;
  /** It certifies for the instances 0 to `instances` − 1. A new machine's signer has none, and its position means nothing. */
  readonly instances: number;
  /** The kind of certificate that this signer's shares are combined into. */
  readonly scheme: SchemeKind;
  /** Secret key of the shares, of the scheme's kind, 32 bytes in hex. */
  readonly shareSecret: string;
  /** Ed25519 seed of the individual certificates, 32 bytes in hex. */
  readonly identitySeed: string;
}

/**
 * Makes the directory of a new signer, for its own process only: key file, empty journal, guard. Throws
 * `ConfigurationError` if there is one already: its counters must not start again under the same keys.
 */
export function createSignerDirectory(directory: string, key: SignerKey): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  chmodSync(directory, 0o700);
  writeKeyFile(join(directory, KEY_FILE), key);
  Journal.create(directory, journalOwner(key));
}

/** The parameters of a signer that replaces one whose state is lost. The signer generates its own secrets. */
export interface SignerBirth extends Pick<SignerKey, "replica" | "instances" | "scheme"> {
  /** The cluster's identity, in hex. */
  readonly cluster: string;
  /** The epoch of the cluster; 0 if absent. */
  readonly epoch?: number | undefined;
}

/** The position and instances of a new machine's signer, which signs nothing until it advances. */
export const UNBOUND: Pick<SignerBirth, "replica" | "instances"> = { replica: 0, instances: 0 };

/**
 * Creates a signer with a fresh identity if `directory` is missing or empty, and returns whether it did. The
 * cluster must then admit the new identity (hybster.md 10.1). A directory with any content is left unchanged,
 * for the operator to move.
 */
export function bearSigner(directory: string, birth: SignerBirth, cryptography: SignerCryptography): boolean {
  if (existsSync(directory) && readdirSync(directory).length > 0) return false;
  const { cluster, epoch = 0, ...rest } = birth;
  const draft = `${directory}.new`;
  rmSync(draft, { recursive: true, force: true });
  createSignerDirectory(draft, {
    ...rest,
    preamble: { cluster: toDigest(Buffer.from(cluster, "hex")), configuration: epoch },
    bootEpoch: randomBytes(EPOCH_BYTES).readUIntBE(0, EPOCH_BYTES),
    shareSecret: cryptography.drawShareSecret(birth.scheme),
    identitySeed: randomBytes(SECRET_BYTES).toString("hex"),
  });
  if (existsSync(directory)) rmdirSync(directory);
  renameSync(draft, directory);
  syncDirectory(dirname(directory));
  return true;
}

/** Throws `ConfigurationError` if the key file is missing, readable by others, or not as written. */
export function readSignerKey(directory: string): SignerKey {
  const path = join(directory, KEY_FILE);
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw new ConfigurationError(`${path} is missing: ${REMEDY}`);
  const isOurs = (found.mode & 0o077) === 0 || ((found.mode & 0o007) === 0 && isGroupOurs(found.gid));
  if (!isOurs) throw new ConfigurationError(`${path} is open to others: chmod 600 it`);
  return parseKey(path, readJson(path, REMEDY));
}

/** Ties a journal to the identity whose counters it keeps, without giving its keys away. */
export function journalOwner(key: SignerKey): Digest {
  const out = new Writer().digest(key.preamble.cluster).u16(key.replica).u48(key.bootEpoch);
  for (const secret of [key.shareSecret, key.identitySeed]) out.bytes(Buffer.from(secret, "hex"));
  return sha256(out.finish());
}

function writeKeyFile(path: string, key: SignerKey): void {
  const { preamble, ...rest } = key;
  const cluster = Buffer.from(fromDigest(preamble.cluster)).toString("hex");
  const json = { format: FORMAT, cluster, configuration: preamble.configuration, ...rest };
  const file = openNew(path);
  writeSync(file, `${JSON.stringify(json, undefined, 2)}\n`);
  fsyncSync(file);
  closeSync(file);
}

function openNew(path: string): number {
  try {
    return openSync(path, "wx", 0o600);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    throw new ConfigurationError(
      `${path} exists: take another directory, a signer's keys are never used twice`,
    );
  }
}

function parseKey(path: string, json: unknown): SignerKey {
  try {
    const fields = new Shape(path, json);
    fields.integer("format", FORMAT, FORMAT);
    return {
      preamble: {
        cluster: toDigest(Buffer.from(fields.hex("cluster", DIGEST_BYTES), "hex")),
        configuration: fields.integer("configuration", 0, 0xffff_ffff),
      },
      replica: fields.integer("replica", 0, REPLICAS_MAX - 1),
      bootEpoch: fields.integer("bootEpoch", 0, COUNTER_MAX),
      instances: fields.integer("instances", 0, ROOT),
      scheme: fields.choice("scheme", ["threshold", "multisig", "list"]),
      shareSecret: fields.hex("shareSecret", SECRET_BYTES),
      identitySeed: fields.hex("identitySeed", SECRET_BYTES),
    };
  } catch (error) {
    // A `ShapeError` names the field but never its value, which may be a secret.
    if (error instanceof ShapeError) throw new ConfigurationError(`${error.message}: ${REMEDY}`);
    throw error;
  }
}
