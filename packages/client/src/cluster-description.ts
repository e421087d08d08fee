import { FaultModel } from "@destiny/core/kernel/fault-model";
import { DIGEST_BYTES, type Digest, REPLICAS_MAX, type ReplicaId } from "@destiny/core/kernel/ids";
import { Shape, ShapeError } from "@destiny/core/kernel/json-shape";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { ADMINISTRATORS_MAX } from "@destiny/core/wire/members/approval";
import { toDigest } from "@destiny/core/wire/reader";
import { KEY_BYTES } from "@destiny/crypto/bls/backend";
import type { SchemeKeys } from "@destiny/crypto/certificates/keys";
import { LIST_SIGNERS_MAX } from "@destiny/crypto/certificates/list";
import { SHARE_BYTES } from "@destiny/crypto/certificates/scheme";
import { PUBLIC_KEY_BYTES } from "@destiny/crypto/signatures/ed25519";

/** The address of a replica, and the fingerprint by which a client authenticates the replica. */
export interface ReplicaAddress {
  readonly id: ReplicaId;
  /** DNS name or IP address. */
  readonly clientHost: string;
  readonly clientPort: number;
  /** SHA-256 of its certificate's DER bytes, as 64 lower-case hexadecimal digits. */
  readonly fingerprint: string;
}

/**
 * A client's trusted configuration of a cluster, derived from the genesis. In JSON, `cluster` is hexadecimal
 * and `faults` is `{ "kind", "n", "f", "c" }`.
 */
export interface ClusterDescription {
  /** SHA-256 of the genesis. */
  readonly cluster: Digest;
  /**
   * A number that is part of every statement that a client signs or verifies. The number is 0 in every epoch.
   */
  readonly configuration: number;
  /**
   * The number of the epoch. `epoch`, `slotsBefore` and `administrators` are absent in files that a version
   * without epochs has written.
   */
  readonly epoch?: number | undefined;
  /** The number of slots before this epoch. */
  readonly slotsBefore?: number | undefined;
  /** The Ed25519 public keys, in hex, of which `threshold` must approve the next epoch. */
  readonly administrators?: { readonly keys: readonly string[]; readonly threshold: number } | undefined;
  /**
   * The keys that certify the end of this epoch in a cluster whose replies have no certificates. Other
   * clusters use `replyScheme` for that.
   */
  readonly handoverScheme?: SchemeKeys | undefined;
  /**
   * The keys of the epochs that directly precede this one, oldest first. Proofs from those epochs are
   * verified with these keys.
   */
  readonly earlier?: readonly EarlierEpoch[] | undefined;
  /** The replicas, indexed by id. */
  readonly replicas: readonly ReplicaAddress[];
  readonly faults: FaultModel;
  /** The scheme and keys with which replies are verified. */
  readonly replyScheme: ReplyScheme;
  /**
   * The keys that certify checkpoints in a protocol without trusted subsystems. Other protocols use
   * `replyScheme` for that.
   */
  readonly checkpointScheme?: SchemeKeys | undefined;
  /** Number of a client's latest requests for which every replica keeps the reply. */
  readonly pipeline: number;
  /** The epoch's feature level. Absent below level 4, where all versions must write the same description. */
  readonly featureLevel?: number | undefined;
  /** The replicas' Ed25519 host keys in hex, by id. Present if the replicas vouch for reads without a slot. */
  readonly hostKeys?: readonly string[] | undefined;
  /** The keys for which writers seal values, in the order of the organisations' names. */
  readonly sealingKeys?: readonly SealingKey[] | undefined;
}

/** An organisation's public key for sealed values. */
export interface SealingKey {
  readonly organisation: string;
  /** An X25519 recipient of age: `age1…`. */
  readonly recipient: string;
}

/** The most sealing keys of one epoch. */
export const SEALING_KEYS_MAX = 256;

/** The recipients by organisation. They are as trusted as the description. */
export function sealingKeysOf({
  sealingKeys = [],
}: Pick<ClusterDescription, "sealingKeys">): Map<string, string> {
  return new Map(sealingKeys.map(({ organisation, recipient }) => [organisation, recipient]));
}

/** The fault model, the keys and the start of an ended epoch, with which that epoch's proofs are verified. */
export type EarlierEpoch = Pick<
  ClusterDescription,
  "faults" | "replyScheme" | "checkpointScheme" | "hostKeys"
