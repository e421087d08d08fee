import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "@destiny/client/calls/client";
import type { ConnectOptions } from "@destiny/client/calls/connect-options";
import { LinkPool } from "@destiny/client/links/link-pool";
import { openProofVerifier } from "@destiny/client/proof-verifier";
import { expect, onTestFinished, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";

const REPLICAS = [0, 1, 2];
const PATIENT = { connectMillis: 120_000, deadlineMillis: 120_000 };

async function connectMany(
  cluster: TestCluster,
  count: number,
  options: Partial<ConnectOptions> = {},
): Promise<Client[]> {
  const { proofs, close } = await openProofVerifier(cluster.local.description);
  onTestFinished(close);
  const shared = { ...PATIENT, ...(proofs !== null && { proofs }), ...options };
  const clients: Client[] = [];
  while (clients.length < count) {
    const some = Array.from({ length: Math.min(500, count - clients.length) }, () => cluster.client(shared));
    clients.push(...(await Promise.all(some)));
  }
  return clients;
}

async function connectionsAt(cluster: TestCluster, id: number): Promise<number> {
  const address = cluster.local.genesis.replicas[id]?.http;
  const metrics = await (await fetch(`http://${address?.host}:${address?.port}/metrics`)).text();
  return Number(/^destiny_client_connections\S* (\d+)/m.exec(metrics)?.[1]);
}

function putWithEach(clients: readonly Client[]): Promise<unknown[]> {
  return Promise.all(clients.map((client, number) => new KeyValueClient(client).put(`key-${number}`, "x")));
}

test("10,000 clients connect, and are served after a restart of all replicas", async () => {
  const cluster = await TestCluster.start({ replicas: REPLICAS.length });
  onTestFinished(() => cluster.close());
  const clients = await connectMany(cluster, 10_000, { links: new LinkPool(cluster.local.description) });
  await Promise.all(REPLICAS.map((id) => cluster.local.kill(id)));
  await cluster.local.start();
  for (let first = 0; first < clients.length; first += 500) {
    expect(await putWithEach(clients.slice(first, first + 500))).toHaveLength(500);
  }
}, 600_000);

test("clients that fill two thirds of the connection limits are all served after a restart of all replicas", async () => {
  const cluster = await TestCluster.make({ replicas: REPLICAS.length });
  onTestFinished(() => cluster.close());
  for (const id of REPLICAS) {
    const file = join(cluster.local.replicaDirectory(id), "replica.json");
    const settings = JSON.parse(readFileSync(file, "utf8"));
    writeFileSync(file, JSON.stringify({ ...settings, limits: { clientConnectionsMax: 30 } }));
  }
  await cluster.local.start();
  const clients = await connectMany(cluster, 60);
  await Promise.all(REPLICAS.map((id) => cluster.local.kill(id)));
  const puts = putWithEach(clients);
  await cluster.local.start();
  await puts;
  const connections = async (): Promise<number> => {
    const counts = await Promise.all(REPLICAS.map((id) => connectionsAt(cluster, id)));
    return counts.reduce((sum, count) => sum + count);
  };
  // One for each client and each gateway: the links that were opened during the restart are closed.
  await expect
    .poll(connections, { timeout: 30_000, interval: 250 })
    .toBeLessThanOrEqual(60 + REPLICAS.length);
});
