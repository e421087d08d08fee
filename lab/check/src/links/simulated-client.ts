import { Client } from "@destiny/client/calls/client";
import type { ClientParts } from "@destiny/client/calls/client-parts";
import { CONNECT_DEFAULTS, type FullOptions } from "@destiny/client/calls/connect-options";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import type { ReplyVerifier } from "@destiny/client/proof-verifier";
import type { CertifiedUser } from "@destiny/client/users/certified-user";
import type { Digest } from "@destiny/core/kernel/ids";
import type { Random } from "@destiny/core/kernel/random";
import { repliesOf } from "@destiny/core/parameters";
import type { Service } from "@destiny/core/service/interface/service";
import { subjectOf } from "@destiny/core/wire/clients/read-messages";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { fromDigest, toDigest } from "@destiny/core/wire/reader";
import { lastingOf } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ReplicaCluster } from "@destiny/simulator/cluster/replica-cluster";
import { Trust } from "@destiny/simulator/trust/trust";

type Cluster = ReplicaCluster<Service>;

interface SimulatedParts extends Pick<Required<ClientParts>, "first" | "pool" | "timing" | "proofs"> {
  readonly id: Digest;
  readonly random: Random;
  readonly user?: CertifiedUser | undefined;
  /** Replaces defaults of the client. */
  readonly options?: Partial<FullOptions>;
}

/** Starts the library's client with the keys, the clock and the randomness of a simulation. */
export function startClient(
  cluster: Cluster,
  { id, random, options, user, ...parts }: SimulatedParts,
): Client {
  const { world } = cluster;
  const client = new Client({
    ...parts,
    sharesLinks: false,
    onEpoch: undefined,
    release: async () => undefined,
    cluster: describeCluster(cluster),
    options: {
      ...CONNECT_DEFAULTS,
      coordinator: "nearest",
      leavesSlow: true,
      followsAdvice: true,
      hasFixedPipeline: options?.pipeline !== undefined,
      ...options,
    },
    key: { publicKey: fromDigest(id), sign: world.trust.clientSigner(id), user },
    sources: {
      clock: () => world.wallTime,
      verify: ({ publicKey, message, signature }) =>
        sameBytes(world.trust.clientSigner(toDigest(publicKey))(message), signature),
      randomBytes: (length) => Uint8Array.from({ length }, () => random.below(256)),
    },
  });
  client.start();
  return client;
}

/** The description needs no addresses and no keys, because links and certificates are simulated. */
export function describeCluster({ world, faults, protocol, parameters }: Cluster): ClusterDescription {
  const isPlain = repliesOf(protocol, parameters) === "plain";
  return {
    ...lastingOf(world.trust.preamble),
    faults,
    replicas: [],
    pipeline: parameters.pipeline,
    featureLevel: parameters.featureLevel,
    ...(world.trust instanceof Trust && { hostKeys: world.trust.hostKeys.map((key) => toHex(key)) }),
    replyScheme: isPlain ? { kind: "plain" } : { kind: "list", threshold: faults.oneCorrect, keys: [] },
  };
}

/** Verifies certificates with the simulated keys of one epoch. */
export function verifierOf({ world: { trust } }: Cluster): ReplyVerifier {
  return {
    prove: async ({ seq, entry }, root, aggregate) => {
      const claim = { type: "execution", seq, entry, root } as const;
      return trust.holds({ type: "certificate", claim, aggregate }) ? aggregate : null;
    },
    isRead: async (topic, { question, answer, certificate }) => {
      const subject = subjectOf(topic, question, digestOf);
      const claim = { type: "read", subject, answer: digestOf(answer) } as const;
      return trust.holds({ type: "certificate", claim, aggregate: certificate });
    },
  };
}