> & {
  readonly slotsBefore: number;
};

/** A cluster description is invalid. The message names the field and the expected value. */
export class ClusterDescriptionError extends Error {
  override readonly name = "ClusterDescriptionError";
}

const PORT_MAX = 65_535;
const PIPELINE_MAX = 4096;
const CONFIGURATION_NUMBER_MAX = 0xffff_ffff;
const SLOT_MAX = 2 ** 48 - 1;

/** Reads a description from parsed JSON. Throws {@link ClusterDescriptionError}. */
export function parseClusterDescription(json: unknown): ClusterDescription {
  try {
    return readDescription(new Shape("the description", json));
  } catch (error) {
    if (error instanceof ShapeError) throw new ClusterDescriptionError(error.message);
    throw error;
  }
}

/** The description as a JSON value, which {@link parseClusterDescription} reads. */
export function clusterDescriptionToJson(description: ClusterDescription): Record<string, unknown> {
  const { cluster, configuration, replicas, faults, replyScheme, checkpointScheme, pipeline } = description;
  const { epoch, slotsBefore, administrators, handoverScheme, featureLevel, earlier = [] } = description;
  return {
    cluster: toHex(cluster),
    configuration,
    ...(epoch !== undefined && { epoch }),
    ...(slotsBefore !== undefined && { slotsBefore }),
    replicas,
    faults: faultsToJson(faults),
    replyScheme,
    ...(checkpointScheme !== undefined && { checkpointScheme }),
    ...(handoverScheme !== undefined && { handoverScheme }),
    ...(administrators !== undefined && { administrators }),
    pipeline,
    ...(featureLevel !== undefined && { featureLevel }),
    ...(description.hostKeys !== undefined && { hostKeys: description.hostKeys }),
    ...(description.sealingKeys !== undefined && { sealingKeys: description.sealingKeys }),
    ...(earlier.length > 0 && {
      earlier: earlier.map((each) => ({ ...each, faults: faultsToJson(each.faults) })),
    }),
  };
}

function faultsToJson({ kind, n, f, c }: FaultModel): Record<string, unknown> {
  return { kind, n, f, c };
}

function readDescription(shape: Shape): ClusterDescription {
  const replicas = shape.list("replicas", REPLICAS_MAX).map(readReplica);
  const faults = readFaults(shape.field("faults"), replicas.length);
  return {
    cluster: toDigest(fromHex(shape.hex("cluster", DIGEST_BYTES))),
    configuration: shape.integer("configuration", 0, CONFIGURATION_NUMBER_MAX),
    replicas,
    ...readProofKeys(shape, faults),
    pipeline: shape.integer("pipeline", 1, PIPELINE_MAX),
    ...(shape.has("featureLevel") && {
      featureLevel: shape.integer("featureLevel", 1, Number.MAX_SAFE_INTEGER),
    }),
    ...(shape.has("epoch") && readEpoch(shape, faults)),
    ...(shape.has("sealingKeys") && {
      sealingKeys: shape
        .list("sealingKeys", SEALING_KEYS_MAX)
        .map((each) => ({ organisation: each.text("organisation"), recipient: each.text("recipient") })),
    }),
  };
}

function readHostKeys(shape: Shape, { n }: FaultModel): readonly string[] {
  const keys = shape.hexes("hostKeys", PUBLIC_KEY_BYTES, REPLICAS_MAX);
  if (keys.length === n) return keys;
  throw new ShapeError(`the description has ${keys.length} hostKeys for ${n} replicas`);
}

function readProofKeys(shape: Shape, faults: FaultModel): Omit<EarlierEpoch, "slotsBefore"> {
  return {
    faults,
    replyScheme: readReplyScheme(shape.field("replyScheme"), faults),
    ...(shape.has("checkpointScheme") && {
      checkpointScheme: readKeys(shape.field("checkpointScheme"), faults.quorum),
    }),
    ...(shape.has("hostKeys") && { hostKeys: readHostKeys(shape, faults) }),
  };
}

