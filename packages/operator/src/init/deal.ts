import { randomBytes } from "node:crypto";
import { invariant, present } from "@destiny/core/kernel/invariant";
import type { Parameters } from "@destiny/core/parameters";
import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import {
  dealThreshold,
  generateListKey,
  generateMultisigKey,
  type SchemeKeys,
} from "@destiny/crypto/certificates/keys";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import type { ReplicaAddresses } from "@destiny/node/configuration/addresses";
import type { ReplicaSecrets } from "@destiny/node/configuration/key-files";
import { anyoneExcept } from "@destiny/node/genesis/admission";
import { faultsOf, protocolOf } from "@destiny/node/genesis/check-genesis";
import { foundingTermsOf } from "@destiny/node/genesis/founding-data";
import { GENESIS_FORMAT, type Genesis } from "@destiny/node/genesis/genesis";
import { createReplicaCertificate } from "@destiny/node/identity/certificates";

const SEED_BYTES = 32;
const BOOT_EPOCH_BYTES = 6;

/** The cluster for which the trusted dealer generates keys. */
export interface DealPlan {
  readonly name: string;
  readonly protocol: string;
  readonly parameters: Parameters;
  readonly service: ServiceId | undefined;
  readonly founding?: Json | undefined;
  readonly addresses: readonly ReplicaAddresses[];
  readonly schemes: { readonly commits: SchemeKeys["kind"]; readonly replies: SchemeKeys["kind"] };
  /**
   * Public keys, in hex, of the clients admitted besides the default client and the gateways; or `"anyone"`.
   */
  readonly admitted: readonly string[] | "anyone";
  /** The keys that are excluded if anyone is admitted. */
  readonly removed?: readonly string[] | undefined;
}

/** One replica's secrets: the host's secrets, the signer's secrets and the TLS key. */
export interface DealtReplica {
  readonly secrets: ReplicaSecrets;
  readonly signer: { readonly identitySeed: string; readonly shareSecret: string };
  readonly tlsKeyPem: string;
}

/** A new cluster: its genesis, and all secrets of its replicas, its default client and its administrator. */
export interface DealtCluster {
  readonly genesis: Genesis;
  readonly replicas: readonly DealtReplica[];
  /** Ed25519 seed of the default client, in hex. */
  readonly clientSeed: string;
  /** Ed25519 seed of the only administrator, in hex, if the dealer has drawn one. */
  readonly adminSeed?: string | undefined;
}

interface KeyPair {
  readonly seed: string;
  readonly publicKey: string;
}

/**
 * Acts as the trusted dealer and generates all keys of a new cluster. The result gives full control of the
 * cluster.
 */
