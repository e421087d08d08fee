import type { ClusterDescription } from "@destiny/client/cluster-description";
import { faultsOfGenesis, protocolOf } from "./check-genesis.ts";
import { type Genesis, preambleOf } from "./genesis.ts";

/** Extracts the part of a genesis that clients need, which is stored in `client.json`. */
export function describeCluster(genesis: Genesis): ClusterDescription {
  const { replies } = protocolOf(genesis.protocol);
  return {
    ...preambleOf(genesis),
    replicas: genesis.replicas.map(({ id, client, certificate }) => ({
      id,
      clientHost: client.host,
      clientPort: client.port,
      fingerprint: certificate.fingerprint,
    })),
    faults: faultsOfGenesis(genesis),
    replyScheme: replies === "plain" ? { kind: "plain" } : genesis.schemes.replies,
    pipeline: genesis.parameters.pipeline,
  };
}
