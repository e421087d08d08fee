import {
  type ClusterDescription,
  clusterDescriptionToJson,
  type ReplicaAddress,
} from "@destiny/client/cluster-description";
import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest } from "@destiny/core/kernel/ids";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { statementOf } from "@destiny/core/wire/claim";
import { type ProvenReply, rootOfReply } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { encodeHandover, handoverClaim } from "@destiny/core/wire/members/handover";
import { digestOfReconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { toDigest } from "@destiny/core/wire/reader";
import { approvalStatement, executionStatement, type Preamble } from "@destiny/core/wire/statement";
import { encodeBitmap } from "@destiny/crypto/certificates/bitmap";
import type { SchemeKeys } from "@destiny/crypto/certificates/keys";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Ed25519Key, openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { type Asked, ScriptedCluster } from "./scripted-cluster.ts";

function keysOf(name: string, count: number): Ed25519Key[] {
  return Array.from({ length: count }, (_, i) =>
    openEd25519().keyFromSeed(Buffer.from(digestOf(Buffer.from(`${name} ${i}`)), "latin1")),
  );
}

/**
 * The real Ed25519 keys of an epoch's members, and of its three administrators, of whom two must approve.
 * Equal names give equal keys.
 */
export class EpochKeys {
  readonly faults: FaultModel;
  readonly members: readonly Ed25519Key[];
  readonly administrators: readonly Ed25519Key[];

  constructor(name: string, n = 3) {
    this.faults = FaultModel.hybrid(n);
    this.members = keysOf(`member ${name}`, n);
    this.administrators = keysOf(`administrator ${name}`, 3);
  }

  get scheme(): SchemeKeys {
    const keys = this.members.map(({ publicKey }) => toHex(publicKey));
    return { kind: "list", threshold: this.faults.oneCorrect, keys };
  }

  /** The certificate of the first f + 1 members. */
  certify(statement: Uint8Array): Uint8Array {
    const signers = this.members.slice(0, this.faults.oneCorrect);
    const bitmap = encodeBitmap([...signers.keys()], this.faults.n);
    return Uint8Array.from(Buffer.concat([bitmap, ...signers.map((key) => key.sign(statement))]));
  }

  /** A reply that echoes the operations, proven for a slot. */
  proven(asked: Asked, seq: number, results?: readonly Uint8Array[]): ProvenReply {
    const reply = new ScriptedCluster(3).proven(asked, { seq, entry: 0 }, results);
    const statement = executionStatement(PREAMBLE, reply, rootOfReply(reply, digestOf) as Digest);
    return { ...reply, aggregate: this.certify(statement) };
  }
}

/** The keys of epoch 0. Its administrators are the hosts, as in a genesis that names none. */
export const FIRST_KEYS: EpochKeys = new EpochKeys("first");

/** What clients read of the genesis. */
export const IDENTITY: Uint8Array = encodeJson({
  replicas: FIRST_KEYS.administrators.map(({ publicKey }) => ({ hostKey: toHex(publicKey) })),
  schemes: { replies: FIRST_KEYS.scheme },
});

export const PREAMBLE: Preamble = { cluster: digestOf(IDENTITY), configuration: 0 };

export const REPORT: MachineReport = {
  hostKey: "00",
  role: "member",
  epoch: 0,
  serial: 0,
  pending: null,
  unready: null,
  failure: null,
  fetched: null,
  isStable: true,
  engine: { version: "test", featureLevel: NEWEST_FEATURE_LEVEL },
  services: [],
  signers: [null],
  standbyKey: null,
  addresses: [],
};

/**
 * The description of an epoch, as a change carries it. Without addresses, it names some at which no test may
 * connect.
 */
export function describeEpoch(
  epoch: number,
  keys: EpochKeys,
  replicas?: readonly ReplicaAddress[],
): ClusterDescription {
  const nowhere = (id: number) => ({
    id,
    clientHost: "127.0.0.1",
    clientPort: 1,
    fingerprint: "00".repeat(32),
  });
  return {
    ...PREAMBLE,
    epoch,
    faults: keys.faults,
    replyScheme: keys.scheme,
    pipeline: 16,
    featureLevel: NEWEST_FEATURE_LEVEL,
    replicas: replicas ?? keys.members.map((_, id) => nowhere(id)),
    administrators: { keys: keys.administrators.map(({ publicKey }) => toHex(publicKey)), threshold: 2 },
  };
}

/** A description as versions without epochs wrote it. */
export function withoutEpochs(description: ClusterDescription): ClusterDescription {
  const { epoch: _e, slotsBefore: _s, administrators: _a, handoverScheme: _h, ...rest } = description;
  return rest;
}

interface HandoverScript {
  readonly next: ClusterDescription;
  readonly slot: number;
  readonly certifiers: EpochKeys;
  /** By default two administrators of the certifiers. */
  readonly approvers?: readonly Ed25519Key[];
  /** By default that of the description. */
  readonly epoch?: number;
}

/** An encoded handover. */
export function scriptedHandover(script: HandoverScript): Uint8Array {
  const {
    next,
    slot,
    certifiers,
    approvers = certifiers.administrators.slice(0, 2),
    epoch = next.epoch ?? 0,
  } = script;
  const description = encodeJson({ client: clusterDescriptionToJson(next) });
  const change = { epoch, serial: 1, description, required: [] };
  const digest = digestOfReconfiguration(change, digestOf);
  const statement = approvalStatement(PREAMBLE, digest);
  const approvals = approvers.map((key) => ({
    key: toDigest(key.publicKey),
    signature: key.sign(statement),
    valid: null,
  }));
  const ending = { slot, state: digestOf(), approved: { change, digest, approvals } };
  const aggregate = certifiers.certify(statementOf(handoverClaim(ending, digestOf), PREAMBLE, digestOf));
  return encodeHandover({ ...ending, aggregate });
}
