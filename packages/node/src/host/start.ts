import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { RunningNode } from "./running-node.ts";
import type { RunningReplica } from "./running-replica.ts";
import type { HostOptions } from "./setup/host-options.ts";

/**
 * Starts a replica from its folder: store, trusted signer, links to its peers, and its port for clients.
 * Throws ConfigurationError for what the operator can mend; nothing is left running then.
 */
export async function startReplica(
  configuration: ReplicaConfiguration,
  options: HostOptions,
): Promise<RunningReplica> {
  const node = new RunningNode(configuration, options);
  try {
    await node.start();
  } catch (error) {
    await node.stop();
    throw error;
  }
  return node;
}
