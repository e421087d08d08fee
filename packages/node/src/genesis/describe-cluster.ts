import type { ClusterDescription } from "@destiny/client/cluster-description";
import { withEarlier } from "@destiny/client/epochs/vouching";
import { VOUCHING_MEMBERS_MAX } from "@destiny/core/wire/clients/unanimous-reads";
import { lastingOf } from "@destiny/core/wire/statement";
import { faultsOfGenesis, provesReplies } from "./check-genesis.ts";
import { administratorsOf } from "./epoch.ts";
import { type Genesis, parametersOf, preambleOf } from "./genesis.ts";

/** The first feature levels whose descriptions name the level, and the host keys. */
const FIRST_LEVEL = { featureLevel: 4, hostKeys: 6 } as const;

/**
 * Extracts the part of a genesis that clients need, which is stored in `client.json`. A handover covers the
 * encoding of the result, so the result for an epoch of any feature level must never change.
 */
export function describeCluster(genesis: Genesis): ClusterDescription {
  const proves = provesReplies(genesis);
  const faults = faultsOfGenesis(genesis);
  const { featureLevel, uncountedCollections } = parametersOf(genesis);
  const vouches =
    featureLevel >= FIRST_LEVEL.hostKeys && !uncountedCollections && faults.n <= VOUCHING_MEMBERS_MAX;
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
    ...(featureLevel >= FIRST_LEVEL.featureLevel && { featureLevel }),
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
