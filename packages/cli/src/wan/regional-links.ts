import type { ClusterDescription } from "@destiny/client/cluster-description";
import { LinkPool } from "@destiny/client/links/link-pool";
import { throughRelay } from "@destiny/node/network/dial-relay";

/**
 * Returns a function that gives the pool of connections for the clients of one region. Each pool dials
 * through the relay.
 */
export function regionalLinks(cluster: ClusterDescription, relayPort: number): (region: number) => LinkPool {
  const pools: LinkPool[] = [];
  return (region) => {
    pools[region] ??= new LinkPool(cluster, { openSocket: throughRelay(relayPort, { region }) });
    return pools[region];
  };
}
