import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readdirSync, rmdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { COUNTER_MAX, DIGEST_BYTES, type Digest, REPLICAS_MAX, ROOT } from "@destiny/core/kernel/ids";
import type { Shape } from "@destiny/core/kernel/json-shape";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import type { Preamble } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import { renameDurably } from "@destiny/system/files/replace-file";
import { type SchemeKind, type SignerCryptography, sha256 } from "../cryptography.ts";
import { Journal } from "../journal/journal.ts";
import { readKeyFile, writeKeyFile } from "./key-file.ts";

/** The key file of a signer that has a cluster. */
export const KEY_FILE = "signer.json";
const REMEDY = "restore it as destiny init wrote it";
const SECRET_BYTES = 32;
const EPOCH_BYTES = 6;

/**
 * The contents of a signer's key file: its identity, its secret keys, and the binding that it has until it
 * first advances.
 */
export interface SignerKey {
  readonly preamble: Preamble;
  readonly replica: number;
  readonly bootEpoch: number;
  /**
   * It certifies for the instances 0 to `instances` − 1. A new machine's signer has none, and its position
   * means nothing.
   */
  readonly instances: number;
  /** The kind of certificate that this signer's shares are combined into. */
  readonly scheme: SchemeKind;
  /** Secret key of the shares, of the scheme's kind, 32 bytes in hex. */
  readonly shareSecret: string;
  /** Ed25519 seed of the individual certificates, 32 bytes in hex. */
  readonly identitySeed: string;
}

/** The part of a key that is generated, and does not depend on a cluster. */
export type SignerSecrets = Pick<SignerKey, "bootEpoch" | "scheme" | "shareSecret" | "identitySeed">;

/**
 * Makes the directory of a new signer, for its own user only: key file, empty journal, guard. Throws
 * `ConfigurationError` if there is one already: its counters must not start again under the same keys.
 */
export function createSignerDirectory(directory: string, key: SignerKey): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  chmodSync(directory, 0o700);
  const { preamble, ...rest } = key;
  const cluster = toHex(preamble.cluster);
  writeKeyFile(join(directory, KEY_FILE), { cluster, configuration: preamble.configuration, ...rest });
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
    preamble: { cluster: toDigest(fromHex(cluster)), configuration: epoch },
    ...drawSecrets(birth.scheme, cryptography),
  });
  if (existsSync(directory)) rmdirSync(directory);
  renameDurably(draft, directory);
  return true;
}

/** Throws `ConfigurationError` if the key file is missing, readable by others, or not as written. */
export function readSignerKey(directory: string): SignerKey {
  return readKeyFile(join(directory, KEY_FILE), REMEDY, (fields) => ({
    preamble: {
      cluster: toDigest(fromHex(fields.hex("cluster", DIGEST_BYTES))),
      configuration: fields.integer("configuration", 0, 0xffff_ffff),
    },
    replica: fields.integer("replica", 0, REPLICAS_MAX - 1),
    instances: fields.integer("instances", 0, ROOT),
    ...secretsIn(fields),
  }));
}

/** The secrets in a key file. Throws `ShapeError`. */
export function secretsIn(fields: Shape): SignerSecrets {
  return {
    bootEpoch: fields.integer("bootEpoch", 0, COUNTER_MAX),
    scheme: fields.choice("scheme", ["threshold", "multisig", "list"]),
    shareSecret: fields.hex("shareSecret", SECRET_BYTES),
    identitySeed: fields.hex("identitySeed", SECRET_BYTES),
  };
}

/** Generates the secrets of a new identity. Throws `ConfigurationError` if the scheme needs a dealer. */
export function drawSecrets(scheme: SchemeKind, cryptography: SignerCryptography): SignerSecrets {
  return {
    bootEpoch: randomBytes(EPOCH_BYTES).readUIntBE(0, EPOCH_BYTES),
    scheme,
    shareSecret: cryptography.drawShareSecret(scheme),
    identitySeed: toHex(randomBytes(SECRET_BYTES)),
  };
}

/** Ties a journal to the identity whose counters it keeps, without giving its keys away. */
export function journalOwner(key: SignerKey): Digest {
  const out = new Writer().digest(key.preamble.cluster).u16(key.replica).u48(key.bootEpoch);
  for (const secret of [key.shareSecret, key.identitySeed]) out.bytes(fromHex(secret));
  return sha256(out.finish());
}
