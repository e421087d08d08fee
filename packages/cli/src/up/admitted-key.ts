import { join } from "node:path";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { readSubmitterKey } from "@destiny/operator/changes/cluster-folder";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { isThere } from "@destiny/system/files/read-text";

/**
 * The key with which `destiny up` submits its own commands if the cluster lists its clients: `client.key`, or
 * a gateway's key if `client.key` was removed. Otherwise no seed is returned, and the client draws a new key.
 */
export function admittedKey(cluster: LocalCluster): { readonly seed?: Uint8Array } {
  if (cluster.genesis.admission.type === "anyone") return {};
  const [running = 0] = cluster.processes.keys();
  return { seed: admittedClientKey(cluster) ?? readSubmitterKey(cluster.replicaDirectory(running)) };
}

/** The seed in the cluster's `client.key`; undefined if the file is missing, or the cluster does not admit the key. */
export function admittedClientKey({
  directory,
  genesis: { admission },
}: LocalCluster): Uint8Array | undefined {
  const path = join(directory, CLUSTER_FILES.clientKey);
  if (!isThere(path)) return undefined;
  const seed = readClientKey(path);
  return admission.type === "anyone" || admission.clients.includes(publicKeyOf(seed)) ? seed : undefined;
}
