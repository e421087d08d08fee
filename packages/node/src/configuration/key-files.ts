import { randomBytes } from "node:crypto";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { z } from "zod";
import { ignoreFile } from "../files/git-ignore.ts";
import { readJsonFile } from "../files/json-file.ts";
import { checkSecretFile, toJsonText, writeNewFile } from "../files/secret-file.ts";
import { hexOf } from "../genesis/shape.ts";

/**
 * A replica's own secrets, each 32 bytes in hex. The trusted signer's secrets are stored only in the signer's
 * folder.
 */
export interface ReplicaSecrets {
  /** Ed25519 seed of the genesis' `hostKey`. */
  readonly hostSeed: string;
  /** The secret key for the replica's shares of certificates on replies (scheme `pi`). */
  readonly replyShareSecret: string;
  /**
   * The secret key for the replica's shares of certificates on the fast path (scheme `sigma`), if the
   * protocol has one.
   */
  readonly fastShareSecret?: string | undefined;
  /** Ed25519 seed of the client key with which the replica's HTTP gateway submits commands. */
  readonly gatewaySeed: string;
}

const FORMAT_VERSION = 1;
const REMEDY = "restore it from where `destiny init` wrote it";
const seedShape = hexOf(32);

const replicaKeyShape = z.strictObject({
  format: z.literal(FORMAT_VERSION),
  hostSeed: seedShape,
  replyShareSecret: seedShape,
  fastShareSecret: seedShape.optional(),
  gatewaySeed: seedShape,
});
const clientKeyShape = z.strictObject({ format: z.literal(FORMAT_VERSION), seed: seedShape });

/** Writes a new `replica.key` that only its owner can read. */
export function writeReplicaKey(path: string, secrets: ReplicaSecrets): void {
  writeNewFile(path, toJsonText({ format: FORMAT_VERSION, ...secrets }), 0o600);
}

/**
 * Reads a `replica.key`. Throws {@link ConfigurationError} if the file is missing, invalid, or readable by
 * other users.
 */
export function readReplicaKey(path: string): ReplicaSecrets {
  checkSecretFile(path, REMEDY);
  const { format: _, ...secrets } = readJsonFile(path, replicaKeyShape, REMEDY);
  return secrets;
}

/** Writes a client's Ed25519 seed to a new `client.key` that only its owner can read, and that git ignores. */
export function writeClientKey(path: string, seedHex: string): void {
  writeNewFile(path, toJsonText({ format: FORMAT_VERSION, seed: seedHex }), 0o600);
  ignoreFile(path);
}

/** A client's Ed25519 seed, 32 bytes. Throws {@link ConfigurationError} as {@link readReplicaKey} does. */
export function readClientKey(path: string): Uint8Array {
  const remedy = "name a file that `destiny key new` or `destiny init` wrote";
  checkSecretFile(path, remedy);
  return fromHex(readJsonFile(path, clientKeyShape, remedy).seed);
}

/** The id of a client key in a file that others may be able to read, such as a copy of a leaked key. */
export function readExposedClientId(path: string): string {
  const remedy = "name a client's key file, or its id";
  return publicKeyOf(fromHex(readJsonFile(path, clientKeyShape, remedy).seed));
}

/** Writes a new client key to a file that does not exist yet, and returns the key's id. */
export function createClientKey(path: string): string {
  writeClientKey(path, toHex(randomBytes(32)));
  return readClientId(path);
}

/**
 * The id of the client key in a file: its public key in hexadecimal. Throws as {@link readClientKey} does.
 */
export function readClientId(path: string): string {
  return publicKeyOf(readClientKey(path));
}
