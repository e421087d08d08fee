import { join } from "node:path";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { readClientKey } from "@destiny/node/configuration/key-files";
import type { LocalCluster } from "@destiny/node/operator/local/local-cluster";

/**
 * The key with which `destiny up` submits its own commands: `client.key` if the genesis lists the clients.
 * Otherwise no seed is returned, and the client draws a new key.
 */
export function admittedKey({ genesis, directory }: LocalCluster): { readonly seed?: Uint8Array } {
  if (genesis.admission.type === "anyone") return {};
  return { seed: readClientKey(join(directory, CLUSTER_FILES.clientKey)) };
}
