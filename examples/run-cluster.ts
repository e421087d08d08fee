// A cluster on this machine, for as long as a client runs.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createClientKey } from "@destiny/node/configuration/key-files";
import type { ClusterPlan } from "@destiny/operator/init/init-cluster";
import type { LocalClusterOptions } from "@destiny/operator/local/local-cluster";
import { TemporaryCluster } from "@destiny/operator/local/temporary-cluster";

interface Plan extends Pick<ClusterPlan, "service"> {
  /** Makes the founding data from the id of the founder's key. */
  readonly foundedBy?: (id: string) => ClusterPlan["founding"];
}

/** The client is a program that gets the cluster's folder, and the key files of the founder, Alice and Bob. */
export async function runCluster(
  { foundedBy, ...plan }: Plan,
  options: LocalClusterOptions,
  client: URL,
): Promise<void> {
  const temporary = new TemporaryCluster();
  try {
    const keys = ["founder", "alice", "bob"].map((name) => join(temporary.folder, `${name}.key`));
    const admission = keys.map((key) => createClientKey(key));
    const founding = foundedBy?.(admission[0] as string);
    const cluster = await temporary.found({ ...plan, admission, founding }, options);
    await cluster.start();
    const args = [fileURLToPath(client), cluster.directory, ...keys];
    [process.exitCode] = await once(spawn(process.execPath, args, { stdio: "inherit" }), "exit");
  } finally {
    await temporary.remove();
  }
}
