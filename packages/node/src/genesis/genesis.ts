import type { SealingKey } from "@destiny/client/cluster-description";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { Composition } from "@destiny/core/own/definition";
import type { Parameters } from "@destiny/core/parameters";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import type { Preamble } from "@destiny/core/wire/statement";
import type { SchemeKeys } from "@destiny/crypto/certificates/keys";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type EpochTerms, parametersOf } from "@destiny/runtime/program/epoch-terms";
import { withoutFounding } from "./founding-data.ts";

export { parametersOf };

/**
 * Version of the file's format. In format 1, which is still read, the addresses are part of the cluster's
 * identity.
 */
export const GENESIS_FORMAT = 2;

/** The address at which other machines reach a listener: a DNS name or IP address, and a TCP port. */
export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** One replica as all others and all clients know it. Keys are in lower-case hex. */
export interface GenesisReplica {
  /** The replica's index in `replicas`. */
  readonly id: ReplicaId;
  /**
   * The number by which operators, logs and stores know the replica, if it differs from `id`. It survives the
   * removal of other replicas.
   */
  readonly member?: number | undefined;
  /** Address for other replicas. The four addresses may change at a restart; the keys below may not. */
  readonly mesh: HostPort;
  /** Address for clients. */
  readonly client: HostPort;
  /** Address of the HTTP gateway, or null if the replica has none. */
  readonly http: HostPort | null;
  /** Address of the read-only status listener, or null if other machines cannot reach one. */
  readonly status: HostPort | null;
  /** The replica's TLS certificate. The fingerprint identifies the replica on the network. */
  readonly certificate: { readonly fingerprint: string; readonly pem: string };
  /** Ed25519 public key of the replica itself, 32 bytes. */
  readonly hostKey: string;
  /** The identity of the replica's trusted subsystem: its Ed25519 public key and its boot epoch. */
  readonly signer: {
    readonly identityKey: string;
    readonly bootEpoch: number;
    /**
     * Present if the signer runs under another user or on another machine. The replica then never starts a
     * signer, and a new one needs approval.
     */
    readonly external?: true | undefined;
  };
  /** Ed25519 public key under which the replica's HTTP gateway submits commands as an ordinary client. */
  readonly gatewayKey: string;
}

/** For keys in lower-case hex, the names under which services know them. */
export type ClientNames = Readonly<Record<string, string>>;

/** For organisations' names, their issuing keys in lower-case hex. */
export type IssuingKeys = Readonly<Record<string, string>>;

/** Who may submit commands. */
export type GenesisClientPolicy = AdmittedKeys & {
  /** A name admits nobody: a removed key keeps its name for the commands that it has scheduled. */
  readonly names?: ClientNames | undefined;
  /** The keys that the administrators have approved. The state knows if an organisation has replaced its key. */
  readonly issuers?: IssuingKeys | undefined;
};

type AdmittedKeys =
  /** All keys except those that the administrators have removed. */
  | { readonly type: "anyone"; readonly removed?: readonly string[] | undefined }
  /** Only these Ed25519 public keys; the gateways' have to be among them. */
  | { readonly type: "list"; readonly clients: readonly string[] };

/** Lets clients read, or read and write, the keys of the store that begin with some prefixes. */
export interface GenesisAccessRule {
  /** Ed25519 public keys, or `anyone`. */
  readonly clients: readonly string[];
  readonly read: readonly string[];
  readonly write: readonly string[];
}

/** Who can read the history beside administrators: clients and auditors, or only auditors. */
export const HISTORY_READERS = ["clients", "auditors"] as const;

/** Who can read the commands of all clients. */
export interface HistorySetting {
  readonly readers: (typeof HISTORY_READERS)[number];
  /** Ed25519 public keys that read the history and export the state. They need not be admitted clients. */
  readonly auditors: readonly string[];
}

/** What an organisation owns beside its issuer, the keys with its name, and the keys on its servers. */
export interface OrganisationRecord {
  readonly name: string;
  /** Member numbers. */
  readonly replicas: readonly number[];
  /** Ed25519 public keys of administrators, auditors and clients. */
  readonly keys: readonly string[];
}

/**
 * The record of a user's protocol: the digest of the code that the replicas must run, and the protocol's
 * properties for programs that have not loaded that code.
 */
