import { randomBytes } from "node:crypto";
import { invariant, present } from "@destiny/core/kernel/invariant";
import type { Parameters } from "@destiny/core/parameters";
import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import {
  dealThreshold,
  generateListKey,
  generateMultisigKey,
  type SchemeKeys,
} from "@destiny/crypto/certificates/keys";
import type { ReplicaAddresses } from "@destiny/node/configuration/addresses";
import type { ReplicaSecrets } from "@destiny/node/configuration/key-files";
import { faultsOf, protocolOf } from "@destiny/node/genesis/check-genesis";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { createReplicaCertificate } from "@destiny/node/identity/certificates";
import { drawBootEpoch, drawKeyPair, type KeyPair } from "./draw-keys.ts";

/** The cluster for which the trusted dealer generates keys. */
interface DealPlan {
  readonly name: string;
  readonly protocol: string;
  readonly parameters: Parameters;
  readonly addresses: readonly ReplicaAddresses[];
  readonly schemes: { readonly commits: SchemeKeys["kind"]; readonly replies: SchemeKeys["kind"] };
}

/** One replica's secrets: the host's secrets, the signer's secrets and the TLS key. */
export interface DealtReplica {
  readonly secrets: ReplicaSecrets;
  readonly signer: { readonly identitySeed: string; readonly shareSecret: string };
  readonly tlsKeyPem: string;
}

/** The keys of a new cluster's replicas and of its default client. */
interface DealtKeys {
  /** The public keys, as the genesis has them. */
  readonly members: Pick<Genesis, "replicas" | "schemes">;
  readonly replicas: readonly DealtReplica[];
  readonly client: KeyPair;
}

/**
 * Acts as the trusted dealer and generates all keys of a new cluster. The result gives full control of the
 * cluster.
 */
export async function dealKeys(plan: DealPlan, backend: BlsBackend): Promise<DealtKeys> {
  const n = plan.addresses.length;
  const faults = faultsOf(plan.protocol, n, plan.parameters.slowReplicas);
  const commits = dealScheme(backend, plan.schemes.commits, n, faults.quorum);
  const replies = dealScheme(backend, plan.schemes.replies, n, faults.oneCorrect);
  const fast = hasFastPath(plan) ? dealScheme(backend, plan.schemes.commits, n, faults.fastQuorum) : null;
  const gateways = drawGatewayKeys(n);
  const dealt = await Promise.all(
    plan.addresses.map(async ({ host, reached }, id) => {
      const hostKey = drawKeyPair();
      const identity = drawKeyPair();
      const gateway = present(gateways[id], "a gateway per replica");
      const tls = await createReplicaCertificate({ replica: id, cluster: plan.name, hosts: [host] });
      const signer = { identityKey: identity.publicKey, bootEpoch: drawBootEpoch() };
      const entry = {
        id,
        ...reached,
        certificate: { fingerprint: tls.fingerprint, pem: tls.certPem },
        hostKey: hostKey.publicKey,
        signer,
        gatewayKey: gateway.publicKey,
      };
      const secrets = {
        hostSeed: hostKey.secret,
        replyShareSecret: replies.secret(id),
        ...(fast !== null && { fastShareSecret: fast.secret(id) }),
        gatewaySeed: gateway.secret,
      };
      const signerSecrets = { identitySeed: identity.secret, shareSecret: commits.secret(id) };
      return { entry, replica: { secrets, signer: signerSecrets, tlsKeyPem: tls.keyPem } };
    }),
  );
  const members = {
    replicas: dealt.map(({ entry }) => entry),
    schemes: { commits: commits.keys, replies: replies.keys, ...(fast !== null && { fast: fast.keys }) },
  };
  return { members, replicas: dealt.map(({ replica }) => replica), client: drawKeyPair() };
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
