import type { ClusterDescription } from "@destiny/client/cluster-description";
import { lastingOf } from "@destiny/core/wire/statement";
import { faultsOfGenesis, provesReplies } from "./check-genesis.ts";
import { type Genesis, preambleOf } from "./genesis.ts";

/** Extracts the part of a genesis that clients need, which is stored in `client.json`. */
export function describeCluster(genesis: Genesis): ClusterDescription {
  const proves = provesReplies(genesis);
  const faults = faultsOfGenesis(genesis);
  return {
    ...lastingOf(preambleOf(genesis)),
    replicas: genesis.replicas.map(({ id, client, certificate }) => ({
      id,
      clientHost: client.host,
      clientPort: client.port,
      fingerprint: certificate.fingerprint,
    })),
    faults,
    replyScheme: proves ? genesis.schemes.replies : { kind: "plain" },
    ...(proves && faults.kind === "byzantine" && { checkpointScheme: genesis.schemes.commits }),
    pipeline: genesis.parameters.pipeline,
  };
}
