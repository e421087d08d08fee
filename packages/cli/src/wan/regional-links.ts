import type { ClusterDescription } from "@destiny/client/cluster-description";
import { LinkPool } from "@destiny/client/link-pool";
import { divertConnections } from "@destiny/client/open-tls";
import { dialRelay } from "./dial-relay.ts";

/** One process has clients in many regions, so the name of the host that a pool dials says from which region. */
const FROM_REGION = ".from-region-";

/** Sends all connections of this process through the relay. Returns a function that gives the connections of a region's clients. */
export function regionalLinks(cluster: ClusterDescription, relayPort: number): (region: number) => LinkPool {
  divertConnections(({ host: name, port }, signal) => {
    const [host = name, region] = name.split(FROM_REGION);
    return dialRelay(relayPort, { from: { region: Number(region) }, host, port }, signal);
  });
  const pools: LinkPool[] = [];
  return (region) => {
    pools[region] ??= new LinkPool(cluster, {
      locate: (address) => ({ ...address, clientHost: `${address.clientHost}${FROM_REGION}${region}` }),
    });
    return pools[region];
  };
}