export interface ProtocolFile {
  /** SHA-256, in hex, over the file and the files that it imports by relative paths. */
  readonly digest: string;
  readonly compose?: Composition | undefined;
  readonly faults: "byzantine" | "hybrid";
  /** The cluster's size and `c`, if the protocol derives `c` from the size by a function of its own. */
  readonly fixed?: { readonly n: number; readonly c: number } | undefined;
  readonly replies: "proven" | "plain";
  readonly fastPath?: true | undefined;
}

/**
 * The cluster's configuration in one epoch: the genesis itself, or the description of a later epoch, which
 * has the same format.
 */
export interface Genesis extends EpochTerms {
  readonly format: 1 | typeof GENESIS_FORMAT;
  /**
   * The cluster's identity in hex: in the description of a later epoch, and in format 1 once an address has
   * changed.
   */
  readonly identity?: string | undefined;
  /** The Ed25519 public keys that approve changes. If absent, n − f of the replicas' host keys approve. */
  readonly administrators?: { readonly keys: readonly string[]; readonly threshold: number } | undefined;
  /** The cluster's human-readable name, which appears in TLS certificates. */
  readonly name: string;
  /** Name of a recipe in the core's catalogue, or of the protocol in {@link protocolFile}. */
  readonly protocol: string;
  /** Absent for a built-in protocol. */
  readonly protocolFile?: ProtocolFile | undefined;
  /** Replica i is at index i. */
  readonly replicas: readonly GenesisReplica[];
  readonly schemes: {
    /**
     * `tau`: certificates of slots, and in Byzantine protocols also of checkpoints. Trusted subsystems make
     * the shares. One key per replica, in order.
     */
    readonly commits: SchemeKeys;
    /** `pi`: proofs of execution, and of checkpoints in hybrid protocols. One key per replica, in order. */
    readonly replies: SchemeKeys;
    /** `sigma`: certificates of a fast path, whose shares the hosts make. Only if the protocol has one. */
    readonly fast?: SchemeKeys | undefined;
  };
  readonly admission: GenesisClientPolicy;
  /** If absent, clients read the history, and there are no auditors. */
  readonly history?: HistorySetting | undefined;
  /** For each auditor whose key is on a member's server, the number of that member. */
  readonly auditorServers?: Readonly<Record<string, number>> | undefined;
  /** Who owns which replica and key. A record grants no right. */
  readonly organisations?: readonly OrganisationRecord[] | undefined;
  /** The keys for which writers seal values. No replica has their secrets. */
  readonly sealingKeys?: readonly SealingKey[] | undefined;
  /**
   * If present, clients may read and write only those keys of the key-value store that these rules grant
   * them.
   */
  readonly access?: readonly GenesisAccessRule[] | undefined;
}

/**
 * The cluster's identity: SHA-256 of the canonical encoding of the genesis, independent of the file's layout.
 * From format 2 on, addresses are excluded, so that replicas can move without changing the identity.
 */
export function clusterOf(genesis: Genesis): Digest {
  if (genesis.identity !== undefined) return toDigest(fromHex(genesis.identity));
  return digestOf(identityOf(genesis));
}

/** The canonical encoding of a genesis, whose digest is the cluster's identity. Replicas give it to anybody. */
export function identityOf(genesis: Genesis): Uint8Array {
  const replicas = genesis.replicas.map(({ status: _, ...replica }) => {
    if (genesis.format === 1) return replica;
    const { mesh: _m, client: _c, http: _h, ...who } = replica;
    return who;
  });
  return encodeJson({
    ...withoutFounding(genesis),
    parameters: identityParametersOf(genesis.parameters),
    replicas,
  });
}

/**
 * The parameters as they count for the cluster's identity. A non-zero `treeFrom` is omitted, so that
 * switching to the state tree later keeps the identity.
 */
function identityParametersOf(parameters: Parameters): Parameters {
  const { treeFrom, ...others } = parameters;
  return treeFrom === 0 ? parameters : others;
}

/** The prefix of the statements that are signed in this epoch. */
export function preambleOf(genesis: Genesis): Preamble {
  return { cluster: clusterOf(genesis), configuration: genesis.epoch ?? 0 };
}

/** How many instances a trusted subsystem certifies for: one per coordinator, and the one that orders. */
export function instanceCountOf(genesis: Genesis): number {
  return genesis.replicas.length + 1;
}
