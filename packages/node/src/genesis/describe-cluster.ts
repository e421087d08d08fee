import type { ClusterDescription } from "@destiny/client/cluster-description";
import { withEarlier } from "@destiny/client/epochs/vouching";
import { rulesOf } from "@destiny/core/kernel/rules";
import { reliesOnRealm } from "@destiny/core/parameters";
import { VOUCHING_MEMBERS_MAX } from "@destiny/core/wire/clients/unanimous-reads";
import { lastingOf } from "@destiny/core/wire/statement";
import { faultsOfGenesis, provesReplies } from "./check-genesis.ts";
import { administratorsOf } from "./epoch.ts";
import { type Genesis, parametersOf, preambleOf } from "./genesis.ts";

/** Extracts the part of a genesis that clients need, which is stored in `client.json`. */
export function describeCluster(genesis: Genesis): ClusterDescription {
  const proves = provesReplies(genesis);
  const faults = faultsOfGenesis(genesis);
  const { featureLevel } = parametersOf(genesis);
  const vouches = reliesOnRealm(parametersOf(genesis)) && faults.n <= VOUCHING_MEMBERS_MAX;
  return {
    ...lastingOf(preambleOf(genesis)),
    epoch: genesis.epoch ?? 0,
    slotsBefore: genesis.start?.slot ?? 0,
    administrators: administratorsOf(genesis),
    replicas: genesis.replicas.map(({ id, client, certificate }) => ({
      id,
      clientHost: client.host,
      clientPort: client.port,
      fingerprint: certificate.fingerprint,
    })),
    faults,
    replyScheme: proves ? genesis.schemes.replies : { kind: "plain" },
    ...(proves && faults.kind === "byzantine" && { checkpointScheme: genesis.schemes.commits }),
    ...(!proves && { handoverScheme: genesis.schemes.replies }),
    pipeline: genesis.parameters.pipeline,
    ...(rulesOf({ featureLevel }).predecessors && { featureLevel }),
    ...(vouches && { hostKeys: genesis.replicas.map(({ hostKey }) => hostKey) }),
    ...(genesis.sealingKeys && { sealingKeys: genesis.sealingKeys }),
  };
}

/**
 * The `client.json` of the last of these consecutive epochs, with the keys that verify the proofs of the
 * others.
 */
export function describeEpochs(epochs: readonly Genesis[]): ClusterDescription {
  return epochs.map(describeCluster).reduce((previous, next) => withEarlier(next, previous));
}
