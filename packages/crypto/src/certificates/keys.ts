import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { invariant } from "@destiny/core/kernel/invariant";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { type BlsBackend, type Check, CheckKind, Domain, KEY_BYTES, SECRET_BYTES } from "../bls/backend.ts";
import type { CheckQueue } from "../bls/check-queue.ts";
import { evaluate, fromScalar, type RandomBytes, randomScalar } from "../bls/scalar.ts";
import { isSoundPoint, openEd25519, PUBLIC_KEY_BYTES } from "../signatures/ed25519.ts";
import { multisigScheme, thresholdScheme } from "./bls-scheme.ts";
import { LIST_SIGNERS_MAX, ListScheme } from "./list.ts";
import { type CertificateScheme, type SchemeKind, SHARE_BYTES, type ShareSigner } from "./scheme.ts";

/** Public keys of a threshold scheme as files hold them, all in lower-case hex of canonical bytes. */
export interface ThresholdKeys {
  readonly kind: "threshold";
  readonly threshold: number;
  /** The group's key, 96 bytes. */
  readonly groupKey: string;
  /** Each signer's key, in the order of the signers. */
  readonly shareKeys: readonly string[];
}

/**
 * One signer's public key of a multi-signature scheme, 96 bytes, and its proof of possession, 96 bytes, in
 * hex.
 */
export interface MultisigMember {
  readonly publicKey: string;
  readonly proof: string;
}

/** Public keys of a multi-signature scheme as files hold them. */
export interface MultisigKeys {
  readonly kind: "multisig";
  readonly threshold: number;
  readonly members: readonly MultisigMember[];
}

/**
 * The public keys of a scheme whose certificates are lists of Ed25519 signatures: 32 bytes in hex for each
 * signer.
 */
export interface ListKeys {
  readonly kind: "list";
  readonly threshold: number;
  readonly keys: readonly string[];
}

/** The public keys of a scheme of any kind. */
export type SchemeKeys = ThresholdKeys | MultisigKeys | ListKeys;

/** Each signer's public key, in hex, in the order of the signers. */
export function shareKeysOf(scheme: SchemeKeys): readonly string[] {
  switch (scheme.kind) {
    case "threshold":
      return scheme.shareKeys;
    case "multisig":
      return scheme.members.map(({ publicKey }) => publicKey);
    case "list":
      return scheme.keys;
  }
}

/** The output of a trusted dealer. `secrets[i]`, 32 bytes in hex, must be given to signer i only. */
export interface Dealt {
  readonly keys: ThresholdKeys;
  readonly secrets: readonly string[];
}

/** Deals a threshold key to n signers. The dealer knows every secret, so it must forget them all. */
export function dealThreshold(backend: BlsBackend, n: number, threshold: number, random: RandomBytes): Dealt {
  invariant(threshold >= 1 && threshold <= n, "a threshold between 1 and n");
  const polynomial = Array.from({ length: threshold }, () => randomScalar(random));
  const secrets = Array.from({ length: n }, (_, i) => evaluate(polynomial, BigInt(i + 1)));
  const keyOf = (secret: bigint): string => toHex(derivePublicKey(backend, fromScalar(secret)));
  const keys = {
    kind: "threshold",
    threshold,
    groupKey: keyOf(polynomial[0] ?? 0n),
    shareKeys: secrets.map(keyOf),
  } as const;
  return { keys, secrets: secrets.map((secret) => toHex(fromScalar(secret))) };
}

/** Makes one signer's key of a multi-signature scheme; `secret` is 32 bytes in hex. */
export function generateMultisigKey(
  backend: BlsBackend,
  random: RandomBytes,
): { secret: string; member: MultisigMember } {
  const secret = fromScalar(randomScalar(random));
  const key = derivePublicKey(backend, secret);
  const proof = backend.signSync(secret, Domain.Possession, key);
  return { secret: toHex(secret), member: { publicKey: toHex(key), proof: toHex(proof) } };
}

/**
 * Generates one signer's Ed25519 key pair for a list scheme. The secret and the public key are 32 bytes in
 * hex each.
 */
