import { openClient } from "@destiny/client/calls/open-client";
import { subscriptionsOf } from "@destiny/client/live/client-subscriptions";
import { verifiedBackend } from "@destiny/gateway/backend/verified-backend";
import type { DeliverySettings } from "@destiny/gateway/delivery/settings";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { findCluster } from "../cluster/find-cluster.ts";
import { note } from "../output/print.ts";
import type { DevFolder } from "./dev-folder.ts";

/** Does the deliveries of each organisation's gateway, all to the same receivers, until the stack is disposed. */
export async function deliverForAll(
  folder: Pick<DevFolder, "cluster" | "names" | "keyOf">,
  settings: DeliverySettings,
  stack: AsyncDisposableStack,
): Promise<void> {
  const { Delivery } = await import("@destiny/gateway/delivery/delivery");
  const cluster = findCluster({ dir: folder.cluster });
  for (const name of folder.names) {
    const client = await openClient({
      cluster,
      seed: readClientKey(folder.keyOf(name)),
      awaitReplicas: false,
    });
    stack.defer(() => client.close());
    const backend = { ...verifiedBackend(client, () => false), subscriptions: subscriptionsOf(client) };
    const delivery = new Delivery({ settings, backend, warn: (text) => note(`${name}: ${text}`) });
    stack.defer(() => delivery.close());
  }
}
