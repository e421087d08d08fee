import { dirname } from "node:path";
import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { readClusterFile } from "@destiny/client/cluster-file";
import { fromHex } from "@destiny/core/wire/hex";
import { type PageOpeners, pageOpeners } from "@destiny/gateway/backend/gateway-sealing";
import { loadKeyring } from "@destiny/node/configuration/file-keyring";
import { localSealingFile } from "@destiny/node/configuration/sealing-file";

const DEADLINE_MILLIS = 30_000;

/** By seed. The clients end with Vite's process. */
const clients = new Map<string, Promise<Client>>();

/** Opens for made-up users by a gateway's rules. `seed` is that of the organisation's listed key, in hex. */
export function devOpeners(clusterFile: string, seed: string): PageOpeners {
  return async (key, user) => {
    const cluster = readClusterFile(clusterFile, "start destiny dev again");
    const client = clients.get(seed) ?? openClient({ cluster, seed: fromHex(seed), awaitReplicas: false });
    clients.set(seed, client);
    const current = () => loadKeyring(localSealingFile(dirname(clusterFile), user.organisation));
    return pageOpeners(await client, { current }, DEADLINE_MILLIS)(key, user);
  };
}