export function generateListKey(random: RandomBytes): { secret: string; publicKey: string } {
  const seed = random(SECRET_BYTES);
  return { secret: toHex(seed), publicKey: toHex(openEd25519().publicKeyFromSeed(seed)) };
}

/**
 * Opens the certificate scheme for these public keys. A multi-signature key needs a valid proof of
 * possession, because a rogue key derived from the other keys could otherwise sign for all. Throws {@link
 * ConfigurationError} for invalid keys.
 */
export async function openScheme(
  backend: BlsBackend,
  queue: CheckQueue,
  keys: SchemeKeys,
): Promise<CertificateScheme> {
  const n = shareKeysOf(keys).length;
  if (!Number.isInteger(keys.threshold) || keys.threshold < 1 || keys.threshold > n) {
    throw new ConfigurationError(
      `a threshold of ${keys.threshold} for ${n} signers: it must be between 1 and ${n}`,
    );
  }
  if (keys.kind === "list") return openListScheme(keys);
  if (keys.kind === "threshold") {
    const shares = keys.shareKeys.map((key, i) => parseKey(backend, key, `the share key of signer ${i}`));
    const group = parseKey(backend, keys.groupKey, "the group key");
    return thresholdScheme(queue, { threshold: keys.threshold, group, keys: shares });
  }
  const members = keys.members.map(({ publicKey }, i) =>
    parseKey(backend, publicKey, `the key of signer ${i}`),
  );
  await provePossession(queue, keys.members, members);
  return multisigScheme(backend, queue, { threshold: keys.threshold, keys: members });
}

function openListScheme({ keys, threshold }: ListKeys): ListScheme {
  if (keys.length > LIST_SIGNERS_MAX) {
    throw new ConfigurationError(
      `a list of ${keys.length} signers: above ${LIST_SIGNERS_MAX} use multi-signatures or threshold signatures`,
    );
  }
  const points = keys.map((key, i) => bytesOfLength(key, PUBLIC_KEY_BYTES, `the key of signer ${i}`));
  const bad = points.findIndex((point) => !isSoundPoint(point));
  if (bad >= 0)
    throw new ConfigurationError(`the key of signer ${bad} is no sound Ed25519 key: deal keys anew`);
  return new ListScheme({ threshold, keys: points });
}

/** Returns the public key of a signer's secret in the scheme's encoding; undefined for an invalid secret. */
export function shareKeyOf(backend: BlsBackend, kind: SchemeKind, secret: string): Uint8Array | undefined {
  const bytes = bytesOfLength(secret, SECRET_BYTES, "a signing secret");
  return kind === "list" ? openEd25519().publicKeyFromSeed(bytes) : backend.publicKey(bytes);
}

/**
 * Returns the proof of possession for a signer's key. Multi-signatures need this proof to prevent rogue-key
 * attacks. For other schemes the result is empty.
 */
export function possessionProofOf(backend: BlsBackend, kind: SchemeKind, secret: string): Uint8Array {
  if (kind !== "multisig") return new Uint8Array(0);
  const bytes = bytesOfLength(secret, SECRET_BYTES, "a signing secret");
  return backend.signSync(bytes, Domain.Possession, derivePublicKey(backend, bytes));
}

/**
 * Generates the secret of a replacement signer, 32 bytes in hex. Throws {@link ConfigurationError} for a
 * threshold scheme, where only the dealer can make secrets.
 */
export function drawShareSecret(backend: BlsBackend, kind: SchemeKind, random: RandomBytes): string {
  if (kind === "list") return generateListKey(random).secret;
  if (kind === "multisig") return generateMultisigKey(backend, random).secret;
  throw new ConfigurationError(
    "the secret of a threshold signature is lost: a cluster with such commits must be dealt anew",
  );
}

/**
 * Whether a replacement signer's key is valid for this kind of scheme, including the proof of possession of a
 * multi-signature key. Always false for threshold schemes. Never throws for malformed bytes.
 */