export async function dealCluster(plan: DealPlan, backend: BlsBackend): Promise<DealtCluster> {
  const n = plan.addresses.length;
  const faults = faultsOf(plan.protocol, n, plan.parameters.slowReplicas);
  const commits = dealScheme(backend, plan.schemes.commits, n, faults.quorum);
  const replies = dealScheme(backend, plan.schemes.replies, n, faults.oneCorrect);
  const fast = hasFastPath(plan) ? dealScheme(backend, plan.schemes.commits, n, faults.fastQuorum) : null;
  const gateways = drawGatewayKeys(n);
  const client = drawKeyPair();
  const dealt = await Promise.all(
    plan.addresses.map(async ({ host, reached }, id) => {
      const hostKey = drawKeyPair();
      const identity = drawKeyPair();
      const gateway = present(gateways[id], "a gateway per replica");
      const tls = await createReplicaCertificate({ replica: id, cluster: plan.name, hosts: [host] });
      const signer = {
        identityKey: identity.publicKey,
        bootEpoch: randomBytes(BOOT_EPOCH_BYTES).readUIntBE(0, BOOT_EPOCH_BYTES),
      };
      const entry = {
        id,
        ...reached,
        certificate: { fingerprint: tls.fingerprint, pem: tls.certPem },
        hostKey: hostKey.publicKey,
        signer,
        gatewayKey: gateway.publicKey,
      };
      const secrets = {
        hostSeed: hostKey.seed,
        replyShareSecret: replies.secret(id),
        ...(fast !== null && { fastShareSecret: fast.secret(id) }),
        gatewaySeed: gateway.seed,
      };
      const signerSecrets = { identitySeed: identity.seed, shareSecret: commits.secret(id) };
      return { entry, replica: { secrets, signer: signerSecrets, tlsKeyPem: tls.keyPem } };
    }),
  );
  const clients = [client.publicKey, ...gateways.map(({ publicKey }) => publicKey)];
  const genesis: Genesis = {
    format: GENESIS_FORMAT,
    name: plan.name,
    protocol: plan.protocol,
    parameters: plan.parameters,
    ...(plan.service !== undefined && {
      service: { name: plan.service.name, version: plan.service.version },
    }),
    ...foundingTermsOf(plan.founding, plan.parameters),
    replicas: dealt.map(({ entry }) => entry),
    schemes: { commits: commits.keys, replies: replies.keys, ...(fast !== null && { fast: fast.keys }) },
    admission:
      plan.admitted === "anyone"
        ? anyoneExcept(plan.removed)
        : { type: "list", clients: [...new Set([...clients, ...plan.admitted])] },
  };
  return { genesis, replicas: dealt.map(({ replica }) => replica), clientSeed: client.seed };
}

/** Adds the `named` administrators to the genesis, or else one administrator with a new key. */
export function withAdministrators(cluster: DealtCluster, named: Genesis["administrators"]): DealtCluster {
  const { genesis } = cluster;
  if (named !== undefined) return { ...cluster, genesis: { ...genesis, administrators: named } };
  const { seed, publicKey } = drawKeyPair();
  const administrators = { keys: [publicKey], threshold: 1 };
  return { ...cluster, genesis: { ...genesis, administrators }, adminSeed: seed };
}

function hasFastPath({ protocol }: DealPlan): boolean {
  return protocolOf(protocol).fastPath === true;
}

function dealScheme(
  backend: BlsBackend,
  kind: SchemeKeys["kind"],
  n: number,
  threshold: number,
): { keys: SchemeKeys; secret: (id: number) => string } {
  if (kind === "threshold") {
    const { keys, secrets } = dealThreshold(backend, n, threshold, randomBytes);
    return { keys, secret: (id) => present(secrets[id], "a share per replica") };
  }
  if (kind === "list") {
    const made = Array.from({ length: n }, () => generateListKey(randomBytes));
    const keys = { kind, threshold, keys: made.map(({ publicKey }) => publicKey) };
    return { keys, secret: (id) => present(made[id], "a share per replica").secret };
  }
  const pairs = Array.from({ length: n }, () => generateMultisigKey(backend, randomBytes));
  const keys = { kind, threshold, members: pairs.map(({ member }) => member) };
  return { keys, secret: (id) => present(pairs[id], "a share per replica").secret };
}

/**
 * Generates a client key for each gateway such that the gateway's own replica is its coordinator. The key
 * determines the coordinator (`defaultCoordinatorOf`), so keys are generated until every replica has one.
 */
function drawGatewayKeys(n: number): readonly KeyPair[] {
  const gateways = new Map<number, KeyPair>();
  while (gateways.size < n) {
    const pair = drawKeyPair();
    const coordinator = defaultCoordinatorOf(toDigest(fromHex(pair.publicKey)), n);
    if (!gateways.has(coordinator)) gateways.set(coordinator, pair);
  }
  invariant(gateways.size === n, "default coordinators are replicas");
  return Array.from({ length: n }, (_, id) => present(gateways.get(id), "a gateway per replica"));
}

function drawKeyPair(): KeyPair {
  const seed = randomBytes(SEED_BYTES);
  return { seed: toHex(seed), publicKey: publicKeyOf(seed) };
}
