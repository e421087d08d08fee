import { EpochChain } from "@destiny/client/epochs/epoch-chain";
import { extendFrom } from "@destiny/client/epochs/epoch-follower";
import { fetchEpochPage } from "@destiny/client/links/fetch-epochs";
import { readEpochs } from "../../configuration/chain-files.ts";
import { describeCluster } from "../../genesis/describe-cluster.ts";
import { addressesInClientFile } from "./epoch-watch.ts";
import { KnownEpochs } from "./known-epochs.ts";

const ANSWER_TIMEOUT_MILLIS = 2_000;

/**
 * Asks the members once for handovers, and saves the valid ones in the replica's folder. Returns whether the
 * folder now has a later epoch than before. Called when a replica cannot start in the newest epoch in its
 * folder, because its program or its address fits only a later epoch. Throws `ConfigurationError`.
 */
export async function catchUp(directory: string): Promise<boolean> {
  const known = new KnownEpochs(directory, readEpochs(directory));
  const chain = new EpochChain(describeCluster(known.current));
  const addresses = [
    ...known.current.replicas.map(({ client }) => client),
    ...addressesInClientFile(directory),
  ];
  const ask = (address: (typeof addresses)[number]): Promise<void> => {
    const signal = AbortSignal.timeout(ANSWER_TIMEOUT_MILLIS);
    return extendFrom(chain, (after) => fetchEpochPage(address, { after, signal }));
  };
  await Promise.allSettled(addresses.map(ask));
  return known.append(chain.handovers);
}