export async function isAdmissibleKey(
  { backend, queue }: { readonly backend: BlsBackend; readonly queue: CheckQueue },
  kind: SchemeKind,
  { shareKey, shareProof }: { readonly shareKey: Uint8Array; readonly shareProof: Uint8Array },
): Promise<boolean> {
  if (kind === "list") return shareKey.length === PUBLIC_KEY_BYTES && isSoundPoint(shareKey);
  if (kind !== "multisig" || shareKey.length !== KEY_BYTES || shareProof.length !== SHARE_BYTES) return false;
  const key = backend.parseKey(shareKey);
  if (key === undefined) return false;
  return (await queue.check(possessionCheck(shareKey, shareProof, key))) !== undefined;
}

/**
 * Opens the scheme with the keys of some signers replaced. Each new key must have passed
 * {@link isAdmissibleKey}. Threshold schemes are not supported.
 */
export function replaceKeys(
  { backend, queue }: { readonly backend: BlsBackend; readonly queue: CheckQueue },
  keys: SchemeKeys,
  replaced: ReadonlyMap<number, Uint8Array>,
): CertificateScheme {
  invariant(keys.kind !== "threshold", "a scheme whose keys are its signers' own");
  const { threshold } = keys;
  const hexes = shareKeysOf(keys).map((key, i) => {
    const other = replaced.get(i);
    return other === undefined ? key : toHex(other);
  });
  if (keys.kind === "list") return openListScheme({ kind: "list", threshold, keys: hexes });
  const members = hexes.map((key, i) => parseKey(backend, key, `the key of signer ${i}`));
  return multisigScheme(backend, queue, { threshold, keys: members });
}

/** Opens a share signer for a secret. Throws {@link ConfigurationError} if the secret is invalid. */
export function openShareSigner(backend: BlsBackend, kind: SchemeKind, secret: string): ShareSigner {
  const bytes = bytesOfLength(secret, SECRET_BYTES, "a signing secret");
  if (kind === "list") {
    const key = openEd25519().keyFromSeed(bytes);
    return {
      sign: async (statements) => statements.map((statement) => key.sign(statement)),
      signSync: (statement) => key.sign(statement),
    };
  }
  if (backend.publicKey(bytes) === undefined)
    throw new ConfigurationError("a signing secret is out of range: deal keys anew");
  const domain = kind === "threshold" ? Domain.Threshold : Domain.Multisig;
  return {
    sign: (statements) => backend.sign(bytes, domain, statements),
    signSync: (statement) => backend.signSync(bytes, domain, statement),
  };
}

async function provePossession(
  queue: CheckQueue,
  members: readonly MultisigMember[],
  keys: readonly Uint8Array[],
): Promise<void> {
  const proofs = members.map(async ({ publicKey, proof }, i) => {
    const points = bytesOfLength(proof, SHARE_BYTES, `the proof of possession of signer ${i}`);
    const statement = bytesOfLength(publicKey, KEY_BYTES, `the key of signer ${i}`);
    const key = keys[i] ?? new Uint8Array(0);
    return queue.check(possessionCheck(statement, points, key));
  });
  const bad = (await Promise.all(proofs)).indexOf(undefined);
  if (bad >= 0)
    throw new ConfigurationError(
      `the proof of possession of signer ${bad} is false: it must make its key anew`,
    );
}

function possessionCheck(statement: Uint8Array, points: Uint8Array, key: Uint8Array): Check {
  return { kind: CheckKind.Share, domain: Domain.Possession, statement, points, signers: [], key };
}

function parseKey(backend: BlsBackend, key: string, what: string): Uint8Array {
  const point = backend.parseKey(bytesOfLength(key, KEY_BYTES, what));
  if (point === undefined) throw new ConfigurationError(`${what} is no key: copy it again, or make it anew`);
  return point;
}

function derivePublicKey(backend: BlsBackend, secret: Uint8Array): Uint8Array {
  const key = backend.publicKey(secret);
  invariant(key !== undefined, "a secret in range has a public key");
  return key;
}

function bytesOfLength(text: string, length: number, what: string): Uint8Array {
  if (text.length !== length * 2 || !/^[0-9a-f]*$/.test(text)) {
    throw new ConfigurationError(`${what} must be ${length} bytes in lower-case hex`);
  }
  return fromHex(text);
}
