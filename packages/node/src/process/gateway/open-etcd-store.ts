import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { verifiedBackend } from "@destiny/gateway/backend/verified-backend";
import { EtcdStore } from "@destiny/gateway/etcd/etcd-store";
import { askFacts } from "../facts/ask-facts.ts";

/** Connects a command that serves no port to etcd's API of a cluster, until `use` has ended. */
export async function withEtcdStore<Result>(
  options: Parameters<typeof openClient>[0],
  deadlineMillis: number,
  use: (store: EtcdStore) => Promise<Result>,
): Promise<Result> {
  const client = await openClient(options);
  try {
    return await use(await openEtcdStore(client, deadlineMillis));
  } finally {
    await client.close();
  }
}

async function openEtcdStore(client: Client, deadlineMillis: number): Promise<EtcdStore> {
  const facts = await askFacts(client, undefined, AbortSignal.timeout(deadlineMillis));
  return new EtcdStore({
    deadlineMillis,
    backend: { ...verifiedBackend(client, () => facts.kind === "store"), service: () => facts },
  });
}