function readEpoch(shape: Shape, faults: FaultModel): Partial<ClusterDescription> {
  const epoch = shape.integer("epoch", 0, CONFIGURATION_NUMBER_MAX);
  return {
    epoch,
    ...(shape.has("slotsBefore") && { slotsBefore: shape.integer("slotsBefore", 0, SLOT_MAX) }),
    administrators: readAdministrators(shape.field("administrators")),
    ...(shape.has("handoverScheme") && {
      handoverScheme: readKeys(shape.field("handoverScheme"), faults.oneCorrect),
    }),
    ...(shape.has("earlier") && { earlier: shape.list("earlier", epoch).map(readEarlier) }),
  };
}

function readEarlier(shape: Shape): EarlierEpoch {
  const model = shape.field("faults");
  const faults = readFaults(model, model.integer("n", 1, REPLICAS_MAX));
  return { slotsBefore: shape.integer("slotsBefore", 0, SLOT_MAX), ...readProofKeys(shape, faults) };
}

/**
 * Returns the description of epoch 0, with the first slot, the administrators and the handover keys taken
 * from the parsed genesis. A `client.json` of a version without epochs lacks these fields. The caller must
 * have compared the digest of the genesis with `cluster`. Throws `ShapeError`.
 */
export function withGenesis(description: ClusterDescription, json: unknown): ClusterDescription {
  const genesis = new Shape("the genesis", json);
  const { faults, replyScheme } = description;
  const hosts = genesis.list("replicas", REPLICAS_MAX).map((each) => each.hex("hostKey", PUBLIC_KEY_BYTES));
  return {
    ...description,
    epoch: 0,
    slotsBefore: genesis.has("start") ? genesis.field("start").integer("slot", 0, SLOT_MAX) : 0,
    administrators: genesis.has("administrators")
      ? readAdministrators(genesis.field("administrators"))
      : { keys: hosts, threshold: faults.available },
    ...(replyScheme.kind === "plain" && {
      handoverScheme: readKeys(genesis.field("schemes").field("replies"), faults.oneCorrect),
    }),
  };
}

function readAdministrators(shape: Shape): NonNullable<ClusterDescription["administrators"]> {
  const keys = shape.hexes("keys", PUBLIC_KEY_BYTES, ADMINISTRATORS_MAX);
  return { keys, threshold: shape.integer("threshold", 1, keys.length) };
}

function readReplica(shape: Shape, place: number): ReplicaAddress {
  return {
    id: shape.integer("id", place, place),
    clientHost: shape.text("clientHost"),
    clientPort: shape.integer("clientPort", 1, PORT_MAX),
    fingerprint: shape.hex("fingerprint", DIGEST_BYTES),
  };
}

function readFaults(shape: Shape, replicaCount: number): FaultModel {
  const kind = shape.choice("kind", ["hybrid", "byzantine"]);
  const n = shape.integer("n", replicaCount, replicaCount);
  const c = shape.integer("c", 0, kind === "hybrid" ? 0 : n);
  const faults = kind === "hybrid" ? FaultModel.hybrid(n) : FaultModel.byzantine(n, c);
  shape.integer("f", faults.f, faults.f);
  return faults;
}

/** How a reply is verified: by one certificate under these keys, or (`plain`) by f + 1 matching replies. */
export type ReplyScheme = SchemeKeys | { readonly kind: "plain" };

/** Reads the reply scheme for a fault model. The keys are validated later, when the scheme is opened. */
function readReplyScheme(shape: Shape, faults: FaultModel): ReplyScheme {
  const kind = shape.choice("kind", ["threshold", "multisig", "list", "plain"]);
  if (kind === "plain") return { kind };
  // The threshold must be f + 1: fewer signers could all be faulty, and more might be unavailable.
  return readKeys(shape, faults.oneCorrect);
}

function readKeys(shape: Shape, signers: number): SchemeKeys {
  const kind = shape.choice("kind", ["threshold", "multisig", "list"]);
  const threshold = shape.integer("threshold", signers, signers);
  if (kind === "list") {
    return { kind, threshold, keys: shape.hexes("keys", PUBLIC_KEY_BYTES, LIST_SIGNERS_MAX) };
  }
  if (kind === "threshold") {
    const groupKey = shape.hex("groupKey", KEY_BYTES);
    return { kind, threshold, groupKey, shareKeys: shape.hexes("shareKeys", KEY_BYTES, REPLICAS_MAX) };
  }
  const members = shape.list("members", REPLICAS_MAX).map((member) => ({
    publicKey: member.hex("publicKey", KEY_BYTES),
    proof: member.hex("proof", SHARE_BYTES),
  }));
  return { kind, threshold, members };
}
